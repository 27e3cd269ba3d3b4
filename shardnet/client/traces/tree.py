"""The nodes of a call tree, and their text and JSON forms."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from primitives.api.messages import CrossShardMessage
from primitives.support.texts import printable
from shardnet.client.format import coins_text

Json = dict[str, Any]
OUTBOX = f"0x{0x5A01:040x}"
_KINDS = {0: "transfer", 4: "result", 6: "move"}


@dataclass(slots=True)
class Node:
    """A transaction, message, call, event, job or remark in a call tree."""

    text: str
    fields: Json
    children: list[Node] = field(default_factory=list)

    def to_json(self) -> Json:
        return self.fields | {"children": [child.to_json() for child in self.children]}

    def walk(self) -> Iterator[Node]:
        """Yield this node and all below it, in the order of their lines."""
        yield self
        for child in self.children:
            yield from child.walk()

    def lines(self, first: str = "", rest: str = "") -> Iterator[str]:
        """Yield the lines that draw this tree. The arguments are the prefixes for the first line and for the remaining lines."""
        yield first + printable(self.text)
        for child in self.children:
            is_last = child is self.children[-1]
            yield from child.lines(rest + ("└─ " if is_last else "├─ "), rest + ("   " if is_last else "│  "))


def remark(text: str) -> Node:
    """Return a call tree node whose text explains why a part of the tree is missing."""
    return Node(f"({text})", {"type": "remark", "text": text})


def held_advice(message: CrossShardMessage) -> str:
    """Return the JSON-RPC calls that deliver a held message, as advice for the user."""
    channel = f"{message.source}, {message.destination}"
    return f"dev_deliverMessage({channel}) delivers this channel's oldest message, and dev_holdMessages(false) releases all"


def abbreviated(digits: str) -> str:
    """Shorten an address, a hash or longer hex data to its first and last digits."""
    return digits if len(digits) <= 18 else f"{digits[:6]}…{digits[-4:]}"


def message_node(message: CrossShardMessage, state: str, where: str) -> Node:
    """Return the call tree node of a cross-shard message. `where` is text to display after the destination shard."""
    kind = _KINDS.get(message.kind, "call")
    kind = "refund" if kind == "transfer" and message.sender == OUTBOX else kind
    fields = {
        "type": "message",
        "id": message.id,
        "kind": kind,
        "source": int(message.source),
        "destination": int(message.destination),
        "sender": message.sender,
        "to": message.to,
        "refund_to": message.refund_to,
        "amount": str(message.amount),
        "gas_limit": int(message.gas_limit),
        "state": state,
    }
    text = f"{kind} to shard {message.destination}{where}"
    if kind == "result" and message.amount:
        text += f", refunds {coins_text(message.amount)} to {abbreviated(message.refund_to)}"
    elif kind in ("transfer", "refund"):
        text += f", {coins_text(message.amount)} for {abbreviated(message.to)}"
    if kind == "transfer" and _is_from_alias(message):
        text += " from its alias"
    return Node(text, fields)


def _is_from_alias(message: CrossShardMessage) -> bool:
    """Return whether a message comes from its own recipient's alias, as the protocol's transfer of that alias's coins does."""
    # Imported late: it loads SSZ, which would slow the start of every command that sends.
    from primitives.receipts import alias_of

    return message.sender == "0x" + alias_of(message.destination, bytes.fromhex(message.to[2:])).hex()

"""Names the command that ends a failed transfer of a token on the kit's base. In its tree, only the fee comes back."""

from __future__ import annotations

from collections.abc import Iterator

from primitives.hashing import keccak256
from shardnet.client.abis.token_base import SENT_TO
from shardnet.client.hints import CommandTarget
from shardnet.client.traces.tree import OUTBOX, Node

_RECEIVE_TRANSFER = "0x" + keccak256(b"receiveTransfer(address,address,uint256)")[:4].hex()
_RECEIVE_WITH_CALLBACK = tuple(
    "0x" + keccak256(each)[:4].hex() for each in (b"receiveAndCall(address,address,uint256,bytes)", b"receiveAndConfirm(address,uint256)")
)
"""The standard token emits the same `SentTo`, so only the delivery's selector identifies the base."""
_CALLBACK_FAILED = "0x" + keccak256(b"CallbackFailed(bytes32)").hex()


def reclaim_command(place: CommandTarget, token: str, owner: str, shard: int, to_shard: int) -> str:
    """Return the command that gets back all failed transfers of `owner` to one shard."""
    return place.command(f"token reclaim {token} --from KEY --owner {owner} --shard {shard} --to-shard {to_shard}")


def settle_command(place: CommandTarget, token: str, shard: int, message_id: str) -> str:
    """Return the command that settles one transfer whose callback has failed."""
    return place.command(f"send --from KEY --to {token} --shard {shard} 'settle(bytes32)' {message_id}")


def token_advice(tree: Node, place: CommandTarget) -> Iterator[str]:
    """Yield a sentence for each such transfer in a mined tree. A later transaction may have ended it, which the tree does not show."""
    events = [node.fields for node in tree.walk() if node.fields["type"] == "event" and node.fields["topics"][1:]]
    sent = {each["topics"][1]: each for each in events if each["topics"][0] == SENT_TO and len(each["topics"]) == 4}
    unsettled = {each["topics"][1] for each in events if (each["address"], each["topics"][0]) == (OUTBOX, _CALLBACK_FAILED)}
    for node in tree.walk():
        message = node.fields
        event = sent.get(message["id"]) if message["type"] == "message" else None
        call = next((child.fields for child in node.children if child.fields["type"] == "call"), None)
        if event is None or call is None or event["address"] != message["to"]:
            continue
        if call["input"].startswith(_RECEIVE_WITH_CALLBACK) and message["id"] in unsettled:
            command = settle_command(place, message["to"], message["source"], message["id"])
            yield f"the token's callback failed: unless it is settled already, the transfer waits for {command}"
        elif call["input"].startswith(_RECEIVE_TRANSFER) and (call["error"] or call["no_code"]):
            command = reclaim_command(place, message["to"], "0x" + event["topics"][3][-40:], message["source"], message["destination"])
            yield f"a refund returns only the fee: unless they are reclaimed already, the tokens wait for {command}"

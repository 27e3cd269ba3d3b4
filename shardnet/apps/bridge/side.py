"""The contracts of a bridge on one chain. Their addresses follow from its settings, so no file has to name them."""

from __future__ import annotations

from typing import Any

import msgspec
from eth_abi import encode

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import artefact, created_address
from shardnet.apps.bridge.chain import SALT, Chain

GATEWAY, LOCKBOX, MODEL = "kit/gateway", "kit/lockbox", "kit/bridged"
BATCH_MAX = 8
"""Messages that the gateway takes at once."""


class Settings(msgspec.Struct, frozen=True):
    """What tells a bridge from others."""

    url: str
    """JSON-RPC address of the other chain."""
    shard: int
    owner: str
    """The account that connected it."""
    name: str = ""


class Message(msgspec.Struct, frozen=True):
    """A message on its way."""

    sender: bytes
    recipient: bytes
    payload: bytes

    def id(self, chain_id: int, gateway: str, number: int) -> bytes:
        """As the gateways compute it."""
        kinds = ["uint256", "address", "uint256", "address", "address", "bytes32"]
        return keccak256(encode(kinds, [chain_id, gateway, number, self.sender, self.recipient, keccak256(self.payload)]))


def accumulator_slot(number: int) -> bytes:
    """Where a gateway stores the hash after a message."""
    return keccak256(bytes(32) + number.to_bytes(32, "big"))


class Side:
    """A bridge on one of its chains."""

    def __init__(self, chain: Chain, peer: int, settings: Settings) -> None:
        """`peer` is the id of the other chain.

        Raises:
            UserError: both chains have one id.
        """
        if chain.id == peer:
            raise UserError(f"both chains have the id {peer}, so transactions could be repeated: give one another with up --chain-id-base")
        self.chain, self.peer = chain, peer
        name = keccak256(encode(["uint256[]", "string"], [sorted((chain.id, peer)), settings.name]))
        self._gateway: tuple[object, ...] = settings.owner, name
        self.gateway = created_address(SALT, artefact(GATEWAY).creation(self._gateway))
        self._lockbox: tuple[object, ...] = self.gateway, created_address(SALT, artefact(MODEL).creation(()))
        self.lockbox = created_address(SALT, artefact(LOCKBOX).creation(self._lockbox))

    def create(self, key: str) -> None:
        """Creates the contracts that are missing."""
        self.chain.create(key, GATEWAY, self._gateway)
        self.chain.create(key, MODEL, ())
        self.chain.create(key, LOCKBOX, self._lockbox)

    def read(self, method: str, *arguments: object, block: str = "latest") -> Any:
        """A function of the gateway; None if it is not there."""
        return self.chain.read(GATEWAY, self.gateway, method, *arguments, block=block)

    @property
    def witness(self) -> str | None:
        """Who vouches here for the other side; None while nobody does."""
        found: str | None = self.read("witness")
        return None if found is None or int(found, 16) == 0 else found

    def messages(self, first: int, last: int) -> list[Message]:
        """What was sent, by number.

        Raises:
            UserError: the node has forgotten one.
        """
        # Each block is asked for by itself: years may lie between two messages, and nodes do not search that many blocks at once.
        blocks = {number: int(self.read("sentAt", number)) for number in range(first, last + 1)}
        sent = {block: self._sent_in(block) for block in set(blocks.values())}
        found = list[Message]()
        for number, block in blocks.items():
            message = next((each for id, each in sent[block] if id == each.id(self.chain.id, self.gateway, number)), None)
            if message is None:
                raise UserError(f"the node of {self.chain.name} has forgotten the events of block {block}: use one that keeps old blocks")
            found.append(message)
        return found

    def _sent_in(self, block: int) -> list[tuple[bytes, Message]]:
        found = list[tuple[bytes, Message]]()
        for log in self.chain.logs(self.gateway, [artefact(GATEWAY).topics["MessageSent"]], block, block):
            sender, recipient, payload, _, _ = artefact(GATEWAY).decode_event("MessageSent", bytes.fromhex(log["data"][2:]))
            found.append((bytes.fromhex(log["topics"][1][2:]), Message(sender[-20:], recipient[-20:], payload)))
        return found

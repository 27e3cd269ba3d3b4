"""Client of a bridge's contracts on one chain. The contract addresses are computed from the bridge's settings, not stored."""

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
"""Maximum number of bridge messages that can be delivered in one transaction."""


class Settings(msgspec.Struct, frozen=True):
    """The settings that identify a bridge."""

    url: str
    """The JSON-RPC URL of the other chain."""
    shard: int
    owner: str
    """The account that set up the bridge between the two chains."""
    name: str = ""


class Message(msgspec.Struct, frozen=True):
    """A message sent over a bridge."""

    sender: bytes
    recipient: bytes
    payload: bytes

    def id(self, chain_id: int, gateway: str, number: int) -> bytes:
        """Return the message's id, as the gateway contracts compute it."""
        kinds = ["uint256", "address", "uint256", "address", "address", "bytes32"]
        return keccak256(encode(kinds, [chain_id, gateway, number, self.sender, self.recipient, keccak256(self.payload)]))


def accumulator_slot(number: int) -> bytes:
    """Return the gateway contract's storage slot for the running hash of all bridge messages up to message `number`."""
    return keccak256(bytes(32) + number.to_bytes(32, "big"))


class Side:
    """A bridge's contracts on one of its two chains: the gateway, which passes messages, and the lockbox, which holds the funds."""

    def __init__(self, chain: Chain, peer: int, settings: Settings) -> None:
        """Compute the contract addresses. `peer` is the other chain's id. Raise UserError if both chains have the same id."""
        if chain.id == peer:
            raise UserError(f"both chains have the id {peer}, so transactions could be replayed: change one with up --chain-id-base")
        self.chain, self.peer = chain, peer
        name = keccak256(encode(["uint256[]", "string"], [sorted((chain.id, peer)), settings.name]))
        self._gateway: tuple[object, ...] = settings.owner, name
        self.gateway = created_address(SALT, artefact(GATEWAY).creation(self._gateway))
        self._lockbox: tuple[object, ...] = self.gateway, created_address(SALT, artefact(MODEL).creation(()))
        self.lockbox = created_address(SALT, artefact(LOCKBOX).creation(self._lockbox))

    def create(self, key: str) -> None:
        """Deploy those of the bridge's contracts that are missing on this chain."""
        self.chain.create(key, GATEWAY, self._gateway)
        self.chain.create(key, MODEL, ())
        self.chain.create(key, LOCKBOX, self._lockbox)

    def read(self, method: str, *arguments: object, block: str = "latest") -> Any:
        """Call a view function of the gateway. Return None if the gateway is not deployed."""
        return self.chain.read(GATEWAY, self.gateway, method, *arguments, block=block)

    @property
    def witness(self) -> str | None:
        """The address of the contract that verifies messages from the other chain, or None if the bridge is not fully set up."""
        found: str | None = self.read("witness")
        return None if found is None or int(found, 16) == 0 else found

    def messages(self, first: int, last: int) -> list[Message]:
        """Return the sent messages numbered `first` to `last`. Raise UserError if the node has pruned their logs."""
        # Query each block separately: years may lie between two messages, and nodes limit the range of a log search.
        blocks = {number: int(self.read("sentAt", number)) for number in range(first, last + 1)}
        sent = {block: self._sent_in(block) for block in set(blocks.values())}
        found = list[Message]()
        for number, block in blocks.items():
            message = next((each for id, each in sent[block] if id == each.id(self.chain.id, self.gateway, number)), None)
            if message is None:
                raise UserError(f"the node of {self.chain.name} has pruned the logs of block {block}: use one that keeps old blocks")
            found.append(message)
        return found

    def _sent_in(self, block: int) -> list[tuple[bytes, Message]]:
        found = list[tuple[bytes, Message]]()
        for log in self.chain.logs(self.gateway, [artefact(GATEWAY).topics["MessageSent"]], block, block):
            sender, recipient, payload, _, _ = artefact(GATEWAY).decode_event("MessageSent", bytes.fromhex(log["data"][2:]))
            found.append((bytes.fromhex(log["topics"][1][2:]), Message(sender[-20:], recipient[-20:], payload)))
        return found

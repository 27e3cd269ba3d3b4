"""Warns when a constructor leaves ownership, roles or tokens with the deployer contract, which it sees as `msg.sender`.

Only the outcome counts: a constructor that passes everything on gets no warning. Standard events show most cases. Without them, the check
looks for the deployer's address in the new storage and code.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from typing import Any

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.deployment import Deployment
from shardnet.client.format import with_checksum
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sent.guard import handling
from shardnet.client.tracker import ADVICE, Step

MAPPING_SLOTS_MAX = 512
"""Number of storage slots, from 0, that are tried as the place of a mapping with the deployer as a key."""
_ADDRESS = bytes.fromhex(DEPLOYER[2:])
_WORD = _ADDRESS.rjust(32, b"\0")
_STATE_DIFF = {"tracer": "prestateTracer", "tracerConfig": {"diffMode": True}}
_EVENTS: dict[bytes, str] = {
    keccak256(signature.encode()): signature.partition("(")[0]
    for signature in (
        "OwnershipTransferred(address,address)",
        "OwnershipTransferStarted(address,address)",
        "RoleGranted(bytes32,address,address)",
        "RoleRevoked(bytes32,address,address)",
        "Transfer(address,address,uint256)",
        "TransferSingle(address,address,address,uint256,uint256)",
        "TransferBatch(address,address,address,uint256[],uint256[])",
    )
}


def with_warnings(steps: Iterable[Step], client: Client, deployment: Deployment) -> Iterator[Step]:
    """Yield the steps of a deployment, and each distinct warning once. All shards are checked, because constructors may differ by shard."""
    warned = set()
    for step in steps:
        yield step
        if step.name != "deployed" or step.details["address"] != deployment.address:
            continue
        problem = None
        with suppress(UserError), handling(UserError):  # The deployment has succeeded, even if the node refuses to trace it.
            problem = _problem(ShardClient(client, int(str(step.details["shard"]))), str(step.details["hash"]), deployment)
        if problem and problem not in warned:
            warned.add(problem)
            cause = f"the constructor of {deployment.contract.name} {problem}"
            remedy = "take your account as a constructor argument in place of msg.sender, and deploy again"
            yield Step(ADVICE, f"warning: {cause}, which is its msg.sender and which nobody controls: {remedy}")


def _problem(rpc: ShardClient, transaction_hash: str, deployment: Deployment) -> str | None:
    """Return a clause that says what the constructor has left with the deployer, or None."""
    holdings = _Holdings()
    for log in (rpc.call("eth_getTransactionReceipt", transaction_hash) or {}).get("logs", ()):
        holdings.apply(log)
    deployer = f"the deployer contract {with_checksum(DEPLOYER)}"
    if held := holdings.names():
        return f"gave {' and '.join(held).replace(' and', ',', max(len(held) - 2, 0))} to {deployer}"
    if _ADDRESS in deployment.creation:  # The contract names the deployer on purpose.
        return None
    changed = rpc.call("debug_traceTransaction", transaction_hash, _STATE_DIFF)["post"]
    is_stored = any(_stores_deployer(account) for address, account in changed.items() if address not in holdings.offered)
    return f"stored the address of {deployer}" if is_stored else None


class _Holdings:
    """The ownerships, roles and tokens that the deployer has after a sequence of logs, by contract."""

    def __init__(self) -> None:
        self.offered: set[str] = set()
        """Contracts whose ownership waits for another account to accept it."""
        self._owned: set[str] = set()
        self._roles: set[tuple[str, bytes]] = set()
        self._tokens: Counter[str] = Counter()

    def names(self) -> list[str]:
        held = {"ownership": self._owned - self.offered, "roles": self._roles, "tokens": +self._tokens}
        return [name for name, contracts in held.items() if contracts]

    def apply(self, log: dict[str, Any]) -> None:
        contract = log["address"].lower()
        content = bytes.fromhex("".join(part[2:] for part in (*log["topics"], log["data"])))
        words = [content[at : at + 32] for at in range(0, len(content), 32)]
        match _EVENTS.get(content[:32]), words[1:]:
            case "OwnershipTransferred", [_, owner]:
                self.offered.discard(contract)
                (self._owned.add if owner == _WORD else self._owned.discard)(contract)
            case "OwnershipTransferStarted", [_, owner]:
                (self.offered.add if any(owner) and owner != _WORD else self.offered.discard)(contract)
            case "RoleGranted" | "RoleRevoked" as name, [role, account, _] if account == _WORD:
                (self._roles.add if name == "RoleGranted" else self._roles.discard)((contract, role))
            case "Transfer", [source, target, amount]:
                # ERC-721 has a token's id in a fourth topic.
                self._move(contract, source, target, 1 if len(log["topics"]) == 4 else int.from_bytes(amount))
            case "TransferSingle", [_, source, target, _, amount]:
                self._move(contract, source, target, int.from_bytes(amount))
            case "TransferBatch", [_, source, target, _, _, *arrays]:
                # Two arrays of one length follow, each after that length: the ids, and the amounts.
                self._move(contract, source, target, sum(map(int.from_bytes, arrays[len(arrays) // 2 + 1 :])))
            case _:
                pass

    def _move(self, contract: str, source: bytes, target: bytes, amount: int) -> None:
        self._tokens[contract] += amount * ((target == _WORD) - (source == _WORD))


def _stores_deployer(account: dict[str, Any]) -> bool:
    """Return whether a changed account has the deployer in an immutable, in a storage word or as the key of a mapping."""
    storage = account.get("storage", {})
    contents = (account.get("code", "0x"), *storage.values())
    return any(_ADDRESS in bytes.fromhex(content[2:]) for content in contents) or not _mapping_entries().isdisjoint(storage)


@cache
def _mapping_entries() -> frozenset[str]:
    """Return the storage slots of the deployer's entries in mappings. Solidity hashes the key first, and Vyper the mapping's slot."""
    slots = [slot.to_bytes(32) for slot in range(MAPPING_SLOTS_MAX)]
    return frozenset("0x" + keccak256(pair).hex() for slot in slots for pair in (_WORD + slot, slot + _WORD))

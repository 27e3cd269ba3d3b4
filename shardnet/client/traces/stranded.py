"""Detects that a constructor would leave ownership, roles or tokens with the deployer contract, which it sees as `msg.sender`.

Only the outcome counts: a constructor may take everything and pass it on. Standard events show most cases. Without them, the check looks
for the deployer's address in the new storage and code.

It also detects a constructor whose result depends on `tx.origin`, by simulating the deployment from a second account. The kit's
`src/stranded.js` makes the same checks.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import cache
from typing import Any

from primitives.errors import UserError
from primitives.hashing import keccak256
from primitives.support.texts import printable
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused, ShardClient

MAPPING_SLOTS_MAX = 512
"""Number of storage slots, from 0, that are tried as the place of a mapping with the deployer as a key."""
_ADDRESS = bytes.fromhex(DEPLOYER[2:])
_WORD = _ADDRESS.rjust(32, b"\0")
_STRANGER = "0x" + keccak256(b"shardnet.stranger")[12:].hex()
_CALLS = {"tracer": "callTracer", "tracerConfig": {"withLog": True}}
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


def require_no_loss(rpc: ShardClient, call: dict[str, str], name: str, option: str) -> None:
    """Raise UserError if a `call` of the deployer contract would leave something with it or use tx.origin, or if the node cannot tell.

    `name` is the name of the new contract, and `option` is how the user turns this check off.
    """
    try:
        changed = _trace_changes(rpc, call, "latest")
        problem = _find_stranded(rpc, call, changed)
        depends_on_origin = not problem and _depends_on_origin(rpc, call, changed)
    except CallRefused as error:
        if error.is_temporary:
            raise
        cause = f"the node cannot trace the constructor of {name} ({error.message})"
        raise UserError(printable(f"{cause}: check that it gives nothing to its msg.sender or tx.origin, and pass {option}")) from None
    if problem:
        cause = f"the constructor of {name} would {problem}, which is its msg.sender and which nobody controls"
        raise UserError(printable(f"{cause}: take your account as a constructor argument instead, or pass {option}"))
    if depends_on_origin:
        cause = f"the constructor of {name} depends on tx.origin, so whoever deploys it first on another shard could control it there"
        raise UserError(printable(f"{cause}: take your account as a constructor argument instead, or pass {option}"))


def _trace_changes(rpc: ShardClient, call: dict[str, str], block: str, **options: object) -> dict[str, Any]:
    """Simulate a `call`, and return the new state of the accounts that it changes."""
    changed: dict[str, Any] = rpc.call("debug_traceCall", call, block, _STATE_DIFF | options)["post"]
    return changed


def _depends_on_origin(rpc: ShardClient, call: dict[str, str], changed: dict[str, Any]) -> bool:
    """Return whether a stranger could make the same `call`, and leave other code or storage than the `changed` accounts have."""
    if not _differs_for_stranger(rpc, call, "latest", changed):
        return False
    # A new block may have arrived between the two traces, and the constructor may store the time.
    block = rpc.call("eth_blockNumber")
    return _differs_for_stranger(rpc, call, block, _trace_changes(rpc, call, block))


def _differs_for_stranger(rpc: ShardClient, call: dict[str, str], block: str, changed: dict[str, Any]) -> bool:
    value = call.get("value", "0x0")
    copy = {"from": _STRANGER, "to": DEPLOYER, "data": call["data"], "value": value}
    theirs = _trace_changes(rpc, copy, block, stateOverrides={_STRANGER: {"balance": value}})
    # Only a successful deployment changes the deployer's nonce.
    return DEPLOYER in theirs and _contents(theirs) != _contents(changed)


def _contents(changed: dict[str, Any]) -> dict[tuple[str, str], object]:
    """Return the code and storage of changed accounts, without their nonces and balances."""
    return {(address, part): account[part] for address, account in changed.items() for part in ("code", "storage") if part in account}


def _find_stranded(rpc: ShardClient, call: dict[str, str], changed: dict[str, Any]) -> str | None:
    """Simulate a `call` of the deployer contract. Return a clause that says what the constructor would leave with it, or None."""
    holdings = _Holdings()
    for log in _logs(rpc.call("debug_traceCall", call, "latest", _CALLS)):
        holdings.apply(log)
    deployer = f"the deployer contract {with_checksum(DEPLOYER)}"
    if held := holdings.names():
        return f"give {' and '.join(held).replace(' and', ',', max(len(held) - 2, 0))} to {deployer}"
    if _ADDRESS in bytes.fromhex(call["data"][2:]):  # The contract names the deployer on purpose.
        return None
    is_stored = any(_stores_deployer(account) for address, account in changed.items() if address not in holdings.offered)
    return f"store the address of {deployer}" if is_stored else None


def _logs(frame: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the logs of a call tree in the order of their emission. A log's position is the number of calls that come before it."""
    calls = frame.get("calls", [])
    done = 0
    for log in frame.get("logs", ()):
        position = int(log["position"], 16)
        for inner in calls[done:position]:
            yield from _logs(inner)
        done = position
        yield log
    for inner in calls[done:]:
        yield from _logs(inner)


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

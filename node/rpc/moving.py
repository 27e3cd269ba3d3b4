"""Reads the progress of contracts that move between shards. It also finds the deployer and nonce behind a contract's address."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import Any

from eth_abi import decode

from node.backend.turns import run_in_thread
from node.executors.requests.calls import Creator
from node.rpc.context import Context
from node.rpc.contracts import LOOKUP_ERRORS, read_code
from node.rpc.errors import RpcError
from node.rpc.shard_reads import read, stored_logs, view
from primitives.errors import InvalidTransaction
from shard.contracts import DEPLOYER_ADDRESS, MOVER, MOVER_CONTRACT
from shard.contracts.artefacts import abi_type
from shard.moving.records import Stage
from shard.moving.stubs import decode_stub
from shard.placement.warnings import MAY_MOVE, OWNER, has_function
from shard.transactions.rlp import creation_address
from shard.views import LogFilter, LogView

DERIVATION_STEPS_MAX = 4
NONCES_TRIED_MAX = 16_384
"""Maximum number of nonces to try when searching for the nonce with which a deployer created a contract."""
DELEGATION = bytes.fromhex("ef0100")
"""The code prefix of an externally owned account that delegates to a contract (EIP-7702)."""


@dataclass(frozen=True, slots=True)
class Record:
    """The state of a contract's move between two shards, as the Mover contract on one of them records it."""

    stage: Stage
    shard: int
    """The shard at the other end of the move: the target in the source shard's record, and the source in the target shard's record."""
    due: int
    sender: bytes
    """The account that requested the contract move. Only the source shard records it; the target shard has the zero address."""
    group: tuple[bytes, ...]
    assets: tuple[bytes, ...]
    balances: tuple[tuple[bytes, bytes, int], ...]
    """Token balances of the moving contracts, as (contract, token, amount). A moved contract is disabled until its tokens arrive too."""

    @property
    def is_source(self) -> bool:
        """True if this move record was read on the move's source shard, and False if it was read on the target shard."""
        return self.sender != bytes(20)


@cache
def _record_type() -> str:
    abi: tuple[dict[str, Any], ...] = MOVER_CONTRACT.abi
    return next(abi_type(entry["outputs"][0]) for entry in abi if entry.get("name") == "moveOf")


async def read_record(context: Context, shard: int, move_id: bytes) -> Record | None:
    """Return a shard's record of a contract move, or None if it has none. Raise `RpcError` if no node responds for the shard."""
    response = await view(context, shard, MOVER, MOVER_CONTRACT.encode_call("moveOf", move_id))
    if not response:
        return None
    (fields,) = decode([_record_type()], response)
    stage, other, due, _, sender, _, _, group, assets, contracts, balances = fields
    if stage == 0:
        return None
    return Record(
        stage=Stage(stage),
        shard=other,
        due=due,
        sender=_bytes(sender),
        group=tuple(map(_bytes, group or [one[0] for one in contracts])),
        assets=tuple(map(_bytes, assets)),
        balances=tuple((_bytes(contract), _bytes(asset), amount) for contract, asset, amount in balances),
    )


def _bytes(address: str) -> bytes:
    return bytes.fromhex(address[2:])


async def read_events(context: Context, shard: int, move_id: bytes, *, asks_peers: bool = False) -> tuple[LogView, ...]:
    """Return a shard's events for one contract move. Events in pruned blocks are omitted, unless `asks_peers` finds them at a peer."""
    wanted = LogFilter(addresses=(MOVER,), topics=(None, (move_id,)))
    return await stored_logs(context, shard, wanted, asks_peers=asks_peers, is_enough=_has_first_event)


def _has_first_event(logs: Sequence[LogView]) -> bool:
    """Return whether a move's `logs` include the event with which it begins on its source shard or on its target shard."""
    return any(log.topics[0] in (MOVER_CONTRACT.topics["Requested"], MOVER_CONTRACT.topics["Arrived"]) for log in logs)


async def find_derivation(context: Context, shards: Sequence[int], contract: bytes) -> tuple[bytes, bytes] | None:
    """Trace `contract` back through any factory contracts to the externally owned account that deployed it.

    Return that account and the encoded nonce of each CREATE on the way, from which the address can be recomputed. Return None on failure.
    """
    steps = b""
    for _ in range(DERIVATION_STEPS_MAX):
        found = await _find_creation(context, shards, contract)
        if found is None:
            return None
        creator, nonce = found
        steps = b"\0" + nonce.to_bytes(8, "big") + steps
        codes = [await read_code(context, shard, creator) for shard in shards]
        if not any(code and not code.startswith(DELEGATION) for code in codes):
            return creator, steps
        contract = creator
    return None


async def find_obstacle(context: Context, contract: bytes, source: int, target: int) -> str | None:
    """Return a sentence that says why nobody can move a contract to shard `target`. Return None if there is no proof of that."""
    there = await read_code(context, target, contract)
    if there and decode_stub(there) is None:
        return f"Another contract has its address on shard {target}."
    try:
        if await _comes_from_deployer(context, source, contract):
            return "The deterministic deployer created it, so nobody can authorize a move."
        if not await _can_consent(context, source, contract, target):
            return "It has neither an owner nor a mayMove() function, so nobody can request a move."
    except (*LOOKUP_ERRORS, InvalidTransaction):
        return None
    return None


async def _comes_from_deployer(context: Context, shard: int, contract: bytes) -> bool:
    """Return whether the deterministic deployer created a contract, or one of the factories that led to it."""
    for _ in range(DERIVATION_STEPS_MAX):
        found = await read(context, shard, Creator(contract))
        if found is None:
            return False
        contract = found[1]
        if contract == DEPLOYER_ADDRESS:
            return True
    return False


async def _can_consent(context: Context, shard: int, contract: bytes, target: int) -> bool:
    """Return whether a contract has an owner or a `mayMove` function. It is also called, because a proxy's code shows neither."""
    code = await read_code(context, shard, contract)
    if not code or has_function(code, MAY_MOVE):
        return True
    owner = await view(context, shard, contract, OWNER)
    if owner is not None and any(owner):
        return True
    return bool(await view(context, shard, contract, MAY_MOVE + target.to_bytes(32, "big") + bytes(32)))


async def _find_creation(context: Context, shards: Sequence[int], contract: bytes) -> tuple[bytes, int] | None:
    for shard in shards:
        try:
            found = await read(context, shard, Creator(contract))
        except RpcError:
            continue
        nonce = None if found is None else await run_in_thread(partial(_nonce_of, found[1], contract))
        if found is not None and nonce is not None:
            return found[1], nonce
    return None


def _nonce_of(creator: bytes, contract: bytes) -> int | None:
    return next((nonce for nonce in range(NONCES_TRIED_MAX) if creation_address(creator, nonce) == contract), None)

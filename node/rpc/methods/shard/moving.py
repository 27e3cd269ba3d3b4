"""The shard_* methods for moving contracts to another shard."""

from __future__ import annotations

from collections.abc import Iterator

import trio
from msgspec import UNSET
from msgspec.structs import asdict

from node.executors.requests.calls import FindUsers
from node.rpc.context import Context
from node.rpc.contracts import read_code
from node.rpc.declarations import Cost, network_method, shard_method
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.moving import Record, find_derivation, read_events, read_record
from node.rpc.params.forms import data, parse_address, parse_hash, parse_quantity
from node.rpc.shard_reads import on_each_shard, view
from primitives.api.forms import Quantity
from primitives.api.moves import ContractUsers, Invitation, MovePlan, MoverCall, MoveStatus, MoveStep, MoveTransaction, NextMoveStep
from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.moving.records import ASSETS_MAX, GROUP_MAX, Stage
from shard.moving.stubs import MOVING, decode_stub
from shard.placement.warnings import OWNER
from shard.views import LogView

DEPOSIT_WEI = 10**18
"""Deposit required with a request to move contracts to another shard. It is refunded when the contracts become callable again."""
FEE_MULTIPLE = 2
"""Safety factor on the fee for sending a moved contract's tokens to its new shard. The unused part of the fee is refunded."""
OLD_STEPS_TIMEOUT_SECONDS = 4.0
"""Time that shard_getMove waits for peers to supply pruned steps. It then responds without them, before the client times out."""
STAGES = {
    Stage.REQUESTED: "requested",
    Stage.LEFT: "left",
    Stage.ACCEPTED: "arrived",
    Stage.ARRIVED: "arrived",
    Stage.RETURNED: "returned",
    Stage.OPENED: "opened",
    Stage.CANCELLED: "cancelled",
}
EVENTS = {topic: name.lower() for name, topic in MOVER_CONTRACT.topics.items()}
ERRORS = {
    keccak256(f"{entry['name']}({','.join(one['type'] for one in entry['inputs'])})".encode())[:4]: str(entry["name"])
    for entry in MOVER_CONTRACT.abi
    if entry["type"] == "error"
}
"""Maps four-byte selectors to the error names of the Mover contract, which moves contracts between shards."""
_BALANCE_OF, _QUOTE_TO = (keccak256(signature)[:4] for signature in (b"balanceOf(address)", b"quoteTo(uint32)"))


def _mover_call(context: Context, shard: int, call: bytes, value: int = 0) -> MoverCall:
    chain_id = context.backend.genesis.parameters.chain_id(shard)
    return MoverCall(shard=Quantity(shard), chain_id=Quantity(chain_id), to=data(MOVER), value=Quantity(value), data=data(call))


def _sent_by(sender: bytes | None, call: MoverCall) -> MoveTransaction:
    return MoveTransaction(sender=UNSET if sender is None else data(sender), **asdict(call))


def _addresses(value: object, where: str, least: int, most: int) -> tuple[bytes, ...]:
    if not isinstance(value, list) or not least <= len(value) <= most:
        raise invalid_params(f"invalid {where}: want a list of {least} to {most} addresses")
    found = tuple(parse_address(one, f"{where}[{place}]") for place, one in enumerate(value))
    if len(set(found)) < len(found):
        raise invalid_params(f"invalid {where}: duplicate address")
    return found


async def _home_of(context: Context, contract: bytes) -> int:
    """Return the shard that a contract is on. Raise `RpcError` if it is on none, on several, or already moving."""
    homes = []
    for shard, _ in context.hosted():
        code = await read_code(context, shard, contract)
        sign = decode_stub(code or b"")
        if sign is not None and sign.error == MOVING:
            raise RpcError(SERVER, f"{data(contract)} is already moving between shards: wait until the move ends")
        if code and sign is None:
            homes.append(shard)
    if not homes:
        raise invalid_params(f"{data(contract)} is not a contract on any reachable shard: check the address")
    if len(homes) > 1:
        raise invalid_params(f"{data(contract)} cannot be moved, because it exists on several shards ({', '.join(map(str, homes))})")
    return homes[0]


@network_method("shard_buildMove(group, assets, shard) -> object", cost=Cost.QUEUED)
async def build_move(context: Context, arguments: list[object]) -> MovePlan:
    """Unsigned transactions that move contracts to another shard: the move request, and the consent of each contract's creator."""
    group = _addresses(arguments[0], "argument 0", 1, GROUP_MAX)
    assets = _addresses(arguments[1], "argument 1", 0, ASSETS_MAX)
    target = parse_quantity(arguments[2], "argument 2", 32)
    shards = context.backend.genesis.parameters.shard_count
    if target >= shards:
        raise invalid_params(f"there is no shard {target}: this network has shards 0 to {shards - 1}")
    homes = [await _home_of(context, contract) for contract in group]
    if len(set(homes)) > 1:
        raise invalid_params("the contracts to move are on different shards: request a separate move for each source shard")
    source = homes[0]
    if source == target:
        raise invalid_params(f"{data(group[0])} is already on shard {target}: choose a different target shard")
    owner = await view(context, source, group[0], OWNER)
    sender = owner[12:] if owner is not None and len(owner) == 32 and any(owner) else None
    request = MOVER_CONTRACT.encode_call("request", group, assets, target)
    return MovePlan(
        source=Quantity(source),
        target=Quantity(target),
        request=_sent_by(sender, _mover_call(context, source, request, DEPOSIT_WEI)),
        invitations=[await _invitation(context, contract, source, target) for contract in group],
    )


async def _invitation(context: Context, contract: bytes, source: int, target: int) -> Invitation:
    others = [shard for shard, _ in context.hosted() if shard != source]
    found = await find_derivation(context, [source, *others], contract)
    if found is None:
        return Invitation(data(contract), None)
    creator, derivation = found
    call = MOVER_CONTRACT.encode_call("invite", contract, source, derivation)
    return Invitation(data(contract), _sent_by(creator, _mover_call(context, target, call)))


@network_method("shard_getMove(hash) -> object|null", cost=Cost.HEAVY)
async def get_move(context: Context, arguments: list[object]) -> MoveStatus | None:
    """Completed steps of a contract's move between shards, and the transactions for the next step; null for an unknown move."""
    move_id = parse_hash(arguments[0], "argument 0")

    async def look(shard: int) -> Record | None:
        try:
            return await read_record(context, shard, move_id)
        except RpcError:
            return None

    records = {shard: record for shard, record in (await on_each_shard(context, look)).items() if record is not None}
    source = next((shard for shard, record in records.items() if record.is_source), None)
    if source is None:
        return None
    origin = records[source]
    logs = [(shard, log) for shard in records for log in await read_events(context, shard, move_id)]
    if not _has_first_steps(logs, source, records):
        with trio.move_on_after(OLD_STEPS_TIMEOUT_SECONDS) as timeout:
            logs = [(shard, log) for shard in records for log in await read_events(context, shard, move_id, asks_peers=True)]
        if timeout.cancelled_caught:
            context.observe.limit_hit("old_steps_timeout_seconds")
    there = records.get(origin.shard)
    newest = there if there is not None and origin.stage in (Stage.LEFT, Stage.ACCEPTED) else origin
    return MoveStatus(
        id=data(move_id),
        source=Quantity(source),
        target=Quantity(origin.shard),
        sender=data(origin.sender),
        state=STAGES[newest.stage],
        group=[data(one) for one in origin.group],
        assets=[data(one) for one in origin.assets],
        due=Quantity(origin.due),
        steps=list(_steps(logs, source)),
        next=await _next(context, move_id, source, records),
        pruned=UNSET if _has_first_steps(logs, source, records) else True,
    )


def _has_first_steps(logs: list[tuple[int, LogView]], source: int, records: dict[int, Record]) -> bool:
    """Return whether a contract move's `logs` include its request event, and its arrival event if `records` show that it has arrived."""
    found = {(shard == source, EVENTS[log.topics[0]]) for shard, log in logs}
    has_arrived = any(shard != source and record.stage in (Stage.ARRIVED, Stage.OPENED) for shard, record in records.items())
    return (True, "requested") in found and (not has_arrived or (False, "arrived") in found)


def _steps(logs: list[tuple[int, LogView]], source: int) -> Iterator[MoveStep]:
    """Yield a step for each logged event of a contract's move between shards, in chronological order."""
    # Timestamps cannot give the order, because blocks of two shards may have the same timestamp.
    ordered = sorted(logs, key=lambda one: (one[1].block_number, one[1].log_index))
    here, there = ([one for one in ordered if (one[0] == source) is is_source] for is_source in (True, False))
    gone = next((place + 1 for place, (_, log) in enumerate(here) if EVENTS[log.topics[0]] == "left"), 0)  # it may be pruned
    for shard, log in (*here[:gone], *there, *here[gone:]):
        name = EVENTS[log.topics[0]]
        yield MoveStep(
            step=name,
            shard=Quantity(shard),
            block_number=Quantity(log.block_number),
            timestamp=Quantity(log.block_timestamp),
            transaction_hash=data(log.transaction_hash),
            reason=_reason(log.data) if name == "cancelled" else UNSET,
        )


def _reason(logged: bytes) -> str | None:
    """Return the name of the error that cancelled a contract move, given the `Cancelled` event's data. Return None if unknown."""
    size = int.from_bytes(logged[32:64], "big")
    return ERRORS.get(logged[64:68]) if size >= 4 else None


async def _next(context: Context, move_id: bytes, source: int, records: dict[int, Record]) -> list[NextMoveStep]:
    """Return the unsigned transactions for the next step of a contract move. `records` holds each shard's record of the move.

    A moving group of contracts is disabled until the last step, `open`. That step is offered once the tokens that the group holds arrive.
    """
    origin = records[source]
    there = records.get(origin.shard)
    if origin.stage == Stage.REQUESTED:
        leave = _mover_call(context, source, MOVER_CONTRACT.encode_call("leave", move_id))
        return [NextMoveStep(step="leave", from_block=Quantity(origin.due), **asdict(leave))]
    if origin.stage == Stage.ACCEPTED and there is not None and there.stage == Stage.ARRIVED:
        at = origin.shard
        left = source
        record = there
    elif origin.stage == Stage.RETURNED:
        at = source
        left = origin.shard
        record = origin
    else:
        return []
    found = []
    missing = False
    for contract, asset, amount in record.balances:
        if await _balance(context, at, asset, contract) >= amount:
            continue
        missing = True
        if await _balance(context, left, asset, contract):
            price = await _quote(context, left, asset, at)
            call = MOVER_CONTRACT.encode_call("follow", contract, asset)
            follow = _mover_call(context, left, call, FEE_MULTIPLE * price)
            found.append(NextMoveStep(step="follow", **asdict(follow)))
    if missing:
        return found
    opening = _mover_call(context, at, MOVER_CONTRACT.encode_call("open", move_id))
    return [NextMoveStep(step="open", **asdict(opening))]


async def _quote(context: Context, shard: int, asset: bytes, destination: int) -> int:
    """Return the higher of a token's fees in the latest block and in the next one, because a client may simulate in either."""
    call = _QUOTE_TO + destination.to_bytes(32, "big")
    outputs = await view(context, shard, asset, call), await view(context, shard, asset, call, "pending")
    return max(int.from_bytes(output or b"", "big") for output in outputs)


async def _balance(context: Context, shard: int, asset: bytes, account: bytes) -> int:
    return int.from_bytes(await view(context, shard, asset, _BALANCE_OF + account.rjust(32, b"\0")) or b"", "big")


@shard_method("shard_findUsers(group, after?) -> object", cost=Cost.QUEUED)
async def find_users(context: Context, arguments: list[object]) -> ContractUsers:
    """Finds the contracts on this shard whose code or storage refers to any of the given addresses. Paginated."""
    group = _addresses(arguments[0], "argument 0", 1, GROUP_MAX)
    after = None if arguments[1] is None else parse_hash(arguments[1], "argument 1")
    page = await context.execute(FindUsers(group, after))
    return ContractUsers(
        delegated=[data(one) for one in page.delegated],
        mentioned=[data(one) for one in page.mentioned],
        next=None if page.last is None else data(page.last),
    )

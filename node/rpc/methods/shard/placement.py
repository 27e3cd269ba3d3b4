"""The shard_* methods that report the load of shards, locate contracts, and advise which shard a contract should be on."""

from __future__ import annotations

from functools import partial
from heapq import nlargest

from msgspec import UNSET

from node.backend.turns import charge, run_in_thread
from node.executors.requests.reads import RecordedLoad
from node.rpc.context import Context
from node.rpc.contracts import Home, count_created, find_home
from node.rpc.declarations import Cost, network_method, shard_method
from node.rpc.errors import RpcError, invalid_params
from node.rpc.moving import find_obstacle
from node.rpc.params.forms import data, parse_address, parse_quantity
from node.rpc.placement import has_copies, has_left, read_loads, shared_contracts, warnings_for
from node.rpc.shard_reads import on_each_shard
from primitives.api.forms import Quantity, optional_quantity
from primitives.api.load import EpochLoad, FullestLimit, NetworkLoad, RecordedBlock, RecordedLoadPage, ShardLoadEntry
from primitives.api.placement import (
    ContractLocation,
    ContractPair,
    MoveWarning,
    PairMember,
    PlacedContract,
    PlacementAdvice,
    PlacementEstimate,
    ShardChoice,
    SuggestedMove,
)
from primitives.forks import GENESIS_VERSION
from primitives.hashing import keccak256
from shard.placement.advice import Move, State, advise, graph_of
from shard.placement.choice import Dependency, choose
from shard.placement.figures import fullest, gas_of, latencies
from shard.placement.following import follow_calls
from shard.placement.measure import Edge, ShardLoad
from shard.placement.names import address_of, is_users_name, shard_of
from shard.placement.prices import Limits
from shard.placement.record import split_deployments

AFFINITY_MAX = 256
"""Maximum contract pairs in a shard_getAffinity response."""
RECORDS_MAX = 256
"""Maximum number of blocks whose load measurements are returned in one page of shard_getRecordedLoad."""
USES_MAX = 16
"""Maximum length of shard_chooseShard's `uses` argument, which lists the existing contracts that a new contract will call."""


def _limits(context: Context) -> Limits:
    """Return the limits and prices in force. Advice concerns future blocks, so these also apply to load from before an upgrade."""
    versions = context.backend.versions()
    return Limits.of(context.backend.genesis.parameters, GENESIS_VERSION if versions is None else versions.active.number)


def _rounded(value: float) -> Quantity:
    return Quantity(round(value))


def _epoch_load(load: ShardLoad, limits: Limits, seconds: list[float]) -> EpochLoad:
    totals = load.totals
    limit = fullest(load.totals, limits)
    return EpochLoad(
        block=Quantity(load.height),
        gas=_rounded(gas_of(totals)),
        users_gas=_rounded(totals.users_gas),
        credits_gas=_rounded(totals.credits_gas),
        calls_gas=_rounded(totals.calls_gas),
        fullest=FullestLimit(limit=limit.limit, gas=_rounded(limit.used), max=Quantity(limit.most)),
        transactions=_rounded(totals.transactions),
        crossing=_rounded(totals.crossing),
        split=_rounded(totals.split),
        latency_ms=_rounded(1000 * sum(seconds) / len(seconds)) if seconds else None,
    )


@network_method("shard_getLoad() -> object", cost=Cost.HEAVY)
async def get_load(context: Context, arguments: list[object]) -> NetworkLoad:
    """Each shard's gas used and cross-shard transactions over one epoch, and which block limit the shard is closest to reaching."""
    loads = await read_loads(context)
    limits = _limits(context)
    delays = latencies(loads)
    entries: list[ShardLoadEntry] = []
    for number, _ in context.hosted():
        seconds = [delay for (source, _), delay in delays.items() if source == number]
        load = _epoch_load(loads[number], limits, seconds) if number in loads else None
        entries.append(ShardLoadEntry(Quantity(number), load))
    return NetworkLoad(entries)


def _pair_member(name: bytes, shared: set[bytes]) -> PairMember:
    address = address_of(name)
    return PairMember(shard=Quantity(shard_of(name)), address=None if is_users_name(name) else data(address), everywhere=address in shared)


@network_method("shard_getAffinity(address?) -> array", cost=Cost.QUEUED)
async def get_affinity(context: Context, arguments: list[object]) -> list[ContractPair]:
    """Pairs of contracts that call each other, highest gas cost first; optionally only the pairs of one contract."""
    wanted = None if arguments[0] is None else parse_address(arguments[0], "argument 0")
    loads = await read_loads(context)
    limits = _limits(context)
    delays = latencies(loads)

    shared = await shared_contracts(context, loads)

    def price(edge: Edge) -> float:
        apart = shard_of(edge.a) != shard_of(edge.b)
        return (limits.price_of_calls(edge.calls, edge.gas) if apart else edge.gas) + edge.changes * limits.switch_gas

    def work() -> list[tuple[Edge, tuple[bytes, ...]]]:
        pairs = [(Edge(one.caller, one.callee, one.calls, one.gas, 0), one.through) for one in follow_calls(loads, shared)]
        pairs += [(edge, ()) for load in loads.values() for edge in load.edges]
        pairs = [(edge, through) for edge, through in pairs if wanted in (None, address_of(edge.a), address_of(edge.b))]
        return nlargest(AFFINITY_MAX, pairs, key=lambda pair: price(pair[0]))

    found: list[ContractPair] = []
    for edge, through in await run_in_thread(work):
        ends = shard_of(edge.a), shard_of(edge.b)
        delay = 0.0 if ends[0] == ends[1] else delays.get(ends, delays.get(ends[::-1]))
        found.append(
            ContractPair(
                contracts=[_pair_member(name, shared) for name in (edge.a, edge.b)],
                calls=Quantity(edge.calls),
                gas=Quantity(edge.gas),
                changes=Quantity(edge.changes),
                milliseconds=None if delay is None else _rounded(1000 * delay),
                through=[data(address) for address in through] or UNSET,
            )
        )
    return found


def _estimate(state: State) -> PlacementEstimate:
    gas = [Quantity(used) for used in state.gas]
    return PlacementEstimate(transactions=Quantity(state.transactions), crossing=Quantity(state.crossing), gas=gas)


async def _suggestion(context: Context, move: Move, warnings: list[MoveWarning]) -> SuggestedMove:
    contracts = []
    for name in move.contracts:
        obstacle = await find_obstacle(context, address_of(name), shard_of(name), move.target)
        contracts.append(PlacedContract(Quantity(shard_of(name)), data(address_of(name)), obstacle or UNSET))
    return SuggestedMove(
        contracts=contracts,
        target=Quantity(move.target),
        cost=Quantity(move.cost),
        saving=Quantity(move.saving),
        epochs=Quantity(move.epochs),
        before=_estimate(move.before),
        after=_estimate(move.after),
        warnings=warnings,
    )


@network_method("shard_advisePlacement() -> object", cost=Cost.QUEUED)
async def advise_placement(context: Context, arguments: list[object]) -> PlacementAdvice:
    """Suggested moves of contracts to other shards, each with its cost, savings and warnings. No contract is moved."""
    parameters = context.backend.genesis.parameters
    loads = await read_loads(context)
    shared = await shared_contracts(context, loads)
    limits = _limits(context)
    graph = await run_in_thread(partial(graph_of, loads, parameters.shard_count, limits, shared))
    advised = await run_in_thread(partial(advise, graph))
    # A contract's counts remain for some epochs after its owner has followed the advice.
    moves = [move for move in advised if not await has_left(context, move) and not await has_copies(context, move)]
    return PlacementAdvice(
        unknown=[Quantity(number) for number, _ in context.hosted() if number not in loads],
        moves=[await _suggestion(context, move, await warnings_for(context, move, loads, graph.followed)) for move in moves],
    )


async def _homes(context: Context, address: bytes) -> list[Home]:
    charge(context.backend.genesis.parameters.shard_count)
    found = await on_each_shard(context, lambda shard: find_home(context, shard, address))
    return [home for home in found.values() if home is not None]


@network_method("shard_locate(address) -> array", cost=Cost.QUEUED)
async def locate(context: Context, arguments: list[object]) -> list[ContractLocation]:
    """The shards that a contract is or was on, with the block numbers of its arrival and departure."""
    address = parse_address(arguments[0], "argument 0")
    parameters = context.backend.genesis.parameters
    homes = await _homes(context, address)
    code = next((home.code for home in homes if home.until is None), b"")
    return [
        ContractLocation(
            shard=Quantity(home.shard),
            chain_id=Quantity(parameters.chain_id(home.shard)),
            from_block=optional_quantity(home.since),
            to_block=optional_quantity(home.until),
            code_hash=data(keccak256(home.code or code)),
        )
        for home in homes
    ]


@network_method("shard_chooseShard(address, uses?) -> object", cost=Cost.QUEUED)
async def choose_shard(context: Context, arguments: list[object]) -> ShardChoice:
    """Recommended shard for a new contract, with its chain id, its endpoint and the reasons for the choice."""
    deployer = parse_address(arguments[0], "argument 0")
    uses = arguments[1]
    if not isinstance(uses, list | None) or len(uses or ()) > USES_MAX:
        raise invalid_params(f"invalid argument 1: want a list of at most {USES_MAX} addresses that the new contract will call")
    parameters = context.backend.genesis.parameters
    known = list[Dependency]()
    for index, one in enumerate(uses or ()):
        address = parse_address(one, f"argument 1[{index}]")
        homes = [home for home in await _homes(context, address) if home.until is None]
        if not homes:
            raise invalid_params(f"invalid argument 1: {data(address)} is not a contract on any reachable shard: check the address")
        is_shared = len(homes) == parameters.shard_count and len({home.code for home in homes}) == 1
        known.append(Dependency(address, tuple(home.shard for home in homes), is_shared))
    loads = await read_loads(context)
    if not loads:
        raise RpcError(-32000, "this node cannot get the load of any shard: try again, or use another node")
    chosen = choose(await count_created(context, deployer), known, loads, parameters.shard_count, _limits(context))
    return ShardChoice(
        shard=Quantity(chosen.shard),
        chain_id=Quantity(parameters.chain_id(chosen.shard)),
        endpoint=f"/shard/{chosen.shard}",
        reasons=list(chosen.reasons),
    )


def _recorded(context: Context, number: int, encoded: bytes, version: int | None) -> RecordedBlock:
    load, deployments = split_deployments(encoded)
    return RecordedBlock(
        number=Quantity(number),
        load=data(load),
        deployments=[Quantity(index) for index in deployments] or UNSET,
        rules=UNSET if version is None else Quantity(context.backend.genesis.parameters.rules_version_of(version)),
    )


@shard_method("shard_getRecordedLoad(from, count?) -> object", cost=Cost.HEAVY)
async def get_recorded_load(context: Context, arguments: list[object]) -> RecordedLoadPage:
    """Load measurements for up to `count` of this shard's confirmed blocks, starting at `from`, as input for simulations."""
    first = parse_quantity(arguments[0], "argument 0", 64)
    count = RECORDS_MAX if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 64)
    page = await context.shard().request(RecordedLoad(first, min(count, RECORDS_MAX)))
    blocks = [_recorded(context, number, load, page.versions.get(number)) for number, load in page.blocks]
    return RecordedLoadPage(blocks, optional_quantity(page.next))

"""Parses the argument of eth_simulateV1: blocks of calls with overrides, as in the Ethereum execution API."""

from __future__ import annotations

from dataclasses import dataclass

from node.rpc.errors import BLOCK_NUMBER_ORDER, BLOCK_TIME_ORDER, MOVED_TO_ITSELF, MOVED_TWICE, OVER_LIMIT, SERVER, RpcError, invalid_params
from node.rpc.limits import SIMULATED_BLOCKS_MAX, SIMULATED_CALLS_MAX
from node.rpc.params.block_overrides import parse_block_override
from node.rpc.params.calls import (
    OverrideBudget,
    parse_access_list,
    parse_authorizations,
    parse_call_object,
    parse_input,
    parse_numbers,
    parse_overrides,
)
from node.rpc.params.forms import check_fields, data, parse_address, parse_array, parse_bool, parse_object
from primitives.forks import ChainConfig, Fork
from primitives.headers import ShardHeader
from primitives.types import ZERO_ROOT
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.views import BlockOverride, big

SECONDS_BETWEEN = 1
"""Default gap between the timestamps of consecutive blocks in eth_simulateV1. An idle chain's blocks are at least this far apart."""
TIMESTAMP_MAX = 2**64 - 1


@dataclass(frozen=True, slots=True)
class SimulationRequest:
    """An eth_simulateV1 request with parsed options. Its blocks stay raw JSON until the block that they build on is known."""

    blocks: tuple[dict[str, object], ...]
    validation: bool
    transfers: bool
    full: bool


def parse_simulation(value: object, where: str) -> SimulationRequest:
    """Parse the options of an eth_simulateV1 request. The blocks to simulate are left as raw JSON, to be parsed later."""
    fields = parse_object(value, where)
    names = ("validation", "traceTransfers", "returnFullTransactions")
    check_fields(fields, ("blockStateCalls", *names), where)
    blocks = fields.get("blockStateCalls")
    if not isinstance(blocks, list) or not all(isinstance(block, dict) for block in blocks):
        raise invalid_params(f"invalid {where}, field blockStateCalls: want an array of objects")
    if not blocks:
        raise invalid_params("empty input")
    if len(blocks) > SIMULATED_BLOCKS_MAX:
        raise RpcError(OVER_LIMIT, f"too many blocks: the request has {len(blocks)} (max {SIMULATED_BLOCKS_MAX})")
    return SimulationRequest(tuple(blocks), *(parse_bool(fields.get(name), f"{where}, field {name}") for name in names))


def place(request: SimulationRequest, base: ShardHeader, chain: ChainConfig, where: str) -> tuple[BlockToSimulate, ...]:
    """Parse the blocks that eth_simulateV1 builds on top of the header `base`. Fill gaps in the block numbers with empty blocks."""
    number = base.number
    timestamp = base.timestamp
    calls = 0
    placed: list[BlockToSimulate] = []
    budget = OverrideBudget(where)
    for i, given in enumerate(request.blocks):
        at = f"{where}, block {i}"
        check_fields(given, ("blockOverrides", "stateOverrides", "calls"), at)
        override = parse_block_override(given.get("blockOverrides"), f"{at}, field blockOverrides", is_simulation=True)
        wanted = number + 1 if override.number is None else override.number
        if wanted <= number:
            raise RpcError(BLOCK_NUMBER_ORDER, f"block numbers must be in order: {wanted} <= {number}")
        if wanted - base.number > SIMULATED_BLOCKS_MAX:
            raise RpcError(OVER_LIMIT, f"too many blocks: the request spans {wanted - base.number} (max {SIMULATED_BLOCKS_MAX})")
        while number + 1 < wanted:
            number = number + 1
            timestamp = timestamp + SECONDS_BETWEEN
            placed.append(BlockToSimulate(number, timestamp))
        time = timestamp + SECONDS_BETWEEN if override.timestamp is None else override.timestamp
        if time > TIMESTAMP_MAX:
            raise RpcError(BLOCK_TIME_ORDER, f"block timestamp too large: got {time}, but the limit is {TIMESTAMP_MAX}")
        if time <= timestamp:
            raise RpcError(BLOCK_TIME_ORDER, f"block timestamps must be in order: {time} <= {timestamp}")
        number = wanted
        timestamp = time
        fork = chain.fork_at(timestamp, base.version)
        block = _block(number=number, timestamp=timestamp, given=given, override=override, chain=chain, fork=fork, where=at, budget=budget)
        calls += len(block.calls)
        if calls > SIMULATED_CALLS_MAX:
            raise RpcError(OVER_LIMIT, f"too many calls: at most {SIMULATED_CALLS_MAX}")
        placed.append(block)
    return tuple(placed)


def _block(
    number: int,
    timestamp: int,
    given: dict[str, object],
    override: BlockOverride,
    chain: ChainConfig,
    fork: Fork,
    where: str,
    budget: OverrideBudget,
) -> BlockToSimulate:
    calls = [] if given.get("calls") is None else parse_array(given["calls"], f"{where}, field calls")
    accounts = given.get("stateOverrides")
    return BlockToSimulate(
        number,
        timestamp,
        coinbase=override.coinbase,
        gas_limit=override.gas_limit,
        base_fee=override.base_fee,
        blob_base_fee=override.blob_base_fee,
        prev_randao=override.prev_randao or ZERO_ROOT,
        beacon_root=override.beacon_root or ZERO_ROOT,
        overrides=() if accounts is None else parse_overrides(accounts, f"{where}, field stateOverrides", budget),
        moves=_moves(accounts, fork, where),
        calls=tuple(_call(call, f"{where}, call {k}", chain.chain_id) for k, call in enumerate(calls)),
    )


def _moves(accounts: object, fork: Fork, where: str) -> tuple[tuple[bytes, bytes], ...]:
    moves: dict[bytes, bytes] = {}
    for key, account in accounts.items() if isinstance(accounts, dict) else ():
        wanted = account.get("movePrecompileToAddress") if isinstance(account, dict) else None
        if wanted is None:
            continue
        address = parse_address(key, where)
        to = parse_address(wanted, f"{where}, account {key}, field movePrecompileToAddress")
        if address not in fork.precompiles:
            raise RpcError(SERVER, f"account {data(address)} is not a precompile")
        if address == to:
            raise RpcError(MOVED_TO_ITSELF, f"MovePrecompileToAddress referenced itself in replacement: {data(address)}")
        if to in moves.values():
            raise RpcError(MOVED_TWICE, f"multiple MovePrecompileToAddress referencing the same address to replace: {data(to)}")
        moves[address] = to
    return tuple(moves.items())


def _call(value: object, where: str, chain_id: int) -> CallToSimulate:
    given = parse_call_object(value, where, is_simulation=True)
    numbers = parse_numbers(given, where)
    if numbers.get("chainId", chain_id) != chain_id:
        raise RpcError(SERVER, f"chainId does not match node's (have={numbers['chainId']}, want={chain_id})")
    if "gasPrice" in numbers and ("maxFeePerGas" in numbers or "maxPriorityFeePerGas" in numbers):
        raise RpcError(SERVER, "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified")
    price = numbers.get("gasPrice", 0)
    sender = given.get("from")
    to = given.get("to")
    access_list = given.get("accessList")
    authorizations = given.get("authorizationList")
    return CallToSimulate(
        sender=bytes(20) if sender is None else parse_address(sender, f"{where}, field from"),
        to=None if to is None else parse_address(to, f"{where}, field to"),
        nonce=numbers.get("nonce"),
        gas=numbers.get("gas"),
        max_fee=big(numbers.get("maxFeePerGas", price)),
        tip=big(numbers.get("maxPriorityFeePerGas", price)),
        value=big(numbers.get("value", 0)),
        data=parse_input(given, where),
        access_list=() if access_list is None else parse_access_list(access_list, f"{where}, field accessList"),
        authorizations=() if authorizations is None else parse_authorizations(authorizations, f"{where}, field authorizationList"),
    )

"""eth_config, which reports a shard's current and next hard fork (EIP-7910)."""

from __future__ import annotations

import zlib

from node.executors.requests.reads import Header
from node.rpc.context import Context
from node.rpc.declarations import shard_method
from node.rpc.errors import require_block
from node.rpc.history import first_block
from node.rpc.params.forms import data
from primitives.errors import InvalidQuery, QueryReason
from primitives.forks import FORKS, GENESIS_VERSION, UPGRADES, ChainConfig, Fork
from primitives.headers import ShardHeader
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES

_NO_BLOBS = {"baseFeeUpdateFraction": 5_007_716, "max": 0, "target": 0}
"""The blob schedule of a chain without blobs. Clients divide by `baseFeeUpdateFraction`, so it has Ethereum's value (EIP-7691), not 0."""
_Times = dict[Fork, int | None]
"""The Unix time in seconds at which each fork after genesis begins, or None if this node cannot know it."""


@shard_method("eth_config() -> object")
async def config(context: Context, arguments: list[object]) -> object:
    """The current hard fork (at the `latest` block) and the next and last scheduled forks, if any, with their precompiles (EIP-7910)."""
    chain = context.chain_config
    latest = await _header(context, context.shard().heads().latest.number)
    first = await context.shard().request(Header(0))
    # A forked shard of `shardnet dev` has no block 0.
    genesis = await _header(context, await first_block(context.shard())) if first is None else ShardHeader.decode(first)
    current = _fork_of(chain, latest)
    times: _Times = {}
    for fork in FORKS[_fork_of(chain, genesis).number + 1 : current.number + 1]:
        times[fork] = await _activation_time(context, fork, genesis.number, latest)
    # Of two forks with the same time, only the later one is ever active.
    later = {time: fork for fork, time in chain.schedule.items() if fork.number > current.number}
    times |= {fork: time for time, fork in later.items()}
    scheduled = [_describe(chain, fork, genesis, times) for fork in later.values()]
    return {
        "current": _describe(chain, current, genesis, times),
        "next": next(iter(scheduled), None),
        "last": next(reversed(scheduled), None),
    }


def _fork_of(chain: ChainConfig, header: ShardHeader) -> Fork:
    return chain.fork_at(header.timestamp, header.version)


async def _header(context: Context, number: int) -> ShardHeader:
    return ShardHeader.decode(require_block(await context.shard().request(Header(number))))


async def _stored_header(context: Context, number: int) -> ShardHeader | None:
    """Return a block's header, or None if this node has pruned it or never had it."""
    try:
        return await _header(context, number)
    except InvalidQuery as error:
        if error.reason is not QueryReason.HISTORY_BEGINS:
            raise
        return None


async def _activation_time(context: Context, fork: Fork, genesis_number: int, latest: ShardHeader) -> int | None:
    """Return when an active fork began: at its scheduled time, or with the first block of an upgrade. Return None if that is pruned."""
    scheduled = context.chain_config.schedule.get(fork)
    if not _is_adopted(fork, latest):
        return scheduled
    before = genesis_number
    is_before_known = True
    first = latest
    while first.number - before > 1:
        middle = (before + first.number) // 2
        header = await _stored_header(context, middle)
        if header is not None and _is_adopted(fork, header):
            first = header
        else:
            before = middle
            is_before_known = header is not None
    if not is_before_known:
        return None
    return first.timestamp if scheduled is None else min(scheduled, first.timestamp)


def _is_adopted(fork: Fork, header: ShardHeader) -> bool:
    """Return whether a block's version names `fork` or a later one."""
    return header.version != GENESIS_VERSION and UPGRADES[header.version].fork.number >= fork.number


def _describe(chain: ChainConfig, fork: Fork, genesis: ShardHeader, times: _Times) -> dict[str, object]:
    """Return the EIP-7910 object of a fork. A fork that is active at genesis has the activation time 0."""
    # The fork id of EIP-6122 covers the genesis hash and the distinct times of all later forks up to this one.
    passed = {time for each, time in times.items() if each.number <= fork.number}
    known = sorted(time for time in passed if time is not None)
    fork_id = zlib.crc32(genesis.hash() + b"".join(time.to_bytes(8, "big") for time in known))
    return {
        "activationTime": times.get(fork, 0),
        "blobSchedule": _NO_BLOBS,
        "chainId": hex(chain.chain_id),
        "forkId": None if None in passed else f"{fork_id:#010x}",
        "precompiles": dict(sorted((spec.name, data(address)) for address, spec in fork.precompiles.items())),
        "systemContracts": {"BEACON_ROOTS_ADDRESS": data(BEACON_ROOTS), "HISTORY_STORAGE_ADDRESS": data(BLOCK_HASHES)},
    }

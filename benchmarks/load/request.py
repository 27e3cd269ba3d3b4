"""Validates the options of `shardnet bench load` before anything starts."""

from __future__ import annotations

import secrets
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import coincurve

from benchmarks.load.pools import Pool, find_pool
from benchmarks.load.tenths import Part
from benchmarks.load.workload import Kind, Workload
from primitives.errors import InvalidConfig
from primitives.forks import LATER_FORKS, OSAKA
from primitives.rules import NEWEST
from shardnet.client.format import counted
from shardnet.cluster.layout import Options, flag

BATCHES_PER_SECOND = 10
"""Requests per second on a rate-limited connection. Small batches spread the load evenly."""
FRESH_ONLY_OPTIONS = ("nodes", "block_time", "gas_limit", "hardfork", "rules", "messages_per_block", "against", "pairs")
"""Options that apply only to a fresh network, and so conflict with --rpc."""
ANVIL = "anvil"
BLOCK_SECONDS = 1.0
GAS_LIMIT = 1_000_000_000
TRANSACTIONS = 40_000
"""Default number of transactions of a single run."""
COMPARED_TRANSACTIONS = {Kind.TRANSFER: 150_000, Kind.ERC20: 100_000, Kind.MIX: 150_000, Kind.SWAP: 80_000}
"""Default number of transactions in a comparison. On two cores, each fills over ten blocks of a second on shardnet and on anvil."""
GROWING_TRANSACTIONS = COMPARED_TRANSACTIONS | {Kind.TRANSFER: 200_000}
"""Default number of transactions in a comparison with --new-receivers."""
KIND_NAMES = {Kind.TRANSFER: "transfers", Kind.ERC20: "ERC-20 transfers", Kind.MIX: "transfers and ERC-20 transfers", Kind.SWAP: "swaps"}


@dataclass(frozen=True, slots=True)
class Request:
    """The validated options of `shardnet bench load`."""

    workload: Workload
    settings: Options
    """Parameters for the fresh networks that the run starts."""
    connections: int
    """Number of connections to each shard."""
    batch_size: int
    per_second: float | None
    """Transactions to send per second, or None to send as fast as they are accepted."""
    payer: coincurve.PrivateKey
    rpc: tuple[str, ...]
    """URLs of the nodes of a running network, or none to start a fresh one."""
    parts: tuple[Part, ...] = (Part.WHOLE,)
    """The parts that the run is sent in."""


def title_of(requests: Sequence[Request]) -> str:
    """Return the title of the result table for requests that differ only in their number of shards."""
    workload = requests[0].workload
    settings = requests[0].settings
    what = KIND_NAMES[workload.kind] + ("" if workload.pool is None else f" in {workload.pool.description}")
    what += " to new receivers" if workload.has_new_receivers else ""
    crossing = f", {workload.cross_percent} % to another shard" if workload.cross_percent else ""
    shards = f"{counted(workload.shards, 'shards')}; " if len(requests) == 1 else ""
    fresh = f"{counted(settings.nodes, 'nodes')}, block time {settings.block_time_ms / 1000:g} s, gas limit {settings.gas_limit:,}"
    fresh += "" if settings.hardfork is None else f", {settings.hardfork.capitalize()}"
    fresh += "" if settings.rules == NEWEST else f", rules {settings.rules}"
    fresh += "" if settings.messages_per_block is None else f", {counted(settings.messages_per_block, 'messages')} per block"
    return f"{workload.transactions:,} {what}{crossing}; {shards}{', '.join(requests[0].rpc) or fresh}"


def make_requests(values: Mapping[str, Any], given: Collection[str]) -> list[Request]:
    """Return one request per number of shards. `given` names the options that the user set. Raise `InvalidConfig` if they conflict."""
    counts = values["shards"] or (2 if values["cross"] else 1,)
    if len(counts) > 1 and values["rpc"]:
        raise InvalidConfig("--shards", "shard counts cannot be compared on a running network: pass one count, or leave out --rpc")
    if len(counts) > 1 and values["against"] not in (None, ANVIL):
        raise InvalidConfig("--against", "a run makes only one comparison: pass one count to --shards, or leave out --against")
    is_swap = values["kind"] == Kind.SWAP
    if values["pool"] is not None and not is_swap:
        raise InvalidConfig("--pool", "only swaps use a pool: add --kind swap, or leave out --pool")
    if values["new_receivers"] and is_swap:
        raise InvalidConfig("--new-receivers", "a swap has no receiver: choose another --kind, or leave out --new-receivers")
    for name in ("new_receivers", "tenths"):
        if values[name] and values["cross"]:
            raise InvalidConfig(flag(name), "this option measures only transfers within a shard: leave it out, or leave out --cross")
    pool = find_pool(values["pool"], Path.cwd()) if is_swap else None
    if "transactions" not in given and (values["against"] or len(counts) > 1):
        defaults = GROWING_TRANSACTIONS if values["new_receivers"] else COMPARED_TRANSACTIONS
        values = {**values, "transactions": defaults[Kind(values["kind"])]}
    return [_make_request(values, given, shards, pool) for shards in counts]


def _make_request(values: Mapping[str, Any], given: Collection[str], shards: int, pool: Pool | None) -> Request:
    rpc = tuple(dict.fromkeys(values["rpc"]))
    cross_percent = values["cross"]
    if rpc:
        for name in FRESH_ONLY_OPTIONS:
            if name in given:
                raise InvalidConfig(flag(name), "this option does not apply to a running network: leave it out, or leave out --rpc")
    if cross_percent and shards == 1:
        raise InvalidConfig("--cross", "there is no other shard to send to: use --shards 2 or more")
    if values["against"] == ANVIL and values["hardfork"] not in (None, OSAKA.name):
        raise InvalidConfig("--against", "anvil runs this load under Osaka: leave out --hardfork, or use --against osaka")
    if values["against"] == ANVIL and shards > 1:
        raise InvalidConfig("--against", f"{values['against']} does not support multiple shards: leave out --shards and --cross")
    connections = values["connections"]
    if rpc and "connections" not in given:
        connections += -connections % len(rpc)  # Every host of a shard gets a connection.
    connections = min(connections, values["senders"])
    per_second = values["rate"]
    batch_size = values["batch"]
    if per_second is not None:
        batch_size = max(1, min(batch_size, int(per_second / (connections * shards * BATCHES_PER_SECOND))))
    has_tenths = values["new_receivers"] if values["tenths"] is None else values["tenths"]
    if has_tenths:
        # A tenth consists of whole batches.
        batch_size = max(1, min(batch_size, values["transactions"] // (10 * connections * shards)))
    # A fresh network has seen none of the accounts, so it can get the same ones each time.
    seed = secrets.token_bytes(16) if rpc else b""
    workload = Workload(
        kind=Kind(values["kind"]),
        transactions=values["transactions"],
        shards=shards,
        senders=values["senders"],
        cross_percent=cross_percent,
        chain_id=values["chain_id"],
        seed=seed,
        pool=pool,
        # Both sides of a comparison get the same transactions, with the gas limits of the more expensive fork.
        prices=next((fork for fork in reversed(LATER_FORKS) if fork.name in (values["hardfork"], values["against"])), OSAKA).prices,
        has_new_receivers=values["new_receivers"],
    )
    settings = Options(
        nodes=values["nodes"],
        shards=shards,
        block_time_ms=round(1000 * values["block_time"]),
        gas_limit=values["gas_limit"],
        chain_id_base=values["chain_id"],
        hardfork=values["hardfork"],
        rules=values["rules"],
        messages_per_block=values["messages_per_block"],
    )
    payer = coincurve.PrivateKey(bytes.fromhex(values["payer"].removeprefix("0x")))
    return Request(
        workload=workload,
        settings=settings,
        connections=connections,
        batch_size=batch_size,
        per_second=per_second,
        payer=payer,
        rpc=rpc,
        parts=(Part.FIRST, Part.MIDDLE, Part.LAST) if has_tenths else (Part.WHOLE,),
    )

"""Validates the options of `shardnet bench load` before anything starts."""

from __future__ import annotations

import secrets
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

import coincurve

from benchmarks.load.networks import Settings
from benchmarks.load.workload import Kind, Workload
from primitives.errors import InvalidConfig
from shardnet.cluster.layout import flag

BATCHES_PER_SECOND = 10
"""Requests per second on a rate-limited connection. Small batches spread the load evenly."""
FRESH_ONLY_OPTIONS = ("nodes", "block_time", "gas_limit", "against", "pairs")
"""Options that apply only to a fresh network, and so conflict with --rpc."""


@dataclass(frozen=True, slots=True)
class Request:
    """The validated options of `shardnet bench load`."""

    workload: Workload
    settings: Settings
    """Parameters for the fresh networks that the run starts."""
    connections: int
    """Number of connections to each shard."""
    batch_size: int
    per_second: float | None
    """Transactions to send per second, or None to send as fast as they are accepted."""
    payer: coincurve.PrivateKey
    rpc: str | None
    """URL of the running network to load, or None to start a fresh one."""

    @property
    def title(self) -> str:
        """A short description of the run, for the title of the result table."""
        workload, settings = self.workload, self.settings
        what = {Kind.TRANSFER: "transfers", Kind.ERC20: "ERC-20 transfers", Kind.MIX: "transfers and ERC-20 transfers"}[workload.kind]
        crossing = f", {workload.cross_percent} % to another shard" if workload.cross_percent else ""
        where = self.rpc or f"{_count(settings.nodes, 'node')}, block time {settings.block_seconds:g} s, gas limit {settings.gas_limit:,}"
        return f"{workload.transactions:,} {what}{crossing}; {_count(workload.shards, 'shard')}; {where}"


def _count(number: int, name: str) -> str:
    return f"{number} {name}{'' if number == 1 else 's'}"


def make_request(values: Mapping[str, Any], given: Collection[str]) -> Request:
    """Build a request from option values. `given` names the options that the user set. Raise `InvalidConfig` if they conflict."""
    rpc, cross_percent = values["rpc"], values["cross"]
    shards = values["shards"] or (2 if cross_percent else 1)
    if rpc is not None:
        for name in FRESH_ONLY_OPTIONS:
            if name in given:
                raise InvalidConfig(flag(name), "this is for a fresh network: leave it out, or leave out --rpc")
    if cross_percent and shards == 1:
        raise InvalidConfig("--cross", "there is no other shard to send to: use --shards 2 or more")
    if values["against"] and shards > 1:
        raise InvalidConfig("--against", f"{values['against']} has one shard: leave out --shards and --cross")
    connections, per_second = min(values["connections"], values["senders"]), values["rate"]
    batch_size = values["batch"]
    if per_second is not None:
        batch_size = max(1, min(batch_size, int(per_second / (connections * shards * BATCHES_PER_SECOND))))
    # A fresh network has seen none of the accounts, so it can get the same ones each time.
    seed = b"" if rpc is None else secrets.token_bytes(16)
    workload = Workload(Kind(values["kind"]), values["transactions"], shards, values["senders"], cross_percent, values["chain_id"], seed)
    settings = Settings(values["nodes"], shards, values["block_time"], values["gas_limit"], values["chain_id"])
    payer = coincurve.PrivateKey(bytes.fromhex(values["payer"].removeprefix("0x")))
    return Request(workload, settings, connections, batch_size, per_second, payer, rpc)

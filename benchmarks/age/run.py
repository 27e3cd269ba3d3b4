"""Measures every operation on copies of a young and an old network."""

from __future__ import annotations

import json
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

import psutil

from benchmarks.age import followers, reads
from benchmarks.age.costs import Comparison, Cost, Meter, with_median_times
from benchmarks.age.history import AWAY_BLOCKS, OLD, YOUNG, extend
from benchmarks.cluster import COMMAND, BenchmarkNetwork
from benchmarks.soak.memory import MEGABYTE, own_bytes
from benchmarks.soak.network import copy_folder
from node.hosting.names import STORE, store_of
from primitives.errors import UserError
from shardnet.client.api.beacon import get_head
from shardnet.client.rpc import Client, ShardClient
from shardnet.cluster.layout import Layout, require_options

REPLAY_BLOCKS = 5_000
PAIRS_IN_DOUBT = 3
"""An operation whose processor time seems to grow is measured this many times at each age. The medians decide."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The installation to measure, and the operations."""

    command: tuple[str, ...] = COMMAND
    """The command line that runs `shardnet`."""
    browser: str | None = None
    """Path of Chromium, or None to leave out the explorer."""
    only: str = ""
    """Text that the name of each measured operation contains."""


@dataclass(frozen=True, slots=True)
class _Operation:
    name: str
    measure: Callable[[], Cost]
    may_grow: bool = False


def _metered(cluster: BenchmarkNetwork, run: Callable[[], object]) -> Cost:
    meter = Meter(cluster)
    try:
        run()
    except UserError as error:
        return meter.read(str(error))
    return meter.read()


def _restart(cluster: BenchmarkNetwork) -> Cost:
    cluster.down()
    cost = _metered(cluster, cluster.up)
    memory = sum(own_bytes(psutil.Process(process)) for process in cluster.process_ids())
    return replace(cost, memory_megabytes=memory / MEGABYTE)


def _reads(cluster: BenchmarkNetwork, client: Client, browser: str | None) -> Iterator[_Operation]:
    samples = reads.Samples.find(ShardClient(client, 0))
    pages = () if browser is None else reads.pages(cluster, browser, samples)
    for read in (*reads.commands(cluster, samples), *reads.calls(cluster, client, samples), *pages):
        yield _Operation(read.name, partial(_metered, cluster, read.run), read.may_grow)


def _followers(cluster: BenchmarkNetwork, client: Client, away: Path) -> Iterator[_Operation]:
    height = int(get_head(client).number)
    yield _Operation(f"a node that missed {AWAY_BLOCKS} blocks", partial(followers.catch_up, cluster, away, height, {}))
    if b"--checkpoint-start" in subprocess.run([*cluster.command, "node", "--help"], capture_output=True, check=False).stdout:
        yield _Operation("joining from a checkpoint", partial(_join, cluster, away.with_name("joining"), height))
    replay = cache(partial(followers.replay, cluster, away.with_name("replaying"), min(REPLAY_BLOCKS, height), REPLAY_BLOCKS))
    yield _Operation(f"replay of {REPLAY_BLOCKS:,} beacon blocks", replay)
    yield _Operation("replay of all beacon blocks, extrapolated", lambda: followers.scaled(replay(), height / REPLAY_BLOCKS), may_grow=True)


def _join(cluster: BenchmarkNetwork, folder: Path, height: int) -> Cost:
    root = json.loads(reads.get(cluster.options.metrics_port, "/health"))["trusted_root"]
    return followers.catch_up(cluster, folder, height, {"SHARDNET_CHECKPOINT_START": "true", "SHARDNET_TRUSTED_ROOT": root})


def _operations(cluster: BenchmarkNetwork, away: Path, plan: Plan) -> Iterator[_Operation]:
    """Yield each operation once the network is in the state that it needs."""
    # The first start also replays the databases' write-ahead logs, whose size varies by chance.
    cluster.up()
    yield _Operation("restart", partial(_restart, cluster))
    with closing(Client(cluster.url(0, 0), reads.TIMEOUT_SECONDS)) as client:
        yield from _reads(cluster, client, plan.browser)
        yield from _followers(cluster, client, away)
    cluster.down()
    backup = str(away.with_name("backup"))
    yield _Operation("shardnet backup", partial(_metered, cluster, partial(cluster.run, "backup", backup)), may_grow=True)


def _measure(
    original: Path, plan: Plan, is_wanted: Callable[[str], bool], report: Callable[[str], None]
) -> Iterator[tuple[_Operation, Cost]]:
    with tempfile.TemporaryDirectory(prefix="measured-", dir=original.parent) as name:
        cluster = BenchmarkNetwork.make(Path(name), require_options(Layout(original)), plan.command)
        layout = Layout(cluster.folder)
        away = Path(name, "away")
        copy_folder(original, cluster.folder)
        for database in (STORE, *map(store_of, range(cluster.shards))):
            copy_folder(layout.node(0) / database, away / database)
        extend(layout)
        try:
            for operation in _operations(cluster, away, plan):
                if is_wanted(operation.name):
                    try:
                        cost = operation.measure()
                    except UserError as error:
                        cost = Cost(failure=str(error))
                    report(f"{original.name}: {operation.name}: {cost.failure or f'{cost.wall_seconds:.2f} s'}")
                    yield operation, cost
        finally:
            cluster.down()


def _measure_pair(folder: Path, plan: Plan, is_wanted: Callable[[str], bool], report: Callable[[str], None]) -> dict[str, Comparison]:
    young = list(_measure(folder / YOUNG, plan, is_wanted, report))
    old = list(_measure(folder / OLD, plan, is_wanted, report))
    return {each.name: Comparison(each.name, first, second, each.may_grow) for (each, first), (_, second) in zip(young, old, strict=True)}


def compare(folder: Path, plan: Plan, report: Callable[[str], None]) -> list[Comparison]:
    """Measure the two networks that `write_history` has written into `folder`, which stay as they are. `report` gets progress lines."""
    comparisons = _measure_pair(folder, plan, lambda name: plan.only in name, report)
    in_doubt = {name for name, each in comparisons.items() if each.is_in_doubt}
    if in_doubt:
        report(f"measuring again, on new copies: {', '.join(sorted(in_doubt))}")
        pairs = [comparisons, *(_measure_pair(folder, plan, lambda name: name in in_doubt, report) for _ in range(PAIRS_IN_DOUBT - 1))]
        for name in in_doubt:
            young = with_median_times([pair[name].young for pair in pairs])
            old = with_median_times([pair[name].old for pair in pairs])
            comparisons[name] = replace(comparisons[name], young=young, old=old)
    return list(comparisons.values())

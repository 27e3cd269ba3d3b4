"""Performs one load run: funds the senders, sends all transactions, and waits until the network has processed them."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

import coincurve

from benchmarks.load.fleet import Fleet
from benchmarks.load.funding import fund
from benchmarks.load.memory import PeakMemory
from benchmarks.load.outcome import Outcome, summarize
from benchmarks.load.receipts import Receipts, read_receipts
from benchmarks.load.sending import Pace, Sent
from benchmarks.load.target import Target
from benchmarks.load.tenths import Part, Stretch
from benchmarks.load.watching import POLL_SECONDS as WATCH_POLL_SECONDS
from benchmarks.load.watching import Position, ShardObservations, ShardWatcher
from primitives.dev_accounts import FAUCET_ACCOUNT

POOL_SHARE = 50_000
"""Maximum number of pending transactions per shard. The pool holds 65,536."""
SENDER_SHARE = 2_000
"""Maximum number of pending transactions per sender. The pool holds 2,048 per sender."""
STALL_TIMEOUT_SECONDS = 30.0
"""Time without progress after which a run ends and counts the remaining transactions as lost."""
POLL_SECONDS = 0.05


ProgressCallback = Callable[[str, int | None], None]
"""Callback that receives a run's current step and how many transactions have completed it, or None if they are not counted."""


def index_places(hashes: Sequence[Sequence[str]]) -> dict[str, Position]:
    """Map each transaction hash to its lane and its index in that lane."""
    return {name: Position(lane, index) for lane, names in enumerate(hashes) for index, name in enumerate(names)}


def default_pace(fleet: Fleet, per_second: float | None = None) -> Pace:
    """Return per-connection sending limits that keep the node's transaction pool from overflowing. `per_second` is the total rate."""
    connections = fleet.lanes[0].connections
    senders = fleet.workload.senders
    pending_max = min(POOL_SHARE // connections, SENDER_SHARE * (senders // connections))
    return Pace(pending_max, None if per_second is None else per_second / len(fleet.lanes))


@contextmanager
def watching(
    fleet: Fleet, target: Target, places: Mapping[str, Position], poll_seconds: float = WATCH_POLL_SECONDS
) -> Iterator[list[ShardWatcher]]:
    """Watch every shard for the duration of the `with` block, and report mined transactions to the fleet."""
    watches: list[ShardWatcher] = []
    try:
        for shard in range(fleet.workload.shards):
            watches.append(ShardWatcher(target.url(shard), places, fleet.count_mined, target.is_shardnet, poll_seconds))
        yield watches
    finally:
        for watch in watches:
            watch.stop()


@contextmanager
def loading(
    fleet: Fleet,
    target: Target,
    places: Mapping[str, Position],
    pace: Pace,
    poll_seconds: float = WATCH_POLL_SECONDS,
    *,
    is_funded: bool = False,
) -> Iterator[list[ShardObservations]]:
    """Send the fleet's load during the `with` block, and yield each shard's observed blocks. Fund the senders first unless `is_funded`."""
    if not is_funded:
        fund_from_faucet(fleet, target)
    with watching(fleet, target, places, poll_seconds) as watches:
        fleet.start(_urls(fleet, target), pace)
        yield [watch.seen for watch in watches]
        fleet.stop()
    _raise_errors(watches)


def fund_from_faucet(fleet: Fleet, target: Target) -> None:
    """Fund the fleet's senders from the faucet's account."""
    fund(fleet.workload, target, coincurve.PrivateKey.from_hex(FAUCET_ACCOUNT.key[2:]))


def _urls(fleet: Fleet, target: Target) -> list[str]:
    return [target.url(lane.shard, lane.connection) for lane in fleet.lanes]


def _raise_errors(watches: Sequence[ShardWatcher]) -> None:
    for watch in watches:
        if watch.error is not None:
            raise watch.error


def run(
    fleet: Fleet,
    target: Target,
    places: Mapping[str, Position],
    pace: Pace,
    payer: coincurve.PrivateKey,
    report_progress: ProgressCallback,
    parts: Sequence[Part] = (Part.WHOLE,),
) -> Outcome:
    """Send a fleet's signed transactions, which must be new to the network, and measure them. Raise `UserError` if the run fails.

    Each of `parts` is sent once the previous one is mined and finalized. The run ends early if a part is not mined completely.
    """
    report_progress(f"{target.name}: paying the senders", None)
    fund(fleet.workload, target, payer)
    sent = [Sent() for _ in fleet.lanes]
    stretches: list[Stretch] = []
    cpu_seconds = 0.0
    network_cpu = [target.cpu_seconds()]
    with watching(fleet, target, places) as watches:
        shards = [watch.seen for watch in watches]
        with PeakMemory(target.process_ids) as memory:
            for part in parts:
                started = time.monotonic()
                results, seconds, is_complete = _send_part(fleet, target, watches, pace, part, report_progress)
                cpu_seconds += seconds
                network_cpu.append(target.cpu_seconds())
                for lane, result in zip(sent, results, strict=True):
                    lane.extend(result)
                if not is_complete:
                    break
                stretches.append(Stretch(started, time.monotonic(), _used(*network_cpu[-2:])))
        report_progress(f"{target.name}: reading receipts", None)
        receipts = read_receipts(shards, is_sampled=not (target.is_shardnet and fleet.workload.can_revert))
        if target.is_shardnet:
            wait_for_progress(watches, lambda: _settled(shards, receipts))
    outcome = summarize(
        workload=fleet.workload,
        batch_size=fleet.batch_size,
        places=places,
        sent=sent,
        shards=shards,
        receipts=receipts,
        cpu_seconds=cpu_seconds,
        network_cpu_seconds=_used(network_cpu[0], network_cpu[-1]),
        stretches=stretches,
    )
    return replace(outcome, peak_memory_mb=memory.megabytes)


def _send_part(
    fleet: Fleet, target: Target, watches: Sequence[ShardWatcher], pace: Pace, part: Part, report_progress: ProgressCallback
) -> tuple[list[Sent], float, bool]:
    """Send one part and wait until it is finalized. Return each lane's result, this client's CPU seconds, and whether all was mined."""
    shards = [watch.seen for watch in watches]
    cpu = time.process_time()
    fleet.start(_urls(fleet, target), pace, part)
    is_mined = wait_for_progress(watches, lambda: _mined(fleet, shards, partial(report_progress, f"{target.name}: mined")))
    cpu_seconds = time.process_time() - cpu
    sent, sent_cpu_seconds = fleet.stop()
    if target.is_shardnet:
        # Storing the last block as final belongs to the network's CPU time. Serving the receipts does not.
        wait_for_progress(watches, lambda: _settled(shards, Receipts()))
    return sent, cpu_seconds + sent_cpu_seconds, is_mined and not any(lane.refused for lane in sent)


def _used(before: float | None, after: float | None) -> float | None:
    return None if before is None or after is None else after - before


def wait_for_progress(watches: Sequence[ShardWatcher], check: Callable[[], tuple[bool, int]]) -> bool:
    """Call `check`, which returns (done, progress), until it is done or its progress stalls. Return whether it is done."""
    best = None
    deadline = time.monotonic() + STALL_TIMEOUT_SECONDS
    while True:
        is_done, progress = check()
        _raise_errors(watches)
        if is_done or time.monotonic() > deadline:
            return is_done
        if best is None or progress > best:
            best = progress
            deadline = time.monotonic() + STALL_TIMEOUT_SECONDS
        time.sleep(POLL_SECONDS)


def _mined(fleet: Fleet, shards: Sequence[ShardObservations], report_progress: Callable[[int], None]) -> tuple[bool, int]:
    """Return whether all transactions are sent and all accepted ones are mined, and a progress counter."""
    is_sent = fleet.is_done()  # Read this before the counts.
    accepted = fleet.accepted
    mined = sum(len(block.ours) for seen in shards for block in seen.blocks)
    report_progress(mined)
    return is_sent and mined >= accepted, accepted + mined


def _settled(shards: Sequence[ShardObservations], receipts: Receipts) -> tuple[bool, int]:
    """Return whether all blocks of the run are finalized and all cross-shard transfers credited, and a progress counter."""
    others = {name for seen in shards for block in seen.blocks for name in block.others}
    lacking = len(receipts.deliveries.keys() - others) + sum(max(0, seen.last_number - seen.finalized_number) for seen in shards)
    return lacking == 0, -lacking

"""Performs one load run: funds the senders, sends all transactions, and waits until the network has processed them."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

import coincurve

from benchmarks.load.fleet import Fleet
from benchmarks.load.funding import fund
from benchmarks.load.outcome import Outcome, summarize
from benchmarks.load.receipts import Receipts, read_receipts
from benchmarks.load.sending import Pace
from benchmarks.load.target import Target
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
def sending(
    fleet: Fleet, target: Target, places: Mapping[str, Position], pace: Pace, poll_seconds: float = WATCH_POLL_SECONDS
) -> Iterator[list[ShardWatcher]]:
    """Start sending, and watch every shard for the duration of the `with` block. Call `Fleet.stop` inside the block."""
    watches: list[ShardWatcher] = []
    try:
        for shard in range(fleet.workload.shards):
            watches.append(ShardWatcher(target.url(shard), places, fleet.count_mined, target.is_shardnet, poll_seconds))
        fleet.start([target.url(lane.shard, lane.connection) for lane in fleet.lanes], pace)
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
    with sending(fleet, target, places, pace, poll_seconds) as watches:
        yield [watch.seen for watch in watches]
        fleet.stop()
    _raise_errors(watches)


def fund_from_faucet(fleet: Fleet, target: Target) -> None:
    """Fund the fleet's senders from the faucet's account."""
    fund(fleet.workload, target, coincurve.PrivateKey.from_hex(FAUCET_ACCOUNT.key[2:]))


def _raise_errors(watches: Sequence[ShardWatcher]) -> None:
    for watch in watches:
        if watch.error is not None:
            raise watch.error


def run(
    fleet: Fleet, target: Target, places: Mapping[str, Position], pace: Pace, payer: coincurve.PrivateKey, report_progress: ProgressCallback
) -> Outcome:
    """Send a fleet's signed transactions, which must be new to the network, and measure them. Raise `UserError` if the run fails."""
    report_progress(f"{target.name}: paying the senders", None)
    fund(fleet.workload, target, payer)
    network_cpu_before = target.cpu_seconds()
    cpu = time.process_time()
    with sending(fleet, target, places, pace) as watches:
        shards = [watch.seen for watch in watches]
        _wait(watches, lambda: _mined(fleet, shards, partial(report_progress, f"{target.name}: mined")))
        cpu_seconds = time.process_time() - cpu
        sent, sent_cpu_seconds = fleet.stop()
        if target.is_shardnet:
            # Storing the last block as final belongs to the network's CPU time. Serving the receipts does not.
            _wait(watches, lambda: _settled(shards, Receipts()))
        network_cpu_after = target.cpu_seconds()
        report_progress(f"{target.name}: reading receipts", None)
        receipts = read_receipts(shards, is_anvil=not target.is_shardnet)
        if target.is_shardnet:
            _wait(watches, lambda: _settled(shards, receipts))
    return summarize(
        workload=fleet.workload,
        batch_size=fleet.batch_size,
        places=places,
        sent=sent,
        shards=shards,
        receipts=receipts,
        cpu_seconds=cpu_seconds + sent_cpu_seconds,
        network_cpu_seconds=None if network_cpu_before is None or network_cpu_after is None else network_cpu_after - network_cpu_before,
    )


def _wait(watches: Sequence[ShardWatcher], check: Callable[[], tuple[bool, int]]) -> None:
    """Call `check`, which returns (done, progress), until it is done or its progress stalls."""
    best = None
    deadline = time.monotonic() + STALL_TIMEOUT_SECONDS
    while True:
        is_done, progress = check()
        _raise_errors(watches)
        if is_done or time.monotonic() > deadline:
            return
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

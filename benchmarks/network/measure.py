"""Measures one load on a running network. The network's CPU time counts until every node has finalized the load's last block."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import partial

from benchmarks.cluster import BenchmarkNetwork
from benchmarks.load.networks import target_of
from benchmarks.load.receipts import read_receipts
from benchmarks.load.run import STALL_TIMEOUT_SECONDS, index_places, wait_for_progress
from benchmarks.load.watching import CALL_TIMEOUT_SECONDS, ShardObservations, ShardWatcher
from benchmarks.network.block_times import BlockTimes
from benchmarks.network.effects import TimeOf, follow, latency_figures
from benchmarks.network.loads import NODES, SHARDS, Kind, Load
from benchmarks.network.report import Run
from benchmarks.network.sending import Sender
from benchmarks.network.transactions import SignedStream
from primitives.errors import UserError
from shardnet.client.api.network import get_network
from shardnet.client.rpc import Client
from shardnet.client.sender import poll

POLL_SECONDS = 0.1
Views = Mapping[tuple[int, int], float]
"""The number of nullified views, by chain and by the node that counted them."""


def measure(cluster: BenchmarkNetwork, load: Load, streams: Sequence[SignedStream]) -> Run:
    """Send a load and return its figures. Raise `UserError` or `OSError` if the network stops working."""
    _wait_finalized(cluster, [_quantity(cluster.url(0, shard), "eth_blockNumber") for shard in range(SHARDS)])
    if not streams:
        # Start midway between two idle blocks, so that no block lies at an edge of the measured time.
        time.sleep(cluster.options.idle_block_time_ms / 2000)
        with _metered(cluster) as figures:
            time.sleep(load.idle_seconds)
        return Run(figures)
    sender = Sender(streams, cluster.url, load.pending_max)
    with ExitStack() as stack:
        is_timed = any(stream.is_timed for stream in load.streams)
        clocks = [_subscribe(cluster, stack, is_finalized=each) for each in (False, True)] if is_timed else []
        with _metered(cluster) as figures:
            shards = _send(cluster, streams, sender)
            _wait_finalized(cluster, [seen.last_number for seen in _with_deliveries(shards)])
        succeeded, latencies = _check(streams, shards, sender.sent_at, clocks)
    count = sum(len(stream.due_seconds) for stream in load.streams)
    if succeeded:
        ended = max(block.at for seen in shards for block in seen.blocks if block.ours or block.others)
        figures["cpu_us_per_transaction"] = 1e6 * figures["cpu_cores"] * figures["seconds"] / succeeded
        figures["per_second"] = succeeded / (ended - min(sender.sent_at.values()))
    figures |= {"transactions": count, "failed_transactions": count - succeeded}
    if succeeded == count:
        return Run(figures | latencies)
    mined = sum(len(block.ours) for seen in shards for block in seen.blocks)
    refusal = next((f"; first rejection: {sent.refusal}" for sent in sender.results if sent.refusal), "")
    return Run(
        figures | latencies, f"of {count} transactions, {sender.accepted} were accepted, {mined} mined, {succeeded} successful{refusal}"
    )


@contextmanager
def _metered(cluster: BenchmarkNetwork) -> Iterator[dict[str, float]]:
    """Yield a dictionary that holds the duration, CPU use and lost views of the `with` block once that has ended."""
    figures: dict[str, float] = {}
    target = target_of(cluster)
    views = _nullified_views(cluster)
    cpu_before = target.cpu_seconds() or 0.0
    client_before = time.process_time()
    started = time.monotonic()
    yield figures
    client_seconds = time.process_time() - client_before
    cpu_seconds = (target.cpu_seconds() or 0.0) - cpu_before
    seconds = time.monotonic() - started
    figures |= {"seconds": seconds, "cpu_cores": cpu_seconds / seconds, "client_cpu_cores": client_seconds / seconds}
    figures |= lost_views(views, _nullified_views(cluster))


def _nullified_views(cluster: BenchmarkNetwork) -> Views:
    return {
        (int(sample.labels["chain"]), node): sample.value
        for node in range(NODES)
        for sample in cluster.samples(node, "shardnet_views_total")
        if sample.labels["outcome"] == "nullified"
    }


def lost_views(before: Views, after: Views) -> dict[str, float]:
    """Return the views lost on all chains, and on the shards alone. A lagging node skips views, so a chain's highest count is used."""
    lost = [max(after.get((chain, node), 0) - before.get((chain, node), 0) for node in range(NODES)) for chain in range(SHARDS + 1)]
    return {"lost_views": sum(lost), "lost_shard_views": sum(lost[:SHARDS])}


def _subscribe(cluster: BenchmarkNetwork, stack: ExitStack, *, is_finalized: bool) -> TimeOf:
    times = [stack.enter_context(closing(BlockTimes(cluster.url(0, shard), shard, is_finalized=is_finalized))) for shard in range(SHARDS)]
    return lambda block: times[block[0]].time_of(block[1])


def _send(cluster: BenchmarkNetwork, streams: Sequence[SignedStream], sender: Sender) -> list[ShardObservations]:
    """Send the streams, and return node 0's blocks once all is mined and delivered, or progress has stalled."""
    # The watchers count mined transactions per lane. Here each stream is one lane.
    places = index_places([each.hashes for each in streams])
    mined = [0] * SHARDS
    deliveries_due = [0] * SHARDS
    last_due = time.monotonic() + max(due for each in streams for due in each.stream.due_seconds)
    watchers: list[ShardWatcher] = []
    is_followed = any(each.stream.kind is Kind.CALLBACK or each.stream.is_timed for each in streams)
    counted: dict[tuple[str, int], int] = {}

    def count_mined(shard: int, stream: int, count: int) -> None:
        deliveries_due[shard] += count * streams[stream].stream.kind.value
        mined[shard] += count
        sender.release(shard, count)

    def check() -> tuple[bool, int]:
        is_mined = sender.is_done() and sum(mined) >= sender.accepted  # Read this before the deliveries.
        delivered = sum(len(block.others) for watcher in watchers for block in watcher.seen.blocks)
        if is_mined and is_followed and delivered >= sum(deliveries_due):
            delivered = sum(count_from_shards(watcher.seen, counted) for watcher in watchers)
        scheduled = int(min(time.monotonic(), last_due))  # A pause in the schedule is no stall.
        return is_mined and delivered >= sum(deliveries_due), scheduled + sender.accepted + sum(mined) + delivered

    with ExitStack() as stack:
        for shard in range(SHARDS):
            watchers.append(ShardWatcher(cluster.url(0, shard), places, partial(count_mined, shard), False, POLL_SECONDS))
            stack.callback(watchers[-1].stop)
        stack.callback(sender.stop)
        sender.start()
        wait_for_progress(watchers, check)
    return [watcher.seen for watcher in watchers]


def count_from_shards(seen: ShardObservations, counted: dict[tuple[str, int], int]) -> int:
    """Return a shard's deliveries without those that the beacon chain sends after an epoch. `counted` caches each block's number."""
    blocks = [block for block in seen.blocks if block.others]
    with closing(Client(seen.url, CALL_TIMEOUT_SECONDS)) as client:
        for block in blocks:
            if (seen.url, block.number) not in counted:
                transactions = client.call("eth_getBlockByNumber", hex(block.number), True)["transactions"]
                counted[seen.url, block.number] = sum(each.get("sourceShard") not in (None, hex(SHARDS)) for each in transactions)
    return sum(counted[seen.url, block.number] for block in blocks)


def _with_deliveries(shards: Sequence[ShardObservations]) -> list[ShardObservations]:
    """Return the observations with the deliveries counted among the load's own transactions."""
    return [replace(seen, blocks=[replace(block, ours=block.ours + block.others, others=()) for block in seen.blocks]) for seen in shards]


def _check(
    streams: Sequence[SignedStream], shards: Sequence[ShardObservations], sent_at: Mapping[str, float], clocks: Sequence[TimeOf]
) -> tuple[int, dict[str, float]]:
    """Return the number of successful transactions, and the latencies. Transfers that are not timed need only their receiver's balance."""
    succeeded = 0
    latencies: dict[str, float] = {}
    receipts = None
    for each in streams:
        kind = each.stream.kind
        if kind is Kind.CALLBACK or each.stream.is_timed:
            receipts = receipts or read_receipts(_with_deliveries(shards))
            paths = follow(each.hashes, kind, shards, receipts)
            succeeded += len(paths)
            latencies |= latency_figures(kind, paths, sent_at, *clocks) if each.stream.is_timed else {}
        else:
            succeeded += sum(_quantity(seen.url, "eth_getBalance", "0x" + each.receiver.hex(), "latest") for seen in shards)
    return succeeded, latencies


def _quantity(url: str, method: str, *arguments: object) -> int:
    with closing(Client(url, CALL_TIMEOUT_SECONDS)) as client:
        return int(client.call(method, *arguments), 16)


def _wait_finalized(cluster: BenchmarkNetwork, numbers: Sequence[int]) -> None:
    """Wait until every node has finalized the given block of each shard."""

    def has_finalized(client: Client) -> bool | None:
        entries = get_network(client).shards
        return all(entry.finalized.number >= number for entry, number in zip(entries, numbers, strict=True)) or None

    for node in range(NODES):
        late = partial(UserError, f"node {node} lags by over {STALL_TIMEOUT_SECONDS:g} s: run the benchmark again on a quiet machine")
        with closing(Client(cluster.url(node, 0), CALL_TIMEOUT_SECONDS)) as client:
            poll(partial(has_finalized, client), time.monotonic() + STALL_TIMEOUT_SECONDS, late, POLL_SECONDS)

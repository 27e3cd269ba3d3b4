"""Compares `simulate --traffic` with four real nodes. Both get the same signed transactions, of which half cross, in full blocks."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from statistics import fmean

import pytest

from benchmarks.cluster import temporary_cluster, wait_until
from benchmarks.statistics import percentile
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options
from shardnet.simulator.traffic.accounts import Accounts, row_of
from shardnet.simulator.traffic.generated import generate_traffic
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.replay import replay
from shardnet.simulator.traffic.summary import summarize
from shardnet.simulator.traffic.wallets import BATCH_TRANSACTIONS_MAX
from tests.waiting import HANG_TIMEOUT_SECONDS

TRANSFERS = 4000
BLOCK_TIME_SECONDS = 2
"""The model ignores processor time. With blocks of one second, four nodes on two slow cores fall behind while they admit the transfers."""


def watch(url, first_block, wanted):
    """Return the time at which each of the `wanted` rows appears in a shard's blocks, and the gas of those blocks."""
    times = {}
    gas = 0
    number = first_block
    with closing(Client(url, HANG_TIMEOUT_SECONDS)) as client:
        while not wanted <= times.keys():
            assert number < first_block + 100, "some transfers never arrived"
            seen_at = wait_until(lambda number=number: int(client.call("eth_blockNumber"), 16) >= number, HANG_TIMEOUT_SECONDS)
            block = client.call("eth_getBlockByNumber", hex(number), True)
            times |= {row_of(int(each["value"], 16)): seen_at for each in block["transactions"]}
            gas += int(block["gasUsed"], 16)
            number += 1
    return times, gas


def send(cluster, shard, raws):
    for number, start in enumerate(range(0, len(raws), BATCH_TRANSACTIONS_MAX)):
        with closing(Client(cluster.url(number % cluster.nodes, shard), HANG_TIMEOUT_SECONDS)) as client:
            client.batch([("eth_sendRawTransaction", (raw,)) for raw in raws[start : start + BATCH_TRANSACTIONS_MAX]])


def head_of(cluster, shard):
    with closing(Client(cluster.url(0, shard), HANG_TIMEOUT_SECONDS)) as client:
        return int(client.call("eth_blockNumber"), 16)


def on_real_nodes(plan, alloc):
    """Return each transfer's waiting time, and the gas of all blocks."""
    accounts = Accounts(plan)
    alloc.write_text(json.dumps({"0x" + each.address.hex(): {"balance": hex(each.balance)} for each in accounts.at_genesis()}))
    ways = [(plan.home(sender), plan.home(receiver)) for sender, receiver in plan.traffic.transfers]
    shards = range(plan.shards)
    raws = [["0x" + accounts.sign(row).hex() for row, way in enumerate(ways) if way[0] == shard] for shard in shards]
    wanted = [{row for row, way in enumerate(ways) if shard in way} for shard in shards]
    with temporary_cluster(Options()) as cluster, ThreadPoolExecutor(2 * plan.shards) as threads:
        ports = [f"--{kind}-port={getattr(cluster.options, kind + '_port')}" for kind in ("rpc", "p2p", "metrics")]
        blocks = [f"--gas-limit={plan.gas_limit}", f"--block-time={BLOCK_TIME_SECONDS}"]
        cluster.run("up", "--detach", f"--alloc={alloc}", *blocks, *ports)
        before = head_of(cluster, 0)
        started_at = wait_until(lambda: head_of(cluster, 0) > before, HANG_TIMEOUT_SECONDS)  # A replay also starts just after a block.
        watchers = [threads.submit(watch, cluster.url(0, shard), head_of(cluster, shard) + 1, wanted[shard]) for shard in shards]
        list(threads.map(lambda shard: send(cluster, shard, raws[shard]), shards))
        times, gas = zip(*[watcher.result() for watcher in watchers], strict=True)
    return [times[destination][row] - started_at for row, (_, destination) in enumerate(ways)], sum(gas)


@pytest.mark.real_time
@pytest.mark.e2e
@pytest.mark.parametrize("seed", range(1, 6))
def test_replay_predicts_the_rate_and_waiting_time_of_real_nodes(seed, tmp_path):
    traffic = generate_traffic(seed, TRANSFERS, 2, 50)
    plan = Plan(seed, traffic, block_time_ms=BLOCK_TIME_SECONDS * 1000, gas_limit=4_200_000, fee_cap_wei=10**12)
    model = summarize(plan, replay(plan))
    waits, gas = on_real_nodes(plan, tmp_path / "alloc.json")
    simulated = {"per second": model.per_second, "mean wait": model.wait_mean_seconds, "95% wait": model.wait_p95_seconds}
    real = {"per second": TRANSFERS / max(waits), "mean wait": fmean(waits), "95% wait": percentile(waits, 0.95)}
    for name, value in simulated.items():
        print(f"\n{name}: simulated {value:.1f}, real {real[name]:.1f}, ratio {value / real[name]:.2f}", end="")
    assert model.gas_used == pytest.approx(gas, rel=0.001)
    assert simulated == pytest.approx(real, rel=0.25)

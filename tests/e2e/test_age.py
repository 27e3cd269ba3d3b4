"""`shardnet bench age` on a network of a twelfth of the default age."""

import pytest

from benchmarks.age.history import OLD, write_history
from benchmarks.age.run import Plan, compare
from benchmarks.age.traffic import MAILBOX, RARE_ROUNDS, ROUND_BLOCKS, account, address_of
from benchmarks.cluster import BenchmarkNetwork
from benchmarks.soak.network import copy_folder
from shard.contracts import MOVER, MOVER_CONTRACT, OUTBOX
from shardnet.client.abis.adapters import JOB_FAILED
from shardnet.client.rpc import Client, ShardClient
from shardnet.cluster.layout import Options
from tests.e2e.explorer.browser import chromium
from tests.waiting import HANG_TIMEOUT_SECONDS

BLOCKS = 10_000

pytestmark = [pytest.mark.real_time, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("aged")
    write_history(folder, BLOCKS, print)
    return folder


def test_written_network_resumes_with_its_messages_moves_delegations_and_failed_jobs(folder, tmp_path):
    cluster = BenchmarkNetwork.make(tmp_path, Options(nodes=1))
    copy_folder(folder / OLD, cluster.folder)
    rare = BLOCKS // ROUND_BLOCKS // RARE_ROUNDS
    client = Client(cluster.url(0, 0), HANG_TIMEOUT_SECONDS)
    source, target = (ShardClient(client, shard) for shard in (0, 1))

    def count(rpc, address, *topics):
        return len(rpc.call("eth_getLogs", {"address": "0x" + address.hex(), "topics": topics, "fromBlock": "0x0"}))

    try:
        cluster.up()
        cluster.run("audit")
        cluster.run("send", "--from", "3", "--to", "4", "--value", "1", "--to-shard", "1", "--wait", "finalized")
        assert count(source, OUTBOX) >= 2 * BLOCKS // ROUND_BLOCKS
        assert count(target, MOVER, "0x" + MOVER_CONTRACT.topic("Opened").hex()) >= rare
        assert count(target, address_of(MAILBOX.creation_code), JOB_FAILED) >= rare
        assert len(source.call("beacon_getDelegations", "0x" + account(0).hex())[0]["tickets"]) >= rare
    finally:
        client.close()
        cluster.down()


def test_only_operations_on_the_whole_history_cost_more_at_ten_times_the_age(folder):
    comparisons = {each.name: each for each in compare(folder, Plan(browser=chromium()), print)}
    assert {"restart", "explorer /", "shardnet backup"} <= comparisons.keys()
    # The peer serves the whole state, and that grows until the ring buffers of EIP-4788 and EIP-2935 are full, at block 8,191.
    assert comparisons.pop("joining from a checkpoint").problem in ("", "grows: node_seconds")
    assert [(each.problem, each) for each in comparisons.values() if each.problem] == []
    # The meter does see growth: this command makes calls for each failed job.
    assert comparisons["shardnet jobs"].old.calls > comparisons["shardnet jobs"].young.calls

"""Adapters on real nodes. LayerZero's published OFT runs on four, while one of them is killed."""

from functools import partial

import pytest

from shardnet.testing import connect
from tests.e2e.harness import lines_of, make_options, running
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.support import count, oft_round_trip, send
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.e2e


@pytest.mark.parametrize("strict", [False, True], ids=["basic", "strict"])
def test_an_oft_goes_there_and_back_while_a_node_is_killed(tmp_path, strict):
    project = built_project()
    kind = "--strict" if strict else "--no-strict"
    with running(tmp_path / "network", make_options(shards=3)) as cluster:
        deployed = cluster.command("adapter", "layerzero", kind, "--json", "--timeout", str(HANG_TIMEOUT_SECONDS))
        assert deployed.returncode == 0, deployed.stderr
        with connect(cluster.options.url(0, 0), project) as network:
            network.adapter = partial(network.adapter, strict=strict)
            endpoint = network.adapter("layerzero")
            expected = {"step": "done", "standard": "layerzero", "address": endpoint.address, "ids": [1, 2, 3]}
            if strict:
                expected |= {"strict": True, "contracts": {role: each.address for role, each in endpoint.contracts.items()}}
            assert lines_of(deployed)[-1] == expected
            oft_round_trip(network, after_first_send=lambda: cluster.kill(3))

            recorder = network.deploy("Recorder", shard=1)
            long = send(endpoint, 0, 1, recorder.address, b"\xff" * 10_000)
            large = send(endpoint, 0, 1, recorder.address, b"large", gas=3_000_000)
            assert [job.reason for job in network.wait_for_messages(long, HANG_TIMEOUT_SECONDS)] == [None]
            assert [job.reason for job in network.wait_for_messages(large, HANG_TIMEOUT_SECONDS)] == ["it waits to be run"]
            retried = cluster.command("jobs", "--retry", "--timeout", str(HANG_TIMEOUT_SECONDS))
            assert retried.returncode == 0, retried.stdout + retried.stderr
            assert count(recorder, b"large") == 1
        cluster.start(3)
        cluster.wait_ready(3)
        cluster.wait_in_step()
        cluster.audit()


@pytest.mark.release
def test_a_network_gives_jobs_the_relayers_gas(tmp_path):
    project = built_project()
    with running(tmp_path / "network", make_options(nodes=1, shards=2)) as cluster, connect(cluster.options.url(0, 0), project) as network:
        mailbox = network.adapter("hyperlane", relayer_gas=True)
        recorder = network.deploy("Recorder", shard=1)
        messages = [(b"underpaid", 1_000), (b"\xff" * 1_200, 120_000), (b"fits", 270_000), (b"large", 400_000)]
        sent = [send(mailbox, 0, 1, recorder.address, payload, gas) for payload, gas in messages]
        reasons = [job.reason for each in sent for job in network.wait_for_messages(each, HANG_TIMEOUT_SECONDS)]
        assert reasons == [None, None, None, "it waits to be run"]
        assert cluster.command("jobs", "--retry", "--timeout", str(HANG_TIMEOUT_SECONDS)).returncode == 0
        assert count(recorder, b"large") == 1

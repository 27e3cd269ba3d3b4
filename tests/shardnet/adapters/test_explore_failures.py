"""`explore` makes jobs run out of gas, and never fails an adapter's own messages."""

import pytest

from shardnet.testing import OrderFailed, Step
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, Mode, count, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]
ONE_FAILURE = {"search": "delays", "failures_max": 1}


def sender_of(network, standard, recorder, payload=b"x", **options):
    adapter = network.adapter(standard)
    return {"alice": [Step("sends", lambda: send(adapter, 0, 1, recorder.address, payload, **options), shard=0)]}


@ON_BOTH_KINDS
@pytest.mark.parametrize("standard", STANDARDS)
def test_a_forced_job_fails_like_one_that_uses_all_its_gas(network, standard):
    recorder = network.deploy("Recorder", shard=1)
    users = sender_of(network, standard, recorder)
    code = network.shards[1].rpc("eth_getCode", recorder.address, "latest")
    start = network.snapshot()
    recorder.write.setMode(Mode.BURN_GAS, b"")
    users["alice"][0].run()
    real = [(job.id, job.state, job.reason) for job in network.jobs()]
    network.revert(start)

    exploration = network.explore(users, lambda: count(recorder, b"x") == 1, **ONE_FAILURE)
    assert exploration.summary == "Ran 2 orders (all that are distinct), and none failed. 1 had a forced failure."
    with pytest.raises(OrderFailed) as found:
        network.explore(users, lambda: count(recorder, b"x") == 1, retries=False, keep=True, **ONE_FAILURE)
    assert found.value.lines[1:] == ("shard 1 runs the job from line 1, which runs out of gas (forced failure)",)
    assert [(job.id, job.state, job.reason) for job in network.jobs()] == real
    assert network.shards[1].rpc("eth_getCode", recorder.address, "latest") == code


@ON_BOTH_KINDS
def test_a_compose_job_fails_separately_and_a_recovery_can_retry_it(network):
    recorder = network.deploy("Recorder", shard=1)
    users = sender_of(network, "layerzero", recorder, b"composex", composes=[(0, 300_000, 0)])
    retries = Step("retries", lambda: [network.run_job(job) for job in network.jobs()])
    exploration = network.explore(users, lambda: count(recorder, b"x") == 1, retries=False, recover=[retries], **ONE_FAILURE)
    assert exploration.summary == "Ran 3 orders (all that are distinct), and none failed. 2 had a forced failure."


@pytest.mark.release
@pytest.mark.parametrize("network", ["strict"], indirect=True)
def test_a_strict_adapter_still_reads_the_application_of_a_forced_job(network):
    guarded = network.deploy("GuardedRecorder", shard=1)
    users = sender_of(network, "hyperlane", guarded)
    for mode, ending in {Mode.ACCEPT: "which runs out of gas (forced failure)", Mode.REVERT: "which fails: Refused()"}.items():
        guarded.write.setMode(mode, b"")
        with pytest.raises(OrderFailed) as found:
            network.explore(users, lambda: False, retries=False, replay="alice,alice>1.1>out-of-gas")
        assert found.value.lines[1].endswith(ending)
        assert "no code" not in str(found.value)
    ordered = network.deploy("OrderedRecorder", shard=1)
    users = sender_of(network, "layerzero", ordered, is_ordered=True)
    exploration = network.explore({"alice": users["alice"] * 2}, lambda: count(ordered, b"x") == 2, **ONE_FAILURE)
    assert exploration.is_complete


@pytest.mark.release
@pytest.mark.parametrize("network", ["strict"], indirect=True)
def test_a_native_drop_never_fails(network):
    recorder = network.deploy("Recorder", shard=1)
    users = sender_of(network, "layerzero", recorder, drops=[(recorder.address, 5)])
    assert network.explore(users, lambda: not network.jobs(), **ONE_FAILURE).orders == 2

"""The rules that all adapters share: limits, failures, retries, lost deliveries and authentication."""

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.adapters.directory import adapter_interface
from shardnet.client.rpc import Client
from shardnet.testing import Reverted
from tests.shardnet.adapters.support import NOBODY, ON_BOTH_KINDS, STANDARDS, Mode, count, deliver_all, send, skip_next_delivery

pytestmark = [pytest.mark.long, pytest.mark.e2e, ON_BOTH_KINDS]


@pytest.fixture(params=STANDARDS)
def adapter(network, request):
    return network.adapter(request.param)


@pytest.fixture
def recorder(network):
    return network.deploy("Recorder", shard=1)


def allow_long_payloads(network, adapter):
    """Raise LayerZero's own limit of 10,000 bytes for account 0, so that the adapter's limit applies."""
    if adapter.strict and adapter.standard == "layerzero":
        config = (adapter.ids[1], 1, encode(["uint32", "address"], [20_000, NOBODY]))
        adapter.on[0].write.setConfig(network.accounts[0], adapter.contracts["send_library"], [config])


def is_delivery(network, message):
    """Return whether a job ran within a delivery, as it would on a network that has no runner."""
    return (
        network.shards[0].rpc("shard_getCrossShardTransaction", message.receipt["transactionHash"])["receipts"][0]["id"]
        == message.receipt["transactionHash"]
    )


@pytest.mark.parametrize("size", [0, 600, 1_900, 2_048, 10_000, 16_384])
def test_a_payload_up_to_the_limit_runs_within_a_delivery(network, adapter, recorder, size):
    allow_long_payloads(network, adapter)
    payload = b"\xff" * size
    (job,) = network.wait_for_messages(send(adapter, 0, 1, recorder.address, payload, gas=450_000, value=3))
    assert (job.kind, job.success, job.to) == ("job", True, recorder.address)
    assert is_delivery(network, job)
    assert count(recorder, payload) == 1


def test_a_job_in_several_parts_reports_its_progress_once_and_has_a_call_tree(network, adapter, recorder):
    seen = []
    sent = send(adapter, 0, 1, recorder.address, b"\xff" * 10_000, gas=450_000, value=3)
    (job,) = network.wait_for_messages(sent, on_progress=seen.append)
    assert [(each.kind, each.id, each.message) for each in seen] == [("job", job.id, None), ("job", job.id, job)]
    assert network.trace(job) == network.trace(sent)
    assert len(network.trace(sent, full=True).text) > len(network.trace(sent).text)


@pytest.mark.parametrize("size", [pytest.param(0, marks=pytest.mark.release), pytest.param(1_000, marks=pytest.mark.release), 2_000])
def test_a_job_of_up_to_750_000_gas_needs_no_runner(network, adapter, recorder, size):
    """The sender decides whether a second delivery must bring gas. Only a path's first message pays for new storage everywhere."""
    for gas in range(50_000, 750_001, 100_000) if adapter.standard != "erc7786" else [0]:
        snapshot = network.snapshot()
        (job,) = network.wait_for_messages(send(adapter, 0, 1, recorder.address, b"\xff" * size, gas, value=3))
        assert (job.success, is_delivery(network, job)) == (True, True), gas
        network.revert(snapshot)


def test_a_send_beyond_a_limit_reverts_with_a_named_error(network, adapter, recorder):
    allow_long_payloads(network, adapter)
    with pytest.raises(Reverted, match=r"PayloadTooLong\(16385, 16384\)"):
        send(adapter, 0, 1, recorder.address, bytes(16_385))
    published = {"layerzero": "LZ_DefaultSendLibUnavailable", "hyperlane": "IGP doesn't support domain"} if adapter.strict else {}
    for unknown in (adapter.ids[0], adapter.ids[2] + 1, 2**32 - 1, 0):
        adapter.ids[1] = unknown
        with pytest.raises(Reverted, match=published.get(adapter.standard, "UnknownDestination|InvalidRecipient")):
            send(adapter, 0, 1, recorder.address, b"")


def test_an_empty_pool_refuses_a_send_and_never_spends_the_coins_of_jobs(network, recorder):
    gateway = network.adapter("erc7786")
    recorder.write.setMode(Mode.REVERT, b"")
    network.shards[1].rpc("anvil_setBalance", gateway.address, "0x0")
    send(gateway, 0, 1, recorder.address, b"paid", value=COIN)
    for standard in STANDARDS:
        adapter = network.adapter(standard)
        if standard != "erc7786":
            network.shards[1].rpc("anvil_setBalance", adapter.address, "0x0")
        with pytest.raises(Reverted, match="PoolEmpty"):
            send(adapter, 1, 0, recorder.address, b"", gas=1, value=COIN)
    recorder.write.setMode(Mode.ACCEPT, b"")
    assert network.run_job(*network.jobs()).success
    assert network.shards[1].balance(recorder) == COIN


@pytest.mark.parametrize(("mode", "reason"), [(Mode.REVERT, "Refused()"), (Mode.BURN_GAS, "JobOutOfGas(")])
def test_a_failed_job_stays_until_anybody_retries_it(network, adapter, recorder, mode, reason):
    recorder.write.setMode(mode, b"")
    sent = send(adapter, 0, 1, recorder.address, b"once")
    (failed,) = network.wait_for_messages(sent)
    (job,) = network.jobs()
    assert not failed.success
    assert failed.reason.startswith(reason)
    assert (job.id, job.state, job.reason, job.app, job.failures) == (failed.id, "failed", failed.reason, recorder.address, 1)

    recorder.write.setMode(Mode.ACCEPT, b"")
    assert count(recorder, b"once") == 0, "dev retried a failed job"
    with pytest.raises(Reverted, match="JobGasTooLow"):
        network.run_job(job, gas=job.gas - 1)
    assert network.run_job(job, sender=network.accounts[7]).success
    assert [each.success for each in network.wait_for_messages(sent)] == [True]
    with pytest.raises(Reverted, match="JobNotPending"):
        network.run_job(job)
    assert (count(recorder, b"once"), network.jobs()) == (1, [])


def test_a_job_for_an_address_without_code_fails(network, adapter):
    (job,) = network.wait_for_messages(send(adapter, 0, 1, network.accounts[3], b""))
    assert job.error == ("NoCode", (network.accounts[3],))


def test_a_job_cannot_make_the_adapter_call_itself_or_outbox(network, adapter):
    for to in (adapter.address, "0x" + OUTBOX.hex()):
        assert [job.success for job in network.wait_for_messages(send(adapter, 0, 1, to, b""))] == [False]


def test_an_application_gets_exactly_the_requested_gas_or_does_not_run(network, recorder):
    mailbox = network.adapter("hyperlane")
    network.hold_jobs()
    send(mailbox, 0, 1, recorder.address, b"", gas=300_000)
    (job,) = network.jobs()
    with pytest.raises(Reverted, match="GasShort"):
        mailbox.on[1].write.execute(job.id, job.gas, gas=400_000)
    (received,) = [event for event in network.run_job(job).events if event.name == "Received"]
    assert 295_000 < received.args["gas"] < 300_000


def test_a_job_cannot_run_itself_again(network, adapter, recorder):
    network.hold_jobs()
    send(adapter, 0, 1, recorder.address, b"")
    (job,) = network.jobs()
    recorder.write.setMode(Mode.CALL_BACK, adapter_interface().encode_call("execute", bytes.fromhex(job.id[2:]), job.gas))
    assert network.run_job(job).reason == "JobRunning()"


def test_held_jobs_run_by_hand_in_any_order(network, adapter, recorder):
    network.hold_jobs()
    sent = [send(adapter, 0, 1, recorder.address, payload) for payload in (b"a", b"b", b"c")]
    with pytest.raises(UserError, match="is held: call run_job or release_jobs"):
        network.wait_for_messages(sent[0])
    assert [job.state for job in network.jobs()] == ["waiting"] * 3
    assert network.run_job(network.jobs()[2]).success
    assert [count(recorder, payload) for payload in (b"a", b"b", b"c")] == [0, 0, 1]
    network.release_jobs()
    assert [count(recorder, payload) for payload in (b"a", b"b", b"c")] == [1, 1, 1]


def test_delivering_a_message_by_hand_reports_its_failed_job(network, adapter, recorder):
    recorder.write.setMode(Mode.REVERT, b"")
    network.hold_messages()
    send(adapter, 0, 1, recorder.address, b"")
    assert network.deliver_message(0, 1).reason == "Refused()"


def test_a_skipped_delivery_is_listed_and_can_be_sent_again(network, adapter, recorder):
    network.hold_messages()
    sent = send(adapter, 0, 1, recorder.address, bytes(3_000))
    assert network.jobs() == [], "a message in flight is not lost"
    assert not skip_next_delivery(network, 0, 1).success
    network.release_messages()
    (lost,) = network.wait_for_messages(sent)
    (job,) = network.jobs()
    assert (lost.kind, lost.success, lost.id) == ("job", False, job.id)
    assert lost.reason == f"its message is undelivered: {job.reason}"
    assert job.state == "undelivered"
    assert network.run_job(job).success
    assert [each.success for each in network.wait_for_messages(sent)] == [True]
    assert (count(recorder, bytes(3_000)), network.jobs()) == (1, [])


def test_nobody_can_forge_or_alter_a_message(network, adapter, recorder):
    network.hold_messages()
    send(adapter, 0, 1, recorder.address, b"genuine")
    data = network.held_messages()[0].data
    skip_next_delivery(network, 0, 1)
    with pytest.raises(Reverted, match="NotTwin"):
        network.shards[1].send(adapter, data)
    forged = OUTBOX_CONTRACT.encode_call("send", 1, adapter.address, 0, 1_000_000, adapter.address, data)
    network.shards[0].send("0x" + OUTBOX.hex(), forged, value=COIN)
    assert network.deliver_message(0, 1).error.name == "NotTwin"
    for shard, altered in ((1, data.replace(b"genuine", b"altered")), (2, data), (1, data[:40])):
        with pytest.raises(Reverted, match="UnknownPart"):
            adapter.on[0].write.resend(shard, altered)
    with pytest.raises(Reverted, match="NotSelf"):
        adapter.on[1].write.runJob(data[4:36], 1, adapter.address)
    deliver_all(network)
    assert count(recorder, b"genuine") == 0


def test_an_application_cannot_forge_a_message_during_a_genuine_delivery(network, adapter, recorder):
    recorder.write.setMode(Mode.CALL_BACK, adapter_interface().encode_call("arrive", bytes(32), 99, 0, 1, b"forged"))
    (job,) = network.wait_for_messages(send(adapter, 0, 1, recorder.address, b""))
    assert job.error == ("NotTwin", (recorder.address,))


def test_a_corrupted_shard_cannot_speak_for_another_one(network, adapter, recorder):
    network.hold_messages()
    send(adapter, 0, 1, recorder.address, b"genuine")
    data = network.held_messages()[0].data
    corrupted = network.shards[2]
    corrupted.rpc("anvil_setCode", adapter.address, "0x")
    forged = OUTBOX_CONTRACT.encode_call("send", 1, adapter.address, 0, 1_000_000, adapter.address, data)
    corrupted.rpc(
        "eth_sendUnsignedTransaction", {"from": adapter.address, "to": "0x" + OUTBOX.hex(), "data": "0x" + forged.hex(), "value": hex(COIN)}
    )
    assert network.deliver_message(2, 1).error.name == "BadMessage"
    assert network.deliver_message(0, 1).success
    assert count(recorder, b"genuine") == 1


def test_listing_jobs_makes_no_call_for_each_pair_of_shards(network, monkeypatch):
    sent = []
    batch = Client.batch_unguarded
    monkeypatch.setattr(Client, "batch_unguarded", lambda self, calls, path: sent.extend(calls) or batch(self, calls, path))
    assert network.jobs() == []
    selector = adapter_interface().methods["sentParts"][0].hex()
    reads = [arguments[0]["data"].count(selector) for method, arguments in sent if method == "eth_call"]
    assert set(reads) == {0, len(network.shards)}

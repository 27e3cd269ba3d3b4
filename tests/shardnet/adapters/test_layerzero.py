"""The endpoint's options, nonces, compose calls and configuration."""

import json

import pytest

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts.artefacts import abi_type, signature_hash
from shardnet.client.adapters.directory import READ_GAS, adapter_interface
from shardnet.client.adapters.pending import retry_calls
from shardnet.testing import Reverted
from shardnet.testing.messages import sent_in
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.adapters.support import NOBODY, Mode, count, lz_options, padded, send, send_oft, skip_next_delivery, wired_oapp

pytestmark = [pytest.mark.long, pytest.mark.e2e]

STRANGER = "0x" + "77" * 20
NOT_MODELLED = {
    *("skip", "nilify", "burn", "verify", "verifiable", "isSendingMessage", "getSendContext"),
    *("setLzToken", "registerLibrary", "setDefaultSendLibrary", "setDefaultReceiveLibrary", "setDefaultReceiveLibraryTimeout"),
}


@pytest.fixture
def endpoint(network):
    return network.adapter("layerzero")


@pytest.fixture
def recorder(network):
    return network.deploy("Recorder", shard=1)


def origin_of(network, nonce):
    return (1, padded(network.accounts[0]), nonce)


def test_the_endpoint_has_layerzeros_interface(endpoint):
    def shapes(abi):
        return {
            (entry["name"], signature_hash(entry), tuple(map(abi_type, entry["outputs"])), entry["stateMutability"] == "payable")
            for entry in abi
            if entry["type"] == "function"
        }

    published = json.loads((PROJECT / "out" / "ILayerZeroEndpointV2.sol" / "ILayerZeroEndpointV2.json").read_text())["abi"]
    assert {name for name, *_ in shapes(published) - shapes(endpoint.abi)} == NOT_MODELLED
    events = {signature_hash(entry) for entry in published if entry["type"] == "event"}
    names = {entry["name"] for entry in published}
    assert {signature_hash(entry) for entry in endpoint.abi if entry["type"] == "event" and entry["name"] in names} <= events
    with pytest.raises(Reverted, match=r"NotModelled\(0x12345678\)"):
        endpoint.on[0].shard.call(endpoint, bytes.fromhex("12345678"))


def test_the_fee_is_the_options_coins_and_gas_and_the_excess_returns(network, endpoint, recorder):
    extra = lz_options(50_000, 4, composes=[(0, 20_000, 1)])[2:] + b"\2\0\2\0\1"
    options = lz_options(100_000, 3, composes=[(0, 80_000, 10)], drops=[(STRANGER, 100), (STRANGER, 200)]) + extra
    params = (2, padded(recorder.address), b"composed", options, False)
    fee = 250_000 * 10**9 + 318
    assert endpoint.on[0].read.quote(params, NOBODY) == (fee, 0)
    with pytest.raises(Reverted, match="FeeTooLow"):
        endpoint.on[0].write.send(params, STRANGER, value=fee - 1)
    messages = network.wait_for_messages(endpoint.on[0].write.send(params, STRANGER, value=fee + 9))
    assert [(each.kind, each.amount, each.success) for each in messages] == [
        ("transfer", 100, True),
        ("transfer", 200, True),
        ("job", 7, True),
        ("job", 11, True),
    ]
    assert [shard.balance(STRANGER) for shard in network.shards] == [9, 300, 0]
    assert network.shards[1].balance(recorder) == 18


def test_the_options_of_version_1_work(network, endpoint, recorder):
    gas = (200_000).to_bytes(32)
    for options in (b"\0\1" + gas, b"\0\2" + gas + (5).to_bytes(32) + bytes.fromhex(STRANGER[2:])):
        endpoint.on[0].write.send((2, padded(recorder.address), b"old", options, False), NOBODY, value=COIN)
    assert (count(recorder, b"old"), network.shards[1].balance(STRANGER)) == (2, 5)


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (b"", "ReceiveGasMissing"),
        (b"\0\3", "ReceiveGasMissing"),
        (b"\0", "InvalidOptions"),
        (b"\0\4", "InvalidOptions"),
        (lz_options()[:-1], "InvalidOptions"),
        (lz_options() + b"\1\0", "InvalidOptions"),
        (lz_options() + b"\1\0\0", "InvalidOptions"),
        (lz_options() + b"\3\0\1\1", "InvalidOptions"),
        (lz_options() + b"\1\0\2\1\0", "InvalidOptions"),
        (lz_options() + b"\1\0\1\5", "UnsupportedOption"),
        (lz_options(10_000_001), "GasTooHigh"),
        (lz_options(composes=[(0, 2**128 - 1, 0)]), "GasTooHigh"),
        (lz_options(drops=[(STRANGER, 1)] * 9), "TooManyOptions"),
    ],
    ids=lambda value: value if isinstance(value, str) else len(value),
)
def test_bad_options_revert_with_a_named_error(endpoint, options, error):
    with pytest.raises(Reverted, match=error):
        endpoint.on[0].read.quote((2, padded(STRANGER), b"", options, False), NOBODY)


def test_nonces_and_guids_follow_arrival_and_execution(network, endpoint, recorder):
    path = (recorder.address, 1, padded(network.accounts[0]))
    there = endpoint.on[1].read
    guid = endpoint.on[0].read.nextGuid(network.accounts[0], 2, padded(recorder.address))
    assert guid == keccak256((1).to_bytes(8) + (1).to_bytes(4) + padded(network.accounts[0]) + (2).to_bytes(4) + padded(recorder.address))
    network.hold_jobs()
    for payload in (b"a", b"b", b"c"):
        send(endpoint, 0, 1, recorder.address, payload)
    assert endpoint.on[0].read.outboundNonce(network.accounts[0], 2, padded(recorder.address)) == 3
    assert (there.inboundNonce(*path), there.lazyInboundNonce(*path)) == (3, 0)
    assert there.inboundPayloadHash(*path, 1) == keccak256(guid + b"a")
    network.run_job(network.jobs()[1])
    assert (there.inboundNonce(*path), there.lazyInboundNonce(*path), there.inboundPayloadHash(*path, 2)) == (3, 2, bytes(32))


def test_messages_wait_for_an_earlier_one_to_arrive(network, endpoint, recorder):
    network.hold_messages()
    sent = [send(endpoint, 0, 1, recorder.address, bytes([number])) for number in range(12)]
    skip_next_delivery(network, 0, 1)
    network.release_messages()
    assert [job.state for job in network.jobs()] == ["undelivered"] + ["blocked"] * 11
    assert [job.reason for job in network.wait_for_messages(sent[1])] == ["it waits for an earlier message of its sender"]
    assert endpoint.on[1].read.inboundNonce(recorder, 1, padded(network.accounts[0])) == 0
    network.run_job(network.jobs()[0])
    assert network.jobs() == []
    assert endpoint.on[1].read.inboundNonce(recorder, 1, padded(network.accounts[0])) == 12


def test_an_ordered_message_waits_until_all_earlier_ones_have_run_or_are_cleared(network, endpoint):
    mirror = wired_oapp(network, "RateMirror", False)
    mirror.on[1].write.pause(True)
    mirror.on[0].write.publish(2, 1, lz_options(), value=COIN)
    mirror.on[1].write.pause(False)
    mirror.on[0].write.publish(2, 2, lz_options(), value=COIN)
    mirror.on[0].write.publish(2, 3, lz_options(is_ordered=True), value=COIN)
    failed, blocked = network.jobs()
    assert (failed.state, blocked.state, mirror.on[1].read.rate()) == ("failed", "blocked", 2)
    arguments = (mirror, (1, padded(mirror.address), 1), failed.id, (1).to_bytes(32))
    with pytest.raises(Reverted, match="NotDelegate"):
        endpoint.on[1].write.clear(*arguments, sender=network.accounts[1])
    endpoint.on[1].write.clear(*arguments)
    assert (network.jobs(), mirror.on[1].read.rate()) == ([], 3)


def test_layerzeros_own_functions_retry_a_message_and_a_compose_call(network, endpoint, recorder):
    there = endpoint.on[1]
    network.hold_jobs()
    send(endpoint, 0, 1, recorder.address, b"composeit", gas=1, value=5)
    guid = network.jobs()[0].id
    with pytest.raises(Reverted, match="PayloadNotFound"):
        there.write.lzReceive(origin_of(network, 1), recorder, guid, b"another", b"")
    recorder.write.setMode(Mode.REVERT, b"")
    with pytest.raises(Reverted, match="Refused"):
        there.write.lzReceive(origin_of(network, 1), recorder, guid, b"composeit", b"")
    recorder.write.setMode(Mode.ACCEPT, b"")
    there.write.lzReceive(origin_of(network, 1), recorder, guid, b"composeit", b"")
    assert network.run_job(*network.jobs()).reason == "ComposeGasMissing(0)"
    assert there.read.composeQueue(recorder, recorder, guid, 0) == keccak256(b"it")
    there.write.lzCompose(recorder, recorder, guid, 0, b"it", b"", value=2)
    with pytest.raises(Reverted, match="ComposeNotFound"):
        there.write.lzCompose(recorder, recorder, guid, 0, b"it", b"")
    with pytest.raises(Reverted, match="PayloadNotFound"):
        there.write.lzReceive(origin_of(network, 1), recorder, guid, b"composeit", b"")
    assert (count(recorder, b"composeit"), count(recorder, b"it"), network.shards[1].balance(recorder)) == (1, 1, 7)


def test_a_compose_call_can_cause_another(network, endpoint, recorder):
    sent = send(endpoint, 0, 1, recorder.address, b"composecomposeend", composes=[(0, 120_000, 1), (1, 80_000, 2)])
    assert [(job.amount, job.success) for job in network.wait_for_messages(sent)] == [(0, True), (1, True), (2, True)]
    assert count(recorder, b"end") == 1


def test_an_oft_composes_10_000_bytes_within_an_ordinary_gas_option(network, endpoint, recorder):
    token = wired_oapp(network, "OmniToken")
    sent = send_oft(token.on[0], 2, recorder.address, COIN, lz_options(250_000, composes=[(0, 100_000, 0)]), b"\xff" * 10_000)
    assert [(job.to, job.reason) for job in network.wait_for_messages(sent)] == [(token.address, None), (recorder.address, None)]


def test_a_missing_peer_is_named(network, endpoint):
    token = network.deploy_everywhere("OmniToken", [endpoint, network.accounts[0]])
    token.on[0].write.setPeer(2, padded(token.address))
    (job,) = network.wait_for_messages(send_oft(token.on[0], 2, STRANGER, COIN))
    assert job.error == ("PathNotAllowed", (1, padded(token.address)))
    token.on[1].write.setPeer(1, padded(token.address))
    assert network.run_job(*network.jobs()).success


def test_configuration_is_returned_and_ignored(network, endpoint):
    token = wired_oapp(network, "OmniToken")
    here = endpoint.on[0]
    assert (here.read.delegates(token), here.read.getReceiveLibrary(token, 2)) == (network.accounts[0], (endpoint.address, True))
    assert [here.read.isSupportedEid(eid) for eid in range(5)] == [False, False, True, True, False]
    with pytest.raises(Reverted, match="NotDelegate"):
        here.write.setSendLibrary(token, 2, STRANGER, sender=network.accounts[1])
    here.write.setSendLibrary(token, 2, STRANGER)
    here.write.setReceiveLibrary(token, 2, STRANGER, 0)
    here.write.setConfig(token, STRANGER, [(2, 1, b"executor"), (2, 2, b"verifiers")])
    assert (here.read.getSendLibrary(token, 2), here.read.getReceiveLibrary(token, 2)) == (STRANGER, (STRANGER, False))
    assert here.read.getConfig(token, STRANGER, 2, 2) == b"verifiers"
    assert [job.success for job in network.wait_for_messages(send_oft(token.on[0], 2, STRANGER, COIN))] == [True]


def test_hundreds_of_jobs_behind_a_lost_message_are_listed_before_and_after_it_arrives(network, endpoint, recorder):
    """The first page has large payloads, and the nonces fill more than one word of a bitmap."""
    path = (recorder.address, 1, padded(network.accounts[0]))
    network.hold_jobs()
    network.hold_messages()
    send(endpoint, 0, 1, recorder.address, b"lost")
    skip_next_delivery(network, 0, 1)
    for number in range(260):
        params = (2, padded(recorder.address), bytes(2_400 if number < 64 else 0), lz_options(), False)
        endpoint.on[0].write.send(params, NOBODY, value=COIN // 1_000, gas=2_000_000)
    network.release_messages()
    lost, *others = network.jobs()
    assert (lost.state, [job.state for job in others]) == ("undelivered", ["blocked"] * 260)
    network.run_job(lost)
    assert [job.state for job in network.jobs()] == ["waiting"] * 261
    assert endpoint.on[1].read.inboundNonce(*path) == 261
    page = {"to": endpoint.address, "data": "0x" + adapter_interface().encode_call("pendingJobs", 0).hex()}
    assert int(network.shards[1].rpc("eth_estimateGas", page), 16) < READ_GAS / 3


def test_the_largest_message_arrives_if_its_first_part_comes_last(network, endpoint, recorder):
    network.hold_messages()
    send(endpoint, 0, 1, recorder.address, b"\xff" * 16_384, value=1, composes=[(index, 1, 1) for index in range(8)])
    network.deliver_message(0, 1)
    skip_next_delivery(network, 0, 1)
    network.release_messages()
    network.hold_jobs()
    resent = network.shards[0].send(endpoint, retry_calls([], *network.jobs(), None)[0][1])
    arrival = network.shards[1].rpc("eth_getTransactionReceipt", sent_in(resent.receipt)[0].id)
    assert arrival["status"] == "0x1"
    assert int(arrival["gasUsed"], 16) < 950_000


def test_a_retry_returns_the_coins_that_the_job_already_has(network, endpoint, recorder):
    send(endpoint, 0, 1, recorder.address, b"paid", gas=1, value=COIN)
    pool = endpoint.on[1].read.pool()
    endpoint.on[1].write.lzReceive(origin_of(network, 1), recorder, network.jobs()[0].id, b"paid", b"", value=COIN + 1)
    assert (network.shards[1].balance(recorder), endpoint.on[1].read.pool()) == (COIN + 1, pool)


@pytest.mark.parametrize(("payload", "own_coins"), [(b"compose", 5), (b"plain", 0)])
def test_a_second_contract_gets_only_the_compose_option_that_the_receiver_leaves(network, endpoint, recorder, payload, own_coins):
    helper = network.deploy("Helper", [endpoint], shard=1)
    recorder.write.setHelper(helper)
    network.wait_for_messages(send(endpoint, 0, 1, recorder.address, payload, composes=[(0, 100_000, 5)]))
    assert (network.shards[1].balance(recorder), network.shards[1].balance(helper)) == (own_coins, 5 - own_coins)

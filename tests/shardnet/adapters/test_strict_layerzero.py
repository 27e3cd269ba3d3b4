"""The strict endpoint's wiring, and jobs that run by themselves. differential/layerzero compares its calls with the published ones."""

import re
from pathlib import Path

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shardnet.client.abis.adapters import adapter_build
from shardnet.client.adapters.directory import default_address
from shardnet.client.rpc import CallRefused
from shardnet.testing import Reverted, start_network
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.differential.layerzero.deployment import artifact
from tests.shardnet.adapters.differential.layerzero.worlds import ULN_CONFIG
from tests.shardnet.adapters.support import NOBODY, Mode, count, lz_options, padded, send, send_oft, skip_next_delivery
from tests.shardnet.kit.test_message_pages import blocks
from tests.shardnet.kit.test_project import run

pytestmark = [pytest.mark.long, pytest.mark.e2e]

PAGE = Path(__file__).parents[3] / "docs" / "guide" / "layerzero.md"
PLACEMENT = "".join(re.findall(r"(?m)^ADAPTER\+?=(.*)", PAGE.read_text()))
PLACED = {role: addresses.split(",") for role, addresses in re.findall(r":(\w+)=([\w,]+)", PLACEMENT)}
STRANGER = "0x" + "77" * 20


@pytest.fixture(scope="module")
def guides_network():
    """Yield the network that the guide's first example starts. Bash evaluates the example, and only the port differs."""
    print_arguments = 'shardnet() { printf "%s\\n" "$@"; }\n'
    command, *options = run(PAGE.parent, "bash", "-ec", print_arguments + blocks(PAGE.read_text(), "sh")[0]).splitlines()
    assert (command, options) == ("dev", ["--adapter", PLACEMENT])
    with start_network(args=["--quiet", *options], folder=built_project()) as network:
        yield network


@pytest.fixture
def network(guides_network):
    snapshot = guides_network.snapshot()
    yield guides_network
    guides_network.revert(snapshot)


@pytest.fixture
def endpoint(network):
    return network.adapter("layerzero", strict=True)


@pytest.fixture
def probe(network, endpoint):
    return network.create("LayerZeroProbe", [endpoint], shard=1)


def reasons(network, transaction):
    return [job.reason for job in network.wait_for_messages(transaction)]


def wire(network, endpoint, token, shard) -> int:
    """Make the calls of `lz:oapp:wire` through the published ABIs, and return the number of settings that it had to change."""
    eid = endpoint.ids[1 - shard]
    here = network.contract_at(artifact("EndpointV2"), endpoint.address).on[shard]
    sending = network.contract_at(artifact("SendUln302"), PLACED["send_library"][shard]).on[shard]
    receiving = network.contract_at(artifact("ReceiveUln302"), PLACED["receive_library"][shard]).on[shard]
    executor = (10_000, PLACED["executor"][shard])
    verifiers = encode([ULN_CONFIG], [(15, 1, 255, 0, [PLACED["verifier"][shard]], [])])
    changes = []
    if here.read.isDefaultSendLibrary(token, eid) or here.read.getSendLibrary(token, eid) != sending.address:
        changes.append(here.write.setSendLibrary(token, eid, sending))
    if here.read.getReceiveLibrary(token, eid) != (receiving.address, False):
        changes.append(here.write.setReceiveLibrary(token, eid, receiving, 0))
    if sending.read.executorConfigs(token, eid) != executor:
        changes.append(here.write.setConfig(token, sending, [(eid, 1, encode(["uint32", "address"], executor))]))
    for library in (sending, receiving):
        assert library.read.version() == (3, 0, 2)
        if encode([ULN_CONFIG], [library.read.getAppUlnConfig(token, eid)]) != verifiers:
            changes.append(here.write.setConfig(token, library, [(eid, 2, verifiers)]))
    return len(changes)


def test_wiring_the_guides_addresses_twice_changes_nothing_and_a_transfer_passes(network, endpoint):
    token = network.deploy_everywhere("OmniToken", [endpoint, network.accounts[0]])
    for shard in (0, 1):
        token.on[shard].write.setPeer(endpoint.ids[1 - shard], padded(token.address))
        assert [wire(network, endpoint, token, shard) for _ in range(2)] == [5, 0]
    token.on[0].write.setEnforcedOptions([(endpoint.ids[1], 1, lz_options(80_000))])
    assert reasons(network, send_oft(token.on[0], endpoint.ids[1], STRANGER, COIN, b"\0\3")) == [None]
    assert token.on[1].read.balanceOf(STRANGER) == COIN


@pytest.mark.parametrize("config", [(2, 0, 0, 0, [], []), (0, 2, 0, 0, PLACED["verifier"], []), (0, 1, 0, 0, [STRANGER], [])])
def test_a_receiver_that_requires_more_than_its_sender_pays_blocks_the_path(network, endpoint, probe, config):
    def configure(value):
        endpoint.on[1].write.setConfig(probe, PLACED["receive_library"][1], [(endpoint.ids[0], 2, encode([ULN_CONFIG], [value]))])

    configure(config)
    for _ in range(2):
        send(endpoint, 0, 1, probe.address, b"")
    assert [(job.state, job.reason) for job in network.jobs()] == [("failed", "LZ_ULN_Verifying()"), ("blocked", None)]
    configure((0, 0, 0, 0, [], []))
    assert network.run_job(network.jobs()[0]).success
    assert network.jobs() == []


def test_a_drop_comes_first_and_is_paid_once_although_its_message_fails(network, endpoint):
    recorder = network.deploy("Recorder", shard=1)
    recorder.write.setMode(Mode.REVERT, b"")
    network.hold_jobs()
    sent = send(endpoint, 0, 1, recorder.address, b"", drops=[(STRANGER, 5), (recorder.address, 7)])
    assert [job.state for job in network.jobs()] == ["waiting", "blocked"]
    network.release_jobs()
    assert reasons(network, sent) == [None, "Refused()"]
    assert network.shards[1].balance(STRANGER) == 5
    recorder.write.setMode(Mode.ACCEPT, b"")
    assert network.run_job(*network.jobs()).success
    assert [network.shards[1].balance(each) for each in (STRANGER, recorder, endpoint.contracts["executor"])] == [5, 0, 7]


def test_discarded_messages_leave_no_job_and_their_coins_join_the_pool(network, endpoint, probe):
    there = endpoint.on[1]
    path = (endpoint.ids[0], padded(network.accounts[0]))
    probe.write.behave(True, False, 0)
    assert reasons(network, send(endpoint, 0, 1, probe.address, b"", value=1)) == ["LZ_PathNotInitializable()"]
    there.write.skip(probe, *path, 1)
    there.write.skip(probe, *path, 2)
    for payload in (b"skipped", b"revert", b"revert"):
        send(endpoint, 0, 1, probe.address, payload, value=1)
    there.write.clear(probe, (*path, 4), network.jobs()[1].id, b"revert")
    there.write.burn(probe, *path, 3, there.read.inboundPayloadHash(probe, *path, 3))
    assert network.jobs() == []
    assert (network.shards[1].balance(probe), there.read.pool()) == (0, network.shards[1].balance(endpoint))


def test_a_senders_own_executor_must_run_the_message(network, endpoint, probe):
    sender = network.accounts[0]
    executor = network.create("LayerZeroProbe", [endpoint], shard=0)
    endpoint.on[0].write.setConfig(
        sender, PLACED["send_library"][0], [(endpoint.ids[1], 1, encode(["uint32", "address"], [0, executor.address]))]
    )
    sent = endpoint.on[0].write.send((endpoint.ids[1], padded(probe.address), b"", lz_options(), False), sender, value=COIN)
    assert reasons(network, sent) == ["ExecutorNotPaid()"]
    endpoint.on[1].write.lzReceive((endpoint.ids[0], padded(sender), 1), probe, network.jobs()[0].id, b"", b"")
    assert network.jobs() == []


@pytest.mark.parametrize("size", [1_953, 8_097, 10_000])
def test_a_message_whose_last_part_is_expensive_to_store_is_verified_on_arrival(network, endpoint, probe, size):
    network.hold_jobs()
    send(endpoint, 0, 1, probe.address, b"\xff" * size, value=1)
    assert [job.state for job in network.jobs()] == ["waiting"]
    assert endpoint.on[1].read.inboundNonce(probe, endpoint.ids[0], padded(network.accounts[0])) == 1


def test_the_largest_message_runs_if_its_first_part_comes_last(network, endpoint):
    recorder = network.deploy("Recorder", shard=1)
    setting = (endpoint.ids[1], 1, encode(["uint32", "address"], [16_384, NOBODY]))
    endpoint.on[0].write.setConfig(network.accounts[0], PLACED["send_library"][0], [setting])
    network.hold_messages()
    options = lz_options(value=1, composes=[(index, 1, 1) for index in range(8)])
    endpoint.on[0].write.send((endpoint.ids[1], padded(recorder.address), b"\xff" * 16_384, options, False), STRANGER, value=COIN)
    network.deliver_message(0, 1)
    skip_next_delivery(network, 0, 1)
    network.release_messages()
    network.run_job(*network.jobs())
    assert (network.jobs(), count(recorder, b"\xff" * 16_384)) == ([], 1)


def test_a_receiver_whose_path_check_never_ends_gets_a_failed_job(network, endpoint):
    network.shards[1].rpc("anvil_setCode", STRANGER, "0xfe")
    send(endpoint, 0, 1, STRANGER, b"", value=1)
    assert [job.state for job in network.jobs()] == ["failed"]


def test_the_endpoint_cannot_be_deployed_without_its_module(network):
    build = adapter_build("layerzero", True)
    creation = {"data": "0x" + build.contract.bytecode}
    assert network.shards[0].rpc("eth_call", creation, "latest") == "0x" + build.contract.runtime_code.hex()
    with pytest.raises(CallRefused, match="module is missing"):
        network.shards[0].rpc("eth_call", creation, "latest", {default_address(*build.modules): {"code": "0x"}})


def test_the_libraries_of_another_endpoint_cannot_be_selected(network, endpoint, probe):
    other = network.adapter("layerzero", strict=True, address=STRANGER, ids=endpoint.ids)
    with pytest.raises(Reverted, match="LZ_OnlyRegisteredOrDefaultLib"):
        endpoint.on[1].write.setReceiveLibrary(probe, endpoint.ids[0], other.contracts["receive_library"], 0)
    with pytest.raises(Reverted, match="LZ_OnlyRegisteredOrDefaultLib"):
        endpoint.on[1].write.setSendLibrary(probe, endpoint.ids[0], other.contracts["send_library"])


@pytest.mark.parametrize("remedy", ["skip", "nilify", "commitVerification"])
def test_dev_runs_a_job_that_is_unblocked_while_no_other_job_ends(network, endpoint, probe, remedy):
    path = (endpoint.ids[0], padded(network.accounts[0]))
    probe.write.behave(True, False, 0)
    network.hold_messages()
    first = send(endpoint, 0, 1, probe.address, b"", gas=200_000)
    if remedy == "skip":
        skip_next_delivery(network, 0, 1)
    network.release_messages()
    probe.write.behave(False, False, 0)
    send(endpoint, 0, 1, probe.address, b"")
    assert "blocked" in [job.state for job in network.jobs()]
    if remedy == "skip":
        endpoint.on[1].write.skip(probe, *path, 1)
    elif remedy == "nilify":
        endpoint.on[1].write.nilify(probe, *path, 1, bytes(32))
    else:
        packet = next(each.args["encodedPayload"] for each in first.events if each.name == "PacketSent")
        endpoint.contracts["receive_library"].on[1].write.commitVerification(packet[:81], keccak256(packet[81:]))
    assert endpoint.on[1].read.lazyInboundNonce(probe, *path) == 2

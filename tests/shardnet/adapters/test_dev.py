"""`dev` places adapters, and runs the jobs that had to wait."""

from functools import partial

import pytest

from node.rpc.methods.eth.execution import TIP_BLOCKS
from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.client.adapters.directory import directory_address
from shardnet.client.adapters.jobs import RUNNER
from shardnet.testing import start_network
from tests.e2e.harness import run_command
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, count, lz_options, oft_round_trip, send, send_oft, wired_oapp
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]

ENDPOINT = "0x1a44076050125825900e736c501f859c50fE728c"
LARGE_GAS = 3_000_000


@ON_BOTH_KINDS
def test_a_send_returns_after_a_job_that_is_too_large_for_a_delivery(network):
    recorder = network.deploy("Recorder", shard=1)
    nonce = network.shards[1].rpc("eth_getTransactionCount", network.accounts[0], "latest")
    sent = send(network.adapter("hyperlane"), 0, 1, recorder.address, b"large", gas=LARGE_GAS)
    assert count(recorder, b"large") == 1
    assert [job.receipt["from"] for job in network.wait_for_messages(sent)] == [RUNNER]
    assert network.shards[1].rpc("eth_getTransactionCount", network.accounts[0], "latest") == nonce


def test_a_job_does_not_lower_the_suggested_tip(network):
    recorder = network.deploy("Recorder", shard=1)
    network.shards[1].rpc("anvil_mine", hex(TIP_BLOCKS))
    for _ in range(3):
        send(network.adapter("hyperlane"), 0, 1, recorder.address, b"large", gas=LARGE_GAS)
    assert count(recorder, b"large") == 3
    assert network.shards[1].rpc("eth_maxPriorityFeePerGas") == hex(10**9)
    (job,) = network.wait_for_messages(send(network.adapter("hyperlane"), 0, 1, recorder.address, b"large", gas=LARGE_GAS))
    assert network.shards[1].rpc("eth_getTransactionByHash", job.receipt["transactionHash"])["maxPriorityFeePerGas"] == "0x0"


def test_with_manual_mining_a_waiting_job_is_sent_once(network):
    recorder = network.deploy("Recorder", shard=1)
    network.hold_messages()
    send(network.adapter("hyperlane"), 0, 1, recorder.address, b"large", gas=LARGE_GAS)
    network.shards[0].rpc("evm_setAutomine", False)
    try:
        network.deliver_message(0, 1)
        network.release_messages()
        assert count(recorder, b"large") <= 1
        network.shards[1].rpc("evm_mine")
    finally:
        network.shards[0].rpc("evm_setAutomine", True)
    assert count(recorder, b"large") == 1
    assert network.shards[1].rpc("eth_getTransactionCount", RUNNER, "pending") == "0x1"


def test_a_test_places_an_adapter_at_a_hard_coded_address_with_hard_coded_ids(network):
    mailbox = network.adapter("hyperlane", address=ENDPOINT, ids=[1, 42161, 10])
    recorder = network.deploy("Recorder", shard=2)
    assert (mailbox.address, [here.read.localDomain() for here in mailbox.on]) == (ENDPOINT, [1, 42161, 10])
    assert network.adapter("hyperlane", ids=(1, 42161, 10)).address == ENDPOINT
    send(mailbox, 1, 2, recorder.address, b"", gas=1)
    assert [(job.adapter, job.source) for job in network.jobs()] == [(ENDPOINT, 1)]
    for changes, advice in (
        ({"address": ENDPOINT, "ids": [1, 2, 3]}, "has other domains"),
        ({"address": recorder.address}, "is in use"),
        ({"address": network.accounts[9]}, "is in use"),
        ({"address": directory_address()}, "is in use"),
        ({"address": "0x" + "00" * 18 + "5a01"}, "is reserved"),
        ({"address": "0x12"}, "is not an address"),
        ({"ids": [1, 2]}, "give one for each shard"),
        ({"ids": [1, 1, 2]}, "different numbers"),
        ({"ids": [0, 1, 2**32]}, "different numbers"),
    ):
        with pytest.raises(UserError, match=advice):
            network.adapter("hyperlane", **changes)
    assert network.shards[0].rpc("eth_getCode", recorder.address, "latest") == "0x", "a refused placement changed a shard"


def test_placed_adapters_survive_a_reset_and_waiting_jobs_a_restart(tmp_path):
    arguments = {"shards": 2, "args": ["--quiet", "--no-settle", "--state", str(tmp_path / "state")], "folder": built_project()}
    with start_network(adapters=f"layerzero@{ENDPOINT}=30101,30110", **arguments) as network:
        (placed,) = network._process.ready["adapters"]
        assert (placed["standard"], placed["address"], placed["ids"], placed["strict"]) == ("layerzero", ENDPOINT, [30101, 30110], True)
        network.shards[0].rpc("dev_reset")
        network.shards[1].rpc("anvil_setBalance", ENDPOINT, "0x0")
        assert (
            f"is at {ENDPOINT}, and the shards have the endpoint ids 30101, 30110"
            in run_command("adapter", "layerzero", "--rpc", network.url).stdout
        )
        assert network.shards[1].balance(ENDPOINT) == 100 * COIN
        token = wired_oapp(network, "OmniToken")
        assert token.on[0].read.endpoint() == ENDPOINT
        large = send_oft(token.on[0], 30110, network.accounts[1], COIN, lz_options(LARGE_GAS))
        assert [job.success for job in network.wait_for_messages(large, HANG_TIMEOUT_SECONDS)] == [True]
        network.hold_jobs()
        held = send_oft(token.on[0], 30110, network.accounts[1], COIN)
        network.shards[0].rpc("dev_settle")
    with start_network(adapters=f"layerzero@{ENDPOINT}=30101,30110", **arguments) as network:
        assert [job.state for job in network.jobs()] == ["waiting"]
        network.release_jobs()
        assert [job.success for job in network.wait_for_messages(held.hash, HANG_TIMEOUT_SECONDS)] == [True]


@ON_BOTH_KINDS
def test_without_the_option_there_is_no_adapter_and_deployed_ones_have_the_same_addresses(network):
    with start_network(shards=3, args=["--quiet", "--hardfork", "amsterdam"], folder=built_project()) as plain:
        assert "adapters" not in plain._process.ready
        assert plain.shards[0].rpc("eth_getCode", directory_address(), "latest") == "0x"
        with pytest.raises(UserError, match=r"call adapter\(\) first"):
            plain.hold_jobs()
        plain.adapter = partial(plain.adapter, strict=network.adapter("erc7786").strict)
        for standard in STANDARDS:
            deployed, placed = plain.adapter(standard), network.adapter(standard)
            assert (deployed.address, deployed.ids, deployed.on[2].read.pool()) == (placed.address, placed.ids, placed.on[2].read.pool())
        # Under Amsterdam, a job costs more in a transaction than in a delivery.
        oft_round_trip(plain)
        recorder = plain.deploy("Recorder", shard=1)
        plain.hold_jobs()
        send(plain.adapter("hyperlane"), 0, 1, recorder.address, b"held", gas=50_000)
        plain.release_jobs()
        assert count(recorder, b"held") == 1


@pytest.mark.parametrize(
    ("option", "advice"),
    [("wormhole", "choose one of"), ("layerzero=1;2", "write STANDARD"), ("erc7786=1,2", "--chain-id"), ("layerzero=1,2,3", "--shards")],
)
def test_dev_refuses_a_wrong_adapter(option, advice):
    with pytest.raises(UserError, match=advice):
        start_network(adapters=option)


def test_with_manual_mining_a_job_that_arrives_behind_a_failing_one_still_runs(network):
    mailbox = network.adapter("hyperlane")
    recorder = network.deploy("Recorder", shard=1)
    network.hold_messages()
    send(mailbox, 0, 1, network.accounts[3], b"no code", gas=LARGE_GAS)
    send(mailbox, 2, 1, recorder.address, b"second", gas=LARGE_GAS)
    shard = network.shards[1]
    shard.rpc("evm_setAutomine", False)
    try:
        network.deliver_message(0, 1)
        # A fee that the runner's transaction cannot pay keeps it in the pool while the second message arrives.
        base_fee = int(shard.rpc("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16)
        shard.rpc("anvil_setNextBlockBaseFeePerGas", hex(3 * base_fee))
        network.deliver_message(2, 1)
        assert [job.state for job in network.jobs()] == ["waiting", "waiting"]
        shard.rpc("anvil_setNextBlockBaseFeePerGas", hex(base_fee))
        shard.rpc("evm_mine")
    finally:
        shard.rpc("evm_setAutomine", True)
    shard.send(network.accounts[1])
    assert ([job.state for job in network.jobs()], count(recorder, b"second")) == (["failed"], 1)


def test_the_job_of_an_imitator_is_not_run_and_does_not_stop_a_retry_of_others(network):
    recorder = network.deploy("Recorder", shard=1)
    network.deploy("Imitator", [directory_address()], shard=0)
    network.hold_jobs()
    send(network.adapter("hyperlane"), 1, 0, network.accounts[3], b"no code")
    network.release_jobs()
    assert network.shards[0].rpc("eth_getTransactionCount", RUNNER, "latest") == "0x1"
    send(network.adapter("hyperlane"), 0, 1, recorder.address, b"starved", gas=1)
    done = run_command("jobs", "--retry", "--gas", "100000", "--rpc", network.url)
    assert (done.returncode, "cannot retry" in done.stdout, count(recorder, b"starved")) == (1, True, 1)

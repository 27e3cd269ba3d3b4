"""`shardnet adapter` and `shardnet jobs`."""

import json

import pytest

from primitives.dev_accounts import COIN
from shardnet.client.adapters.directory import directory_address, registered
from shardnet.testing.shards import client_of
from tests.e2e.harness import run_command
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.adapters.support import ON_BOTH_KINDS, Mode, count, send, skip_next_delivery

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def jobs(network, *arguments):
    return run_command("jobs", *arguments, "--rpc", network.url, "--abi", str(PROJECT / "out"))


def test_adapter_prints_its_address_and_ids_and_refills_the_pools(network):
    endpoint = network.adapter("layerzero")
    network.shards[1].rpc("anvil_setBalance", endpoint.address, hex(COIN))
    done = run_command("adapter", "layerzero", "--no-strict", "--rpc", network.url)
    assert done.stdout.count("added 99 coins to the pool on shard 1") == done.stdout.count("added") == 1
    assert done.stdout.endswith(f"the basic layerzero adapter is at {endpoint.address}, and the shards have the endpoint ids 1, 2, 3\n")
    assert run_command("adapter", "layerzero", "--no-strict", "-q", "--rpc", network.url).stdout == f"{endpoint.address}\n"
    kept = run_command("adapter", "layerzero", "-q", "--rpc", network.url)
    assert (kept.stdout, "only the basic layerzero adapter" in kept.stderr) == (f"{endpoint.address}\n", True)
    refused = run_command("adapter", "layerzero", "--no-strict", "--pool", "1000000000", "--rpc", network.url)
    assert (refused.returncode, "choose a smaller pool" in refused.stderr) == (1, True)


@ON_BOTH_KINDS
def test_jobs_lists_a_failed_job_and_retries_it_with_more_gas(network):
    recorder = network.deploy("Recorder", shard=1)
    recorder.write.setMode(Mode.REVERT, b"")
    send(network.adapter("hyperlane"), 0, 1, recorder.address, b"first", gas=40_000)
    send(network.adapter("erc7786"), 2, 1, recorder.address, b"second")
    first, second = network.jobs()
    listed = jobs(network)
    assert listed.returncode == 0
    assert (
        f"failed: {second.id}\n  erc7786, shard 2 to 1: receiveMessage of {recorder.address} with 500,000 gas\n  Refused()\n"
        in listed.stdout
    )

    recorder.write.setMode(Mode.ACCEPT, b"")
    starved = send(network.adapter("hyperlane"), 0, 1, recorder.address, b"third", gas=1_000)
    (third,) = network.wait_for_messages(starved)
    retried = jobs(network, "--retry", "--json", first.id, third.id)
    assert retried.returncode == 1
    remaining = next(line["jobs"] for line in map(json.loads, retried.stdout.splitlines()) if "jobs" in line)
    assert [(job["id"], job["reason"], job["failures"]) for job in remaining] == [(third.id, "JobOutOfGas(1000)", 2)]
    assert [line["step"] for line in map(json.loads, retried.stdout.splitlines()) if "seconds" in line] == ["succeeded", "failed"]
    assert (count(recorder, b"first"), count(recorder, b"second")) == (1, 0)

    assert "jobs --retry --gas N" in jobs(network).stdout
    assert jobs(network, "--retry", second.id).stdout.splitlines()[-1] == "the jobs have succeeded"
    done = jobs(network, "--retry", "--gas", "100000")
    assert (done.returncode, done.stdout.splitlines()[-1]) == (0, "no job is pending")
    assert "it may have succeeded" in jobs(network, first.id).stderr


@ON_BOTH_KINDS
def test_one_retry_resends_a_message_and_runs_all_that_waited_for_it(network):
    recorder = network.deploy("Recorder", shard=1)
    endpoint = network.adapter("layerzero")
    network.hold_jobs()  # As on a network without a runner.
    network.hold_messages()
    send(endpoint, 0, 1, recorder.address, b"composelost", composes=[(0, 100_000, 0)])
    send(endpoint, 0, 1, recorder.address, b"ordered", is_ordered=True)
    skip_next_delivery(network, 0, 1)
    network.release_messages()
    assert [line.split(":")[0] for line in jobs(network).stdout.splitlines() if ": 0x" in line] == ["undelivered", "blocked"]
    done = jobs(network, "--retry")
    assert done.returncode == 0, done.stdout + done.stderr
    assert [count(recorder, payload) for payload in (b"composelost", b"lost", b"ordered")] == [1, 1, 1]


def test_other_contracts_in_the_directory_hide_no_job(network):
    """They return their call data, loop without end, or have no code."""
    mailbox = network.adapter("hyperlane")
    recorder = network.deploy("Recorder", shard=1)
    for number, code in enumerate(("0x365f5f37365ff3", "0x5b5f56", "0x")):
        stranger = f"0x{0xBAD00000 + number:040x}"
        register = {"from": stranger, "to": directory_address(), "data": "0x1aa3a008"}
        network.shards[1].rpc("anvil_setBalance", stranger, hex(COIN))
        network.shards[1].rpc("eth_sendUnsignedTransaction", register)
        network.shards[1].rpc("anvil_setCode", stranger, code)
    assert len(registered(client_of(network.shards[1]))) == 6
    send(mailbox, 0, 1, recorder.address, b"starved", gas=1)
    send(mailbox, 0, 1, recorder.address, b"large", gas=3_000_000)
    assert ([job.reason for job in network.jobs()], count(recorder, b"large")) == (["JobOutOfGas(1)"], 1)

"""`trace` and `send` fold the inner work of adapters, attach later attempts, and report a failed job as a failure."""

import json
import time
from contextlib import closing
from dataclasses import replace
from inspect import cleandoc

import pytest

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_DONE, JOB_FAILED, JOB_QUEUED, kit_contract
from shardnet.client.adapters.directory import adapter_interface
from shardnet.client.rpc import Client
from shardnet.client.traces import job_nodes, job_watch
from shardnet.client.traces.job_watch import JobWatch
from shardnet.client.traces.waiting import MessageWaiter
from tests.shardnet.adapters import trees
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.adapters.support import ON_BOTH_KINDS, Mode, hyperlane_metadata, padded, send
from tests.shardnet.adapters.trees import SCENARIOS, outline, recorder
from tests.shardnet.cli.test_commands import run
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]
ARTIFACTS = [word for name in ("Recorder.sol", "StrictRecorders.sol", "Tokens.sol") for word in ("--abi", PROJECT / "out" / name)]


@pytest.fixture
def command(network, capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)

    def run_command(*words, code=0, abis=ARTIFACTS):
        capsys.readouterr()
        assert run(*words, "--rpc", network.url, *abis) == code
        return capsys.readouterr()

    return run_command


@pytest.fixture
def dispatch(network, command):
    """Return a function that runs `send` with a Hyperlane message to a new recorder."""

    def run_send(mode, *options, gas=200_000, code=0):
        mailbox = network.adapter("hyperlane")
        values = mailbox.ids[1], "0x" + padded(recorder(network, mode).address).hex(), "0x01", "0x" + hyperlane_metadata(gas).hex()
        return command("send", "--from", 0, mailbox.address, "dispatch", *values, *options, code=code)

    return run_send


def nodes(tree):
    yield tree
    for child in tree["children"]:
        yield from nodes(child)


@ON_BOTH_KINDS
@pytest.mark.parametrize("name", SCENARIOS)
def test_folded_tree(network, command, name):
    assert outline(command("trace", SCENARIOS[name](network)).out) == trees.expected_outline(name, network)


def test_full_tree_and_json_have_every_call(network, command):
    hash = trees.compose_with_coins_and_a_native_drop(network)
    full = command("trace", hash, "--full").out
    tree = list(nodes(json.loads(command("trace", hash, "--json").out)))
    assert len(tree) == len(trees.without_totals(full).splitlines())
    hidden = ("Inbox.messageSender(", "Outbox.send{", ".runJob(", ".proceed(", "new contract", ".allowInitializePath(", "event JobDone(")
    assert [text for text in hidden if text not in full] == []
    receive, compose = (each for each in tree if each["type"] == "job")
    assert [(each["function"], each["state"]) for each in (receive, compose)] == [("lzReceive", "done"), ("lzCompose", "done")]
    (attempt,) = compose["children"]
    (carrier,) = (each for each in tree if each["type"] == "message" and each["id"] == attempt["hash"])
    assert carrier["job"] == receive["id"]
    assert carrier["children"][0]["function"]["name"] == "proceed"


def test_adapters_are_folded_without_a_project(network, command):
    tree = command("trace", trees.recipient_without_code(network), abis=()).out
    assert outline(tree) == cleandoc(trees.recipient_without_code.__doc__)
    assert "✗ reverted: NoCode(" in tree
    assert f"jobs --retry {network.jobs()[0].id} --rpc" in tree


def test_an_imitator_is_not_folded_but_its_calls_to_inbox_are(network, command):
    hash = trees.imitated_send(network)
    tree = command("trace", hash).out
    full = command("trace", hash, "--full").out
    assert "Inbox.isDelivering(" in full
    assert len(tree.splitlines()) == sum("Inbox." not in line for line in full.splitlines())
    assert tree == command("trace", hash, "--fold-inbox").out == command("trace", hash, "--full", "--fold-inbox").out


def test_a_projects_own_build_is_an_adapter():
    build = replace(kit_contract("HyperlaneMailbox"), deployed="6001", source="lib/shardnet/contracts/adapters/HyperlaneMailbox.sol")
    assert Abis([build]).adapters[b"\x60\x01"] == "hyperlane"
    for other in (replace(build, source="src/HyperlaneMailbox.sol"), replace(build, name="Mailbox"), replace(build, abi=())):
        assert b"\x60\x01" not in Abis([other]).adapters


def test_the_adapters_functions_do_not_decode_calls_to_other_contracts():
    data = adapter_interface().encode_call("pool")
    assert Abis().call(data) is None
    assert Abis().call(data, [kit_contract("HyperlaneMailbox")]).name == "pool"


def test_topics_match_the_abi():
    topics = ["0x" + adapter_interface().topics[name].hex() for name in ("JobQueued", "JobDone", "JobFailed")]
    assert topics == [JOB_QUEUED, JOB_DONE, JOB_FAILED]


def test_only_the_newest_attempts_are_shown(network, command, monkeypatch):
    monkeypatch.setattr(job_nodes, "ATTEMPTS_MAX", 1)
    hash = trees.job_that_fails_twice(network)
    last = network.run_job(*network.jobs()).receipt["transactionHash"]
    tree = command("trace", hash).out
    assert "✗ failed 3 times: Refused()" in tree
    assert "not shown: 1 earlier attempt" in tree
    assert [last in line for line in tree.splitlines() if "later, " in line] == [True]


def test_held_parts_take_one_line(network, command):
    network.hold_messages()
    sent = send(network.adapter("hyperlane"), 0, 1, network.accounts[1], bytes(6000))
    assert outline(command("trace", sent.hash).out) == "HyperlaneMailbox.dispatch\n call to shard 1\n  (remark)"


@pytest.mark.parametrize("gas", [200_000, 3_000_000], ids=["in its delivery", "run by dev"])
def test_send_trace_exits_with_1_only_if_the_job_fails(dispatch, gas):
    assert "Recorder.handle(" in dispatch(Mode.ACCEPT, "--trace", "--wait", "finalized", gas=gas).out
    printed = dispatch(Mode.REVERT, "--trace", gas=gas, code=1)
    assert "✗ failed: Refused()" in printed.out
    assert "the transaction succeeded, but a job failed" in printed.err


def test_wait_finalized_exits_with_1_only_if_the_job_fails(dispatch):
    dispatch(Mode.ACCEPT, "--wait", "finalized", gas=3_000_000)
    printed = dispatch(Mode.REVERT, "--wait", "finalized", gas=3_000_000, code=1)
    assert "failed on shard 1 (Refused())" in printed.err
    assert "the transaction succeeded, but a job failed" in printed.err


@pytest.mark.parametrize(
    ("name", "states"),
    [("undelivered_message", ["undelivered"]), ("resent_message", []), ("blocked_job", ["blocked"]), ("oft_transfer_that_is_retried", [])],
)
def test_the_wait_ends_with_the_jobs_present_state(network, name, states):
    receipt = network.shards[0].rpc("eth_getTransactionReceipt", SCENARIOS[name](network))
    with closing(Client(network.url)) as client:
        jobs = JobWatch(client, Abis())
        waiter = MessageWaiter(client, receipt, needs_finality=False, jobs=jobs)
        waiter.wait(time.monotonic() + HANG_TIMEOUT_SECONDS)
    assert ([each.state for each in jobs.states.values()], waiter.failed) == (states, [])


def test_send_trace_does_not_wait_for_a_held_job(network, dispatch):
    network.hold_jobs()
    assert "a job is held" in dispatch(Mode.REVERT, "--trace").err


def test_plain_send_warns_of_a_failed_job_and_of_a_failed_retry(network, command, dispatch):
    first = dispatch(Mode.REVERT).err
    (job,) = network.jobs()
    retry = ("send", "--from", 0, "--shard", 1, job.adapter, "execute", job.id, 200_000)
    for printed in (first, command(*retry).err):
        assert f"warning: job {job.id} failed on shard 1 (Refused()): retry it with " in printed
    command(*retry, "--trace", code=1)
    network.contract_at("Recorder", job.app).on[1].write.setMode(Mode.ACCEPT, b"")
    assert "is done, after 3 failures" in command(*retry, "--trace").out
    assert network.contract_at("Recorder", job.app).on[1].read.count(keccak256(b"\1")) == 1


def test_dry_run_shows_the_jobs_outcome(dispatch):
    expected = "HyperlaneMailbox.dispatch\ncall to shard 1\n"
    assert outline(dispatch(Mode.ACCEPT, "--dry-run").out) == expected + " event Received\n job succeeds"
    assert outline(dispatch(Mode.REVERT, "--dry-run", code=1).out) == expected + " job fails"


@pytest.mark.parametrize("options", [("--full",), ("--fold-inbox",)])
def test_tree_options_need_a_tree(command, options):
    command("send", "--from", 0, "--to", 1, "--value", 1, *options, code=2)


def test_a_jobs_id_leads_to_its_tree(network, command):
    hash = trees.job_that_fails_twice(network)
    assert command("trace", network.jobs()[0].id).out == command("trace", hash).out


def test_jobs_that_succeeded_do_not_count_against_the_limit_of_a_wait(network, monkeypatch):
    monkeypatch.setattr(job_watch, "JOBS_MAX", 1)
    app = recorder(network)
    receipts = [
        network.wait_for_messages(send(network.adapter("hyperlane"), 0, 1, app.address, b"", gas))[0].receipt
        for gas in (10**5, 10**5, 1, 1)
    ]
    with closing(Client(network.url, HANG_TIMEOUT_SECONDS)) as client:
        watch = JobWatch(client, Abis())
        for receipt in receipts[:3]:
            watch.note_receipt(1, receipt)
        watch.check()
        assert watch.count("failed") == 1
        with pytest.raises(UserError, match="jobs of the transaction are unfinished"):
            watch.note_receipt(1, receipts[3])

"""A block whose message crashes the executor is retried on the reference engine. The message is never skipped."""

import json
import os
import sys
from contextlib import closing
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from node.executors import process
from node.executors.gate import CALL_DEADLINE_MS
from node.executors.requests import work
from node.executors.service import Service
from primitives.blocks import ShardBlock
from primitives.errors import ExecutorLost
from shard.database import MemoryDatabase
from shard.engine.fast.block import FastBlock
from shard.engine.reference.block import ReferenceBlock
from tests.e2e import harness
from tests.node.executors.support import build, encode_receipts, make, started
from tests.shard.executor import support
from tests.shard.executor.test_more_inbound import GENESIS, calls, inbound
from tests.shardnet.dev.support import RECEIVER, running

SENT = calls(support.LOGGER, 12)
REQUIRED, OPTIONAL = 3, 11
"""Nonces of messages. A block must deliver the first ten."""
CONTEXT = support.context(available={1: SENT}, work_ms_max=support.ROOM_MS, **inbound(SENT))
CANDIDATES = (support.transfer(GENESIS, 0, 0),)
SABOTAGE = """
import os, signal, sys
from shard.engine.fast.block import FastBlock
from shard.engine.reference.block import ReferenceBlock
deliver = ReferenceBlock.deliver
def sabotaged(self, receipt, *rest):
    outcome = deliver(self, receipt, *rest)
    if isinstance(self, {engine}) and {condition}:
        {crash}
    return outcome
ReferenceBlock.deliver = sabotaged
"""
RAISE, DIE = "raise KeyError", "os.kill(os.getpid(), signal.SIGUSR2)"
"""SIGUSR2 ends the process like a segmentation fault, but leaves no core file."""


@pytest.fixture(scope="module")
def expected():
    """The block that an executor without a bug builds."""
    executor = support.make_executor(GENESIS)
    built = executor.build(executor.latest.result.hash, CONTEXT, CANDIDATES, support.ROOM_MS)
    assert ShardBlock.decode(built.block).inbound == SENT
    return built


def request_for(job, expected):
    """Return the request of a leader (build), a voter (verify) or a node that catches up (sync)."""
    if job == "build":
        return build(expected.result.parent, CONTEXT, CANDIDATES)
    available, number = (encode_receipts({1: SENT}), 1) if job == "verify" else (None, None)
    return work.Execute(expected.block, CONTEXT.reference, support.COINBASE, available, number)


def block_hash(response):
    return getattr(response, "result", response).hash


def sabotage_processes(monkeypatch, engine, crash):
    code = SABOTAGE.format(engine=engine, condition=f"receipt.nonce == {REQUIRED}", crash=crash)
    monkeypatch.setattr(process, "COMMAND", (sys.executable, "-c", code + "from node.executors.child import main; sys.exit(main([]))"))


@pytest.fixture
def service():
    with closing(Service(GENESIS, 0, MemoryDatabase(), CALL_DEADLINE_MS, "fast")) as service:
        yield service


@pytest.mark.parametrize("job", ["build", "verify", "sync"])
@pytest.mark.parametrize("place", [REQUIRED, OPTIONAL, "sealing"])
def test_reference_evm_produces_the_same_block_when_the_fast_evm_raises(service, expected, monkeypatch, job, place):
    def deliver(self, receipt, *rest):
        assert receipt.nonce != place
        return ReferenceBlock.deliver(self, receipt, *rest)

    monkeypatch.setattr(FastBlock, "deliver", deliver)
    if place == "sealing":
        monkeypatch.setattr(FastBlock, "finish", None)
    assert block_hash(service.perform(request_for(job, expected), 0)) == expected.result.hash
    assert [service.crashes.needs_fallback(height) for height in (1, 2)] == [True, False]


@pytest.mark.parametrize("job", ["build", "sync"])
def test_exception_in_both_engines_is_raised_with_message_id(service, expected, monkeypatch, job):
    monkeypatch.setattr(ReferenceBlock, "deliver", lambda *_: {}[0])
    with pytest.raises(KeyError) as raised:
        service.perform(request_for(job, expected), 0)
    assert SENT[0].identity(GENESIS.parameters.receipt_form).hex() in raised.value.__notes__[0]


@pytest.mark.long
@pytest.mark.parametrize("job", ["verify", *(pytest.param(job, marks=pytest.mark.release) for job in ("build", "sync"))])
async def test_executor_that_dies_during_delivery_retries_on_the_reference_engine(tmp_path, expected, monkeypatch, job):
    sabotage_processes(monkeypatch, "FastBlock", DIE)
    async with started(make("link", tmp_path, genesis=GENESIS)) as link:
        for _ in range(2):  # The first crash only turns the reports on.
            with pytest.raises(ExecutorLost):
                await link.request(request_for(job, expected))
        assert block_hash(await link.request(request_for(job, expected))) == expected.result.hash
        assert link.crashes.undeliverable(1) == []


@pytest.mark.long
async def test_message_that_crashes_both_evm_engines_is_reported_as_undeliverable(tmp_path, expected, monkeypatch):
    sabotage_processes(monkeypatch, "ReferenceBlock", DIE)
    async with started(make("link", tmp_path, genesis=GENESIS)) as link:
        for _ in range(3):
            assert link.crashes.undeliverable(1) == []
            with pytest.raises(ExecutorLost):
                await link.request(request_for("sync", expected))
        await link.request(work.Head())
        assert link.crashes.undeliverable(1) == [SENT[REQUIRED].identity(GENESIS.parameters.receipt_form)]
        assert link.crashes.undeliverable(2) == []


@pytest.mark.long
def test_dev_node_delivers_a_message_that_crashes_the_fast_engine():
    code = (
        SABOTAGE.format(engine="FastBlock", condition="True", crash=RAISE) + "import runpy; runpy.run_module('shardnet', None, '__main__')"
    )
    with running("--port", "0", command=(sys.executable, "-c", code)) as dev:
        dev.send_across(5)
        dev("dev_settle")
        assert dev.balance(RECEIVER, shard=1) == 5


@pytest.mark.e2e
@pytest.mark.long
def test_health_reports_a_message_that_crashes_both_engines_until_it_is_delivered(tmp_path, monkeypatch):
    bug = tmp_path / "bug"
    bug.touch()
    code = SABOTAGE.format(engine="ReferenceBlock", condition=f"os.path.exists({str(bug)!r})", crash=RAISE)
    (tmp_path / "sitecustomize.py").write_text(code)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with harness.running(tmp_path / "network", harness.make_options(nodes=1)) as cluster:

        def problem():
            try:
                urlopen(f"http://127.0.0.1:{cluster.options.metrics_port}/health").close()
            except HTTPError as response:
                with response:
                    return next((text for text in json.load(response)["problems"] if "crashes both engines of shard 1" in text), None)

        address = "0x" + RECEIVER.hex()
        sent = cluster.command("send", "--from", "0", "--to", address, "--value", "1", "--to-shard", "1", "--wait", "included")
        message = harness.wait_for("problem", problem).split()[1]
        bug.unlink()
        harness.wait_for("delivery", lambda: harness.try_call(cluster.client(0, 1), "eth_getTransactionReceipt", message))
        assert harness.balance(cluster.client(0, 1), address) == 10**18, sent
        harness.wait_for("end of the problem", lambda: problem() is None)

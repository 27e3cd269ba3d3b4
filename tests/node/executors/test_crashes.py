"""A transaction that crashes the executor is dropped, and the others of its block are mined."""

import signal
import sys
from urllib.request import urlopen

import pytest

from node.executors import process
from node.executors.gate import CALL_DEADLINE_MS
from node.executors.requests import work
from node.executors.service import Service
from primitives.errors import ExecutorLost
from primitives.hashing import keccak256
from shard.database import MemoryDatabase
from shard.engine.fast.block import FastBlock
from shard.executor.blocks import runner
from shard.executor.building import builder
from tests.node.executors.support import GENESIS, NEVER_MS, build, make, started
from tests.shard.executor.support import context, transfer
from tests.shardnet.dev.support import running

FATAL = 666
CANDIDATES = tuple(transfer(GENESIS, i, nonce, value=value) for i, nonce, value in ((0, 0, 1), (1, 0, FATAL), (1, 1, 1), (2, 0, 1)))
FIRST, CULPRIT, _, LAST = (keccak256(raw) for raw, _ in CANDIDATES)
SABOTAGE = f"""
import os, pathlib, sys
from shard.engine.fast.block import FastBlock
apply = FastBlock.apply
def sabotaged(self, transaction, *rest):
    outcome = apply(self, transaction, *rest)
    if transaction.value == {FATAL}:
        %s
    return outcome
FastBlock.apply = sabotaged
"""


@pytest.fixture
def service():
    service = Service(GENESIS, 0, MemoryDatabase(), CALL_DEADLINE_MS, "fast")
    yield service
    service.close()


def sabotage(monkeypatch, times=1000):
    apply, left = FastBlock.apply, iter(range(times))

    def sabotaged(self, transaction, *rest):
        outcome = apply(self, transaction, *rest)
        assert transaction.value != FATAL or next(left, None) is None
        return outcome

    monkeypatch.setattr(FastBlock, "apply", sabotaged)


def seal(service, candidates=CANDIDATES):
    return service.perform(build(service.perform(work.Head(), 0).result.hash, context(), candidates), 0)


def finish_work_ahead(service):
    """Run all steps: on a busy machine, a single step may end before the first transaction."""
    while service.work_ahead():
        pass


def assert_only_the_culprit_is_rejected(built):
    assert built.result.transaction_hashes == (FIRST, LAST)
    assert [(each.hash, each.code) for each in built.rejected] == [(CULPRIT, "crashed")]


def test_an_exception_in_a_transaction_rejects_only_that_transaction(service, monkeypatch):
    sabotage(monkeypatch)
    assert_only_the_culprit_is_rejected(seal(service))


def test_executor_crash_during_speculative_block_building_rejects_only_the_crashing_transaction(service, monkeypatch):
    sabotage(monkeypatch)
    monkeypatch.setattr(builder, "AHEAD_MS_MAX", NEVER_MS)
    service.perform(work.Fill(service.perform(work.Head(), 0).result.hash, context(), CANDIDATES, 0), 0)
    finish_work_ahead(service)
    assert service.crashes.counts == {CULPRIT: 1}
    assert_only_the_culprit_is_rejected(seal(service, ()))


def test_disk_error_while_building_a_block_in_advance_is_not_blamed_on_a_transaction(service, monkeypatch):
    def fail(*_):
        raise OSError("disk")

    monkeypatch.setattr(FastBlock, "apply", fail)
    monkeypatch.setattr(builder, "AHEAD_MS_MAX", NEVER_MS)
    service.perform(work.Fill(service.perform(work.Head(), 0).result.hash, context(), CANDIDATES, 0), 0)
    with pytest.raises(OSError, match="disk"):
        finish_work_ahead(service)
    assert (service.crashes.running, service.crashes.counts) == (b"", {})


def test_transaction_that_crashes_only_once_is_still_included(service, monkeypatch):
    sabotage(monkeypatch, times=1)
    built = seal(service)
    assert (len(built.result.transaction_hashes), built.rejected) == (len(CANDIDATES), ())


def test_executor_crash_during_block_sealing_is_attributed_to_the_causing_transaction(service, monkeypatch):
    records_of = runner.records_of

    def sabotaged(executed, *rest):
        assert CANDIDATES[1][0] not in executed.body
        return records_of(executed, *rest)

    monkeypatch.setattr(runner, "records_of", sabotaged)
    assert_only_the_culprit_is_rejected(seal(service))


def test_crash_outside_transaction_execution_is_not_blamed_on_a_transaction(service, monkeypatch):
    monkeypatch.setattr(runner, "records_of", None)
    with pytest.raises(TypeError):
        seal(service)
    assert not service.crashes.counts


@pytest.mark.long
async def test_executor_crash_is_blamed_on_the_running_transaction_except_after_sigkill(tmp_path, monkeypatch):
    number = tmp_path / "signal"
    code = SABOTAGE % f"os.kill(os.getpid(), int(pathlib.Path({str(number)!r}).read_text()))"
    monkeypatch.setattr(process, "COMMAND", (sys.executable, "-c", code + "from node.executors.child import main; sys.exit(main([]))"))
    monkeypatch.setattr("node.executors.link.count_memory_kills", int)
    async with started(make("link", tmp_path)) as link:
        request = build((await link.request(work.Head())).result.hash, context(), CANDIDATES)
        # The first crash turns the reports on. SIGUSR2 ends the process like a segmentation fault, but leaves no core file.
        for cause in (signal.SIGUSR2, signal.SIGKILL, signal.SIGUSR2, signal.SIGUSR2):
            number.write_text(str(int(cause)))
            with pytest.raises(ExecutorLost):
                await link.request(request)
        assert_only_the_culprit_is_rejected(await link.request(request))


@pytest.mark.long
def test_crashing_transaction_is_reported_to_sender_and_metrics_and_the_shard_continues():
    code = SABOTAGE % "raise KeyError" + "import runpy; runpy.run_module('shardnet', run_name='__main__')"
    with running("--port", "0", command=(sys.executable, "-c", code)) as dev:
        dropped = dev("shard_getDroppedTransaction", dev.send(value=FATAL))
        assert (dropped["reason"], "crashes the node's executor" in dropped["message"]) == ("crashed", True)
        assert dev("eth_getTransactionReceipt", dev.send())["status"] == "0x1"
        with urlopen(dev.info["metrics"]) as response:
            assert b'shardnet_limit_hits_total{limit="crashes_max"} 1.0' in response.read()

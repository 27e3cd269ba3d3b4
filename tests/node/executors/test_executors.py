"""Thread and process executors give the same responses, and neither loses stored data when it stops or crashes."""

import dataclasses
import os
import signal
import subprocess
import sys
import textwrap
from contextlib import suppress
from pathlib import Path

import psutil
import pytest
import trio
import trio.testing

from node.executors import link as link_module
from node.executors.inline import InlineExecutor
from node.executors.requests import calls, reads, work
from node.executors.requests.base import QUEUE_MAX, Lane
from primitives.blocks import ShardBlock
from primitives.errors import (
    BlockReason,
    Busy,
    EncodingReason,
    ExecutorLost,
    Interrupted,
    InvalidBlock,
    InvalidEncoding,
    InvalidQuery,
    InvalidTransaction,
    QueryReason,
    RequestCrashed,
    StartupRefused,
    TransactionReason,
)
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH, ShardHeader
from shard.database import MemoryDatabase
from shard.database.files import SYNCED
from shard.database.record_file import read_record
from shard.engine.list_root import list_root
from shard.results import RequiredStorage
from shard.sync.nodes import Kind, join
from shard.views import LogFilter, TraceConfig, big, small
from tests.node.executors.read_requests import read_requests
from tests.node.executors.support import GENESIS, add_block, build, execute, make, request, started
from tests.shard.executor.support import LOGGER, LOOP, RECURSION, RICH, address, context, outbox_transfer, receipts, transfer, without_time
from tests.waiting import HANG_TIMEOUT_SECONDS

KINDS = ["inline", pytest.param("link", marks=pytest.mark.long)]
"""Each "link" case starts an executor process."""


def committing(block, **change):
    """Return the encoded block with a changed body and a header that commits to it."""
    block = dataclasses.replace(block, **change)
    header = dataclasses.replace(ShardHeader.decode(block.header), transactions_root=list_root(block.transactions))
    return dataclasses.replace(block, header=header.encode()).encode()


async def everything(executor):
    """Return the executor's responses to every request type, and to blocks built by another executor."""
    sent = receipts(2)
    candidates = [transfer(GENESIS, 0, 0), transfer(GENESIS, 1, 0, LOGGER, 0, 100_000), outbox_transfer(GENESIS, 2, 0, 5)]
    candidates.append(transfer(GENESIS, 3, 0, value=10**30))
    genesis = await executor.request(work.Head())
    built = await executor.request(build(genesis.result.hash, context(), candidates))
    other = await executor.request(build(genesis.result.hash, context(2, available={1: sent}), candidates[:1]))
    final = await executor.request(work.Finalize(built.result.hash))
    await executor.request(work.SetFinalized(1))
    await add_block(executor, [transfer(GENESIS, 0, 1)], 3)
    undone = await executor.request(work.Truncate(built.result.hash))
    assert (await executor.request(work.ResultOf(undone))).number == 2
    logged, posted = (keccak256(candidates[i][0]) for i in (1, 2))
    root = built.result.hash
    (outgoing,) = await executor.request(reads.OutgoingOf(posted))
    head = await executor.request(work.Head())
    answers = [
        built.block,
        without_time(built.result),
        built.rejected,
        other.block,
        final,
        head.finalized_number,
        undone,
        outgoing,
        await executor.request(execute(built.block, available={1: sent})) == built.result,
        await executor.request(work.ResultOf(root)) == built.result,
        await executor.request(reads.OutgoingIn(root)) == (outgoing,),
    ]
    answers += [await executor.request(query) for query in read_requests(root, logged, outgoing)]
    await executor.request(work.PruneOutgoing(1, 1))
    return answers


async def test_load_report_follows_the_chain_after_a_rollback():
    async with started(InlineExecutor(GENESIS, 0, MemoryDatabase())) as executor:
        kept, _ = await add_block(executor)
        await add_block(executor, view=2)
        await executor.request(work.Truncate(kept.result.hash))
        assert (await executor.request(reads.Load())).height == 1
        await add_block(executor, view=3)
        await add_block(executor, view=4)
        assert (await executor.request(reads.Load())).height == 3


async def test_thread_and_process_executors_give_identical_responses(tmp_path):
    async with started(make("link", tmp_path)) as link, started(InlineExecutor(GENESIS, 0, MemoryDatabase())) as inline:
        answers = await everything(link)
        assert answers == await everything(inline)
        assert answers[4][0].number == 1
        assert answers[8:11] == [True] * 3
        assert [rejected.code for rejected in answers[2]] == ["insufficient_funds"]
        assert link.restarts == 0


@pytest.mark.parametrize("kind", KINDS)
async def test_batched_account_read_keeps_request_order(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor:
        built, _ = await add_block(executor, [transfer(GENESIS, 0, 0)])
        wanted = (*((i % 2, address(i)) for i in range(40)), (77, address(0)), (built.result.hash, address(1)))
        found = await executor.request(reads.Accounts(wanted))
        assert found == tuple([await executor.request(reads.Account(*one)) for one in wanted])
        assert [i for i, account in enumerate(found) if account is None] == [40]


@pytest.mark.parametrize("kind", KINDS)
async def test_executor_errors_reach_the_caller_with_their_type(tmp_path, kind):
    async with started(make(kind, tmp_path, call_deadline_ms=0)) as executor:
        with pytest.raises(InvalidBlock) as block:
            await executor.request(execute(b""))
        assert block.value.reason is BlockReason.MALFORMED
        with pytest.raises(InvalidTransaction) as transaction:
            await executor.request(calls.Call("latest", request(LOGGER, value=big(2 * RICH))))
        assert transaction.value.reason is TransactionReason.INSUFFICIENT_FUNDS
        assert RICH in transaction.value.details.values()
        with pytest.raises(InvalidQuery) as query:
            await executor.request(calls.Logs(LogFilter(0, 9)))
        assert query.value.reason is QueryReason.BEYOND_HEAD
        with pytest.raises(Interrupted) as interrupted:
            await executor.request(calls.Call("latest", request(LOOP)))
        assert interrupted.value.limit == "call_deadline_ms"


@pytest.mark.parametrize("kind", KINDS)
async def test_wrong_storage_nodes_are_rejected_without_crashing_the_executor(tmp_path, kind):
    wanted = RequiredStorage(LOGGER, EMPTY_CODE_HASH, keccak256(b"storage"), 1)
    part = (int(Kind.STORAGE), wanted.storage_root)
    async with started(make(kind, tmp_path)) as executor:
        step = await executor.request(work.CopyStorage(wanted, (), b"", 1, True))
        assert step.wanted == ((part,),)
        for nodes in (join([b"another node"]), b"no nodes"):
            with pytest.raises(InvalidEncoding) as refused:
                await executor.request(work.CopyStorage(wanted, (part,), nodes, 1, False))
            assert refused.value.reason is EncodingReason.MALFORMED
            step = await executor.request(work.CopyStorage(wanted, (), b"", 1, False))
            assert step.wanted == ((part,),), "it is asked for again"


@pytest.mark.parametrize("kind", KINDS)
async def test_endless_call_does_not_delay_block_building_or_state_reads(tmp_path, kind, monkeypatch):
    # The process must report the interrupted call before it exits, however long that takes.
    code = f"from node.executors import child, serving; serving.FINISH_TIMEOUT_SECONDS = {HANG_TIMEOUT_SECONDS}; exit(child.main([]))"
    monkeypatch.setattr("node.executors.process.COMMAND", (sys.executable, "-c", code))
    order = []

    async def call_forever(executor):
        with pytest.raises(Interrupted):
            await executor.request(calls.Call("latest", request(LOOP)))
        order.append("call")

    async with trio.open_nursery() as nursery:
        async with started(make(kind, tmp_path)) as executor:
            nursery.start_soon(call_forever, executor)
            for view in range(1, 4):
                _, block = await add_block(executor, [transfer(GENESIS, 0, view - 1)], view)
                order.append(block.number)
                assert small((await executor.request(reads.Account("latest", address(0)))).balance) < RICH
    assert order == [1, 2, 3, "call"]


@pytest.mark.parametrize("kind", KINDS)
async def test_cancelling_the_execution_of_an_endless_block_leaves_no_state(tmp_path, kind):
    withdrawn = []

    async def execute_forever(executor, block, number):
        with pytest.raises(Interrupted) as interrupted:
            await executor.request(execute(block, number))
        withdrawn.append((number, interrupted.value.limit))

    async with started(InlineExecutor(GENESIS, 0, MemoryDatabase())) as other, started(make(kind, tmp_path)) as executor:
        first = await other.request(build((await other.request(work.Head())).result.hash, context(), [transfer(GENESIS, 0, 0)]))
        endless = committing(ShardBlock.decode(first.block), transactions=(transfer(GENESIS, 0, 0, LOOP, 0, 2**39)[0],))
        for number in (1, 3):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(execute_forever, executor, endless, number)
                await trio.testing.wait_all_tasks_blocked()
                # This returns only after the block has reached its lane.
                await executor.request(reads.Account("latest", address(0)))
                await executor.request(work.WithdrawExecutions(number))
            result = await executor.request(execute(first.block, number + 1))
            assert without_time(result) == without_time(first.result)
        assert await executor.request(work.Body(keccak256(ShardBlock.decode(endless).header))) is None
    assert withdrawn == [(1, "execution_withdrawn"), (3, "execution_withdrawn")]


@pytest.mark.parametrize("kind", KINDS)
async def test_executor_stops_while_executing_an_endless_block(tmp_path, kind):
    ended = []

    async def execute_forever(executor, block):
        with pytest.raises((Interrupted, ExecutorLost)):
            await executor.request(execute(block, 1))
        ended.append(block)

    async with trio.open_nursery() as nursery, started(make(kind, tmp_path)) as executor:
        first = await executor.request(build((await executor.request(work.Head())).result.hash, context(), [transfer(GENESIS, 0, 0)]))
        endless = committing(ShardBlock.decode(first.block), transactions=(transfer(GENESIS, 0, 0, LOOP, 0, 2**39)[0],))
        nursery.start_soon(execute_forever, executor, endless)
        await trio.testing.wait_all_tasks_blocked()
        await executor.request(reads.Account("latest", address(0)))
    assert ended == [endless]


@pytest.mark.parametrize("kind", KINDS)
async def test_calls_over_the_queue_limit_are_refused(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor:
        outcomes = []

        async def call():
            try:
                await executor.request(calls.Call("latest", request(LOOP)))
            except (Busy, Interrupted) as error:
                outcomes.append(error.limit)
                nursery.cancel_scope.cancel()

        async with trio.open_nursery() as nursery:
            for _ in range(QUEUE_MAX[Lane.CALL] + 2):
                nursery.start_soon(call)
        assert set(outcomes) == {"call_queue_max"}
        assert (await executor.request(work.Head())).result.number == 0


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
async def test_short_calls_and_fee_history_complete_while_endless_calls_are_queued(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor, trio.open_nursery() as endless:
        for _ in range(4):
            endless.start_soon(executor.request, calls.Call("latest", request(LOOP)))
        await trio.testing.wait_all_tasks_blocked()
        assert len(await executor.request(calls.FeeHistory(1, 0, (50.0,)))) == 1
        async with trio.open_nursery() as quick:
            for _ in range(200):
                quick.start_soon(executor.request, calls.Call("latest", request(LOGGER)))
        assert (await executor.request(calls.EstimateGas("latest", request(LOGGER)))).gas
        endless.cancel_scope.cancel()


async def test_cancelled_calls_free_their_queue_slots(tmp_path):
    refused = []

    async def call(executor):
        try:
            await executor.request(calls.Call("latest", request(LOOP)))
        except (Busy, Interrupted) as error:
            refused.append(error.limit)

    async with started(make("link", tmp_path)) as executor:
        for _ in range(3):
            async with trio.open_nursery() as nursery:
                for _ in range(QUEUE_MAX[Lane.CALL]):
                    nursery.start_soon(call, executor)
                await trio.testing.wait_all_tasks_blocked()
                # This returns only after the earlier calls were queued or refused.
                await executor.request(reads.Account("latest", address(0)))
                nursery.cancel_scope.cancel()
        assert (await executor.request(calls.Call("latest", request(LOGGER)))).success, "of the endless ones none runs any more"
    assert refused == []


@pytest.mark.parametrize("kind", KINDS)
async def test_deep_recursion_succeeds_in_calls_and_transactions(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor:
        assert (await executor.request(calls.Call("latest", request(RECURSION)))).success
        built, _ = await add_block(executor, [transfer(GENESIS, 0, 0, RECURSION, 0, 50_000_000)])
        assert (await executor.request(reads.Receipt(built.result.transaction_hashes[0]))).status == 1


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
async def test_traces_reach_the_full_call_depth(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor:
        for tracer, mark in (("callTracer", b'"type"'), ("flat", b'"depth"'), ("", b'"op":"CALL"')):
            trace = await executor.request(calls.TraceCall("latest", request(RECURSION), TraceConfig(tracer=tracer)))
            assert trace.count(mark) == 1025


@pytest.mark.parametrize("kind", KINDS)
async def test_restarted_executor_resumes_at_its_head(tmp_path, kind):
    async with started(make(kind, tmp_path)) as executor:
        await add_block(executor, [transfer(GENESIS, 0, 0)])
        await executor.request(work.SetFinalized(1))
        head = await executor.request(work.Head())
    with pytest.raises(ExecutorLost):
        await executor.request(work.Head())
    async with started(make(kind, tmp_path)) as executor:
        assert await executor.request(work.Head()) == head
        assert (head.result.number, head.finalized_number) == (1, 1)
        _, block = await add_block(executor, view=2)
        assert block.number == 2


@pytest.mark.parametrize("kind", KINDS)
async def test_executor_follows_its_renamed_folder(tmp_path, kind):
    moved = tmp_path / "moved"
    moved.mkdir()
    async with started(make(kind, tmp_path)) as executor:
        await add_block(executor)
        await executor.hold()
        (tmp_path / "shard").rename(moved / "shard")
        synced = read_record(moved / "shard" / SYNCED)
        assert (await executor.resume(moved / "shard")).result.number == 1
        await add_block(executor, view=2)
        assert read_record(moved / "shard" / SYNCED) > synced
        if kind == "link":
            os.kill(executor.process_id, signal.SIGKILL)
            with pytest.raises(ExecutorLost):
                await executor.request(work.Head())
        assert (await executor.request(work.Head())).result.number == 2
    assert not (tmp_path / "shard").exists()


@pytest.mark.parametrize("kind", KINDS)
async def test_executor_refuses_the_database_of_another_shard(tmp_path, kind):
    make("inline", tmp_path)._open().close()
    async with trio.open_nursery() as nursery:
        with pytest.raises(StartupRefused, match="mixed up"):
            await make(kind, tmp_path, shard=1).start(nursery)


async def test_thread_executor_that_cannot_start_releases_its_database(tmp_path):
    make("inline", tmp_path)._open().close()
    refused = make("inline", tmp_path, shard=1)
    async with trio.open_nursery() as nursery:
        with pytest.raises(StartupRefused, match="mixed up"):
            await refused.start(nursery)
    async with started(make("inline", tmp_path)) as executor:
        assert (await executor.request(work.Head())).result.number == 0


@pytest.mark.real_start
async def test_executor_process_imports_nothing_from_the_working_directory(tmp_path, monkeypatch):
    (tmp_path / "node.py").write_text("raise SystemExit(9)")
    monkeypatch.chdir(tmp_path)
    async with started(make("link", tmp_path)) as executor:
        assert (await executor.request(work.Head())).result.number == 0


async def test_executor_refuses_a_database_in_use(tmp_path):
    async with started(make("link", tmp_path)), trio.open_nursery() as nursery:
        with pytest.raises(StartupRefused, match="in use by another process"):
            await make("link", tmp_path).start(nursery)


async def test_killed_executor_restarts_with_its_state(tmp_path):
    async with started(make("link", tmp_path)) as executor:
        await add_block(executor, [transfer(GENESIS, 0, 0)])
        pending = await executor.request(build((await executor.request(work.Head())).result.hash, context(2), [transfer(GENESIS, 0, 1)]))
        head, lost = await executor.request(work.Head()), []

        async def call():
            with pytest.raises(ExecutorLost):
                await executor.request(calls.Call("latest", request(LOOP)))
            lost.append("call")

        for restarts in range(2):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(call)
                await trio.testing.wait_all_tasks_blocked()
                os.kill(executor.process_id, signal.SIGKILL)
            assert await executor.request(work.Head()) == head
            assert executor.restarts == restarts + 1
        assert lost == ["call"] * 2
        (block,) = await executor.request(work.Finalize(pending.result.hash))
        assert block.number == 2


async def test_executor_restarts_after_an_internal_error(tmp_path):
    async with started(make("link", tmp_path)) as executor:
        head = await executor.request(work.Head())
        with pytest.raises(ExecutorLost):
            await executor.request(work.Finalize(b"\5" * 32))
        assert await executor.request(work.Head()) == head
        assert executor.restarts == 1


async def test_bug_in_a_client_call_does_not_restart_the_executor(tmp_path, capfd):
    async with started(make("link", tmp_path)) as executor:
        for nonsense in (b"latest", None):
            with pytest.raises(RequestCrashed):
                await executor.request(calls.Call("latest", nonsense))
        assert await executor.request(calls.Call("latest", request(address(1))))
        assert executor.restarts == 0
    assert "Traceback" in capfd.readouterr().err


async def test_waiting_for_an_executor_that_cannot_restart_times_out(tmp_path, monkeypatch):
    monkeypatch.setattr(link_module, "RESTART_TIMEOUT_SECONDS", 0.2)
    async with started(make("link", tmp_path)) as executor:
        (tmp_path / "shard").rename(tmp_path / "elsewhere")
        (tmp_path / "shard").write_text("not a folder")
        os.kill(executor.process_id, signal.SIGKILL)
        for _ in range(3):
            with pytest.raises(ExecutorLost):
                await executor.request(work.Head())
    assert executor.process_id is None


async def exit_of(process: psutil.Process) -> None:
    """Wait until a process has exited. Some builds of Python for Linux, such as conda-forge's, lack `os.pidfd_open`."""
    with trio.fail_after(HANG_TIMEOUT_SECONDS), suppress(psutil.NoSuchProcess):
        while process.status() != psutil.STATUS_ZOMBIE:  # noqa: ASYNC110
            await trio.sleep(0.01)


async def test_executor_process_exits_with_its_parent(tmp_path):
    script = """
        import sys, trio
        from pathlib import Path
        from node.executors.link import ExecutorLink
        from tests.shard.executor.support import make_genesis

        async def main():
            async with trio.open_nursery() as nursery:
                link = ExecutorLink(make_genesis(), 0, Path(sys.argv[1]))
                await link.start(nursery)
                print(link.process_id, flush=True)
                await trio.sleep_forever()

        trio.run(main)
    """
    root = Path(link_module.__file__).parents[2]
    command = [sys.executable, "-c", textwrap.dedent(script), str(tmp_path / "shard")]
    environment = {**os.environ, "PYTHONPATH": str(root)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as parent:  # noqa: ASYNC220
        child = psutil.Process(int(await trio.to_thread.run_sync(parent.stdout.readline)))
        parent.kill()
        await exit_of(child)


async def test_cancelling_the_nursery_stops_the_executor_process(tmp_path):
    with trio.CancelScope() as scope:
        async with trio.open_nursery() as nursery:
            executor = make("link", tmp_path)
            await executor.start(nursery)
            process = psutil.Process(executor.process_id)
            scope.cancel()
    await exit_of(process)
    assert executor.process_id is None

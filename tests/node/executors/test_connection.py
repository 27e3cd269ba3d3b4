"""A child process that writes an invalid response counts as lost, and does not crash the node."""

import sys

import msgspec
import pytest
import trio
import trio.testing

from node.executors import connection, process, wire
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Code, Receipt
from node.executors.requests.work import SetFinalized
from primitives.errors import ExecutorLost
from shard.views import LogFilter
from tests.waiting import HANG_TIMEOUT_SECONDS

ANSWER = wire.frame(wire.ResponseFrame(wire.OPENING_ID + 1, None, wire.msgspec.Raw(wire.encode("no head"))))
GARBAGE = {
    "no frame": b"\xff" * 64,
    "no message": (4).to_bytes(4, "big") + b"\xc1\xc1\xc1\xc1",
    "no such error": wire.frame(wire.ResponseFrame(1, wire.Failure("InvalidWeather", "rain", "", {}), wire.msgspec.Raw(wire.encode(None)))),
    "another type": ANSWER,
}
CHILD = "import sys; sys.stdout.buffer.write(bytes.fromhex(sys.argv[1])); sys.stdout.flush(); sys.stdin.buffer.read()"
WITNESS = """
import msgspec, sys
heard = []
while prefix := sys.stdin.buffer.read(4):
    number, kind, _ = msgspec.msgpack.decode(sys.stdin.buffer.read(int.from_bytes(prefix, "big")))
    heard.append((kind, number))
    if kind == "Code":
        answer = msgspec.msgpack.encode((number, None, msgspec.msgpack.encode(heard)))
        sys.stdout.buffer.write(len(answer).to_bytes(4, "big") + answer)
        sys.stdout.flush()
"""
"""A child that responds only to `Code`, with the list of requests that it has received."""


@pytest.fixture
def start(monkeypatch):
    """Return a factory for connections whose child runs a given Python program."""

    def make(program, *arguments):
        with monkeypatch.context() as patch:
            patch.setattr(process, "COMMAND", [sys.executable, "-c", program, *arguments])
            return connection.Connection("the executor under test", process.spawn())

    return make


@pytest.fixture
def child(start):
    """Return a factory for connections whose child writes the given bytes and then stays silent."""
    return lambda said: start(CHILD, said.hex())


@pytest.mark.parametrize("said", GARBAGE.values(), ids=GARBAGE.keys())
async def test_garbage_response_to_the_open_request_raises_an_executor_lost_error(child, said):
    opened = child(said)
    try:
        with trio.fail_after(HANG_TIMEOUT_SECONDS), pytest.raises(ExecutorLost):
            await opened.open(wire.Opening(b"{}", 0, "", 1, "fast", 1))
    finally:
        await opened.close()


@pytest.mark.parametrize("said", GARBAGE.values(), ids=GARBAGE.keys())
async def test_garbage_response_ends_the_child_and_fails_pending_requests(child, said):
    running = child(said)
    lost = []

    async def ask():
        with pytest.raises(ExecutorLost):
            await running.request(SetFinalized(1))
        lost.append(True)

    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(ask)
            await running.run()
            await running.close()
    assert lost == [True]
    assert running.process.poll() is not None


async def heard_by(witness):
    return msgspec.msgpack.decode(await witness.request(Code("latest", bytes(20))))


@pytest.mark.parametrize(("request_", "is_withdrawn"), [(Logs(LogFilter()), True), (Receipt(bytes(32)), True), (SetFinalized(1), False)])
async def test_cancelled_request_is_withdrawn_from_the_executor_unless_it_is_a_write(start, request_, is_withdrawn):
    witness, asking = start(WITNESS), trio.CancelScope()

    async def ask(task_status):
        with asking:
            task_status.started()
            await witness.request(request_)

    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(witness.run)
            await nursery.start(ask)
            await trio.testing.wait_all_tasks_blocked()
            assert await heard_by(witness) == [[type(request_).__name__, 1], ["Code", 2]]
            asking.cancel()
            await trio.testing.wait_all_tasks_blocked()
            assert (await heard_by(witness))[2:] == ([["withdraw", 1]] if is_withdrawn else []) + [["Code", 3]]
            nursery.cancel_scope.cancel()
        await witness.close()


async def test_read_cancelled_before_sending_is_never_sent(start):
    witness = start(WITNESS)
    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        for request in (Receipt(bytes(32)), SetFinalized(1)):
            with trio.CancelScope() as asking:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(witness.request, request)
                    await trio.testing.wait_all_tasks_blocked()
                    asking.cancel()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(witness.run)
            assert await heard_by(witness) == [["SetFinalized", 2], ["Code", 3]]
            nursery.cancel_scope.cancel()
        await witness.close()


async def test_every_cancellation_reaches_the_executor_even_when_the_send_queue_is_full(start):
    witness, asking = start(WITNESS), trio.CancelScope()
    count = 3 * connection.OUTBOX_FRAMES_MAX

    async def ask_many():
        with asking:
            async with trio.open_nursery() as nursery:
                for _ in range(count):
                    nursery.start_soon(witness.request, Receipt(bytes(32)))

    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(witness.run)
            nursery.start_soon(ask_many)
            await trio.testing.wait_all_tasks_blocked()
            assert len(await heard_by(witness)) == count + 1
            asking.cancel()
            await trio.testing.wait_all_tasks_blocked()
            withdrawn = [number for kind, number in await heard_by(witness) if kind == "withdraw"]
            assert sorted(withdrawn) == list(range(1, count + 1))
            nursery.cancel_scope.cancel()
        await witness.close()

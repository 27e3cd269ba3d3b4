"""Closing the call gate waits for running calls and delays new ones. Both waits time out."""

import pytest
import trio
import trio.testing

from node.backend.call_gate import GATE_TIMEOUT_SECONDS, CallGate
from primitives.errors import Busy
from tests.node.rpc.fake import Client


async def test_closing_the_call_gate_waits_for_running_calls_and_delays_new_ones(autojump_clock):
    gate, told = CallGate(), []

    async def call(name, seconds):
        async with gate.passed():
            told.append(name)
            await trio.sleep(seconds)
            told.append(f"{name} ends")

    async def close():
        async with gate.closed():
            told.append("closed")
            await trio.sleep(2)
            told.append("opened")

    async with trio.open_nursery() as nursery:
        nursery.start_soon(call, "first", 3)
        await trio.sleep(1)
        nursery.start_soon(close)
        await trio.sleep(1)
        nursery.start_soon(call, "second", 0)
    assert told == ["first", "first ends", "closed", "opened", "second", "second ends"]


async def test_entering_or_closing_the_call_gate_times_out_with_a_busy_error(autojump_clock):
    gate = CallGate()
    async with trio.open_nursery() as nursery:
        passed = trio.Event()

        async def stay():
            async with gate.passed():
                await passed.wait()

        nursery.start_soon(stay)
        await trio.testing.wait_all_tasks_blocked()
        began = trio.current_time()
        with pytest.raises(Busy, match="still running"):
            async with gate.closed():
                raise AssertionError("somebody is within")
        assert trio.current_time() - began == GATE_TIMEOUT_SECONDS
        passed.set()
    async with gate.closed():
        with pytest.raises(Busy, match="being taken or restored"):
            async with gate.passed():
                raise AssertionError("it is closed")


async def test_reads_get_a_busy_error_during_a_snapshot_but_dev_controls_work(autojump_clock):
    client = Client()
    gate = client.app._addresses["/shard/0"]._context.call_gate
    async with gate.closed():
        assert await client.result("dev_mine", 2) == "0xc"
        refused = await client.error("eth_getBalance", "0x" + "00" * 20)
        assert refused == (-32005, "busy: a snapshot is being taken or restored, try again")
    assert await client.result("eth_getBalance", "0x" + "00" * 20) == "0x0"
    assert client.observer.limits == ["door_seconds_max"]

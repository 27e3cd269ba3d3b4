"""Large responses are rendered in parts, yielding to the event loop in between."""

import json

import msgspec
import pytest
import trio

from node.rpc import render
from node.rpc.limits import ITEMS_PER_TURN
from shard.views import LogView
from tests.node.rpc.fake import CONTRACT, TOPIC, Client, FakeShard


class Turns(trio.abc.Instrument):
    """Counts the items rendered in each turn of the event loop."""

    def __init__(self, monkeypatch) -> None:
        self.stretches = [0]
        encode = render._encode

        def counted(value):
            self.stretches[-1] += 1
            return encode(value)

        monkeypatch.setattr(render, "_encode", counted)

    def before_io_wait(self, timeout) -> None:
        self.stretches.append(0)

    def __enter__(self):
        trio.lowlevel.add_instrument(self)
        return self

    def __exit__(self, *_) -> None:
        trio.lowlevel.remove_instrument(self)


def log(place: int, size: int = 1) -> LogView:
    return LogView(CONTRACT, (TOPIC,), bytes(size), 5, b"\x05" * 32, b"\x0a" * 32, 0, place, 7)


async def test_render_logs_produces_a_json_array():
    assert bytes(await render.render_logs([])) == b"[]"
    logs = [log(0), log(1)]
    assert json.loads(bytes(await render.render_logs(logs))) == [render.render_log(one) for one in logs]


@pytest.mark.parametrize("count", [1, ITEMS_PER_TURN, 3 * ITEMS_PER_TURN + 1])
async def test_rendering_many_logs_yields_to_the_event_loop(monkeypatch, count):
    with Turns(monkeypatch) as turns:
        await render.render_logs([log(i) for i in range(count)])
    assert sum(turns.stretches) == count
    assert max(turns.stretches) <= ITEMS_PER_TURN


async def test_logs_of_many_receipts_together_stay_within_the_bytes_of_a_turn(monkeypatch):
    view = next(iter(FakeShard().receipts.values()))
    size = render.RENDERED_BYTES_PER_TURN // 16
    with Turns(monkeypatch) as turns:
        await render.render_receipts([msgspec.structs.replace(view, logs=(log(0, size),))] * ITEMS_PER_TURN)
    assert max(turns.stretches) * 2 * size <= render.RENDERED_BYTES_PER_TURN


async def test_rendering_large_logs_yields_to_the_event_loop_more_often(monkeypatch):
    monkeypatch.setattr(render, "RENDERED_BYTES_PER_TURN", 4000)
    with Turns(monkeypatch) as turns:
        await render.render_logs([log(i, 1000) for i in range(10)])
    assert (sum(turns.stretches), max(turns.stretches)) == (10, 2)


async def test_rendered_logs_are_pre_encoded_json():
    assert isinstance(await render.render_logs([log(0)]), msgspec.Raw)
    receipt = await render.render_receipt(next(iter(FakeShard().receipts.values())))
    assert isinstance(receipt["logs"], msgspec.Raw)


async def test_rendering_many_receipts_without_logs_yields_to_the_event_loop(monkeypatch):
    view = msgspec.structs.replace(next(iter(FakeShard().receipts.values())), logs=())
    rendered = []
    quantity = render.quantity
    monkeypatch.setattr(render, "quantity", lambda value: rendered.append(1) or quantity(value))
    with Turns(monkeypatch) as turns:
        await render.render_receipts([view] * (2 * ITEMS_PER_TURN))
    assert len(rendered) == 2 * ITEMS_PER_TURN
    assert len(turns.stretches) - 1 >= 2


async def test_logs_reach_the_client_through_both_block_receipts_and_get_logs():
    client = Client()
    receipts = await client.result("eth_getBlockReceipts", "0x5")
    assert [len(receipt["logs"]) for receipt in receipts] == [1] * len(receipts)
    assert (await client.result("eth_getLogs", {}))[0]["address"] == "0x" + CONTRACT.hex()

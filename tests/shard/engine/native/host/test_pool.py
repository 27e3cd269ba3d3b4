"""An arena keeps a bounded amount of code and memory between messages, and nothing else of them."""

import pytest

from shard.engine.native.host import arena, pool
from shard.engine.native.machine.code import room_for_code
from tests.shard.engine.fast.both import RETURN_MEMORY, Both, request

PLACES = [bytes([0xE0 + i]) * 20 for i in range(5)]
TARGET = PLACES[0]


@pytest.fixture(autouse=True)
def own_arenas(monkeypatch):
    monkeypatch.setattr(pool, "IDLE_ARENAS", type(pool.IDLE_ARENAS)())


def test_full_code_cache_is_emptied_and_each_dropped_contract_is_reported_once(monkeypatch):
    monkeypatch.setattr(arena, "CACHED_CODE_BYTES_MAX", 2 * room_for_code(9))
    # The codes have the same size, but different jump destinations.
    both = Both({place: f"60{3 + i:02x}56" + "00" * i + "5b" + "00" * (5 - i) for i, place in enumerate(PLACES)})
    for place in PLACES:
        assert both.call(place).success
    assert [both.fast.engine.take_evictions() for _ in range(2)] == [3, 0]


@pytest.mark.parametrize("code", [f"63{pool.KEPT_BYTES_MAX:08x}51", "5b5f56"], ids=["much memory", "much gas"])
def test_arena_is_given_back_to_the_system_after_a_large_message(code):
    shard = Both({TARGET: code, PLACES[1]: "00"}).fast
    for to, kept in ((PLACES[1], 1), (TARGET, 0)):
        shard.engine.call(shard.root, shard.context(), request(to, 40_000_000))
        assert len(pool.IDLE_ARENAS) == kept


def test_message_sees_nothing_of_the_previous_one():
    writing = "5f195f52" + "5f195f55" + "5f195f5d" + "60aa3150" + "5f5fa0" + RETURN_MEMORY
    reading = "5f51" + "5f54" + "5f5c" + "3d" + "60aa3150" + "5a" + "5952" * 5 + RETURN_MEMORY
    both = Both({TARGET: f"3660{4 + len(reading) // 2:02x}57{reading}5b{writing}"})
    before = both.call(TARGET)
    assert both.call(TARGET, data=b"\1").success
    assert both.call(TARGET) == before

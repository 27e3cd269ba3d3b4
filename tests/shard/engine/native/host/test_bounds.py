"""A message that reaches a limit of the arena runs again on the reference engine. It gives that engine's result, and counts one rerun."""

import pytest

from shard.contracts import MOVER
from shard.engine.native.host import pool, runner
from shard.engine.native.host.arena import cell_of, register
from shard.engine.native.host.execution import FRAME, SUBJECT
from shard.engine.native.host.reads import read_address
from shard.engine.native.host.start import GAS_MAX
from shard.engine.native.machine import layout
from shard.engine.native.machine.records import Frame, Storage
from shard.engine.native.machine.steps import Step
from shardnet.dev.output.engine import RecordingEngine
from tests.shard.engine.fast.both import Both
from tests.shard.engine.native.host.support import CLOSE, LAST, changing

ROOM_BYTES = 3000
"""What a test leaves of a region. Really filling one would take the reference engine minutes."""
GAS = 3_000_000
FILLERS = {
    "accounts": ("accounts_end", layout.ACCOUNTS_END, "5a3150" * 30),
    "slots": ("slots_end", layout.SLOTS_END, "5a5450" * 30),
    "transient slots": ("slots_end", layout.SLOTS_END, "5a5a5d" * 30),
    "journal": ("journal_end", layout.JOURNAL_END, "5a5a5d" * 70),
    "logs": ("logs_end", layout.LOGS_END, "60205fa0" * 40),
    "one large log": ("logs_end", layout.LOGS_END, f"61{ROOM_BYTES:04x}5fa0"),
    "memory": ("memory", layout.MEMORY_END, f"61{ROOM_BYTES:04x}51"),
    "init code": ("memory", layout.MEMORY_END, f"61{ROOM_BYTES // 2:04x}5f5ff0"),
    "trace": ("trace_end", layout.TRACE_END, "60205fa0" * 40),
}
"""For each region: the field that points into it, its end, and code that needs more than `ROOM_BYTES` of it."""


@pytest.fixture(autouse=True)
def own_arenas(monkeypatch):
    monkeypatch.setattr(pool, "IDLE_ARENAS", type(pool.IDLE_ARENAS)())


def almost_full(monkeypatch, name: str) -> Both:
    """Return shards on which the last callee finds a region almost full, and then fills it. Its BALANCE gives the signal."""
    field, end, code = FILLERS[name]
    read_balance, give_up = (runner._HANDLERS[step] for step in (Step.READ_BALANCE, Step.LIMIT))

    def fill(execution):
        frame = Frame(execution.cells[FRAME])
        if read_address(execution.memory, execution.cells[SUBJECT]) == (b"\xee".rjust(20, b"\0"),):
            execution.cells[cell_of(frame, field) if field == "memory" else register(field)] = end - ROOM_BYTES
        return read_balance(execution)

    def check_and_give_up(execution):
        assert execution.cells[register("memory_peak" if field == "memory" else field)] <= end
        return give_up(execution)

    monkeypatch.setitem(runner._HANDLERS, Step.READ_BALANCE, fill)
    monkeypatch.setitem(runner._HANDLERS, Step.LIMIT, check_and_give_up)
    return changing("60ee3150" + code)


def assert_each_run_is_repeated_once(both: Both, gas: int = GAS) -> None:
    assert both.call(MOVER, gas, CLOSE, 9).success
    assert both.counts.reruns == 1
    both.trace(MOVER, gas, CLOSE, 9)
    assert both.counts.reruns == 2
    assert both.mine(MOVER, gas, CLOSE, 9).outcomes[0].status
    assert both.counts.reruns == 3


@pytest.mark.parametrize("name", [name for name in FILLERS if name != "trace"])
def test_full_region_gives_the_reference_result_after_creations_a_move_and_replay(monkeypatch, name):
    assert_each_run_is_repeated_once(almost_full(monkeypatch, name))


def test_full_trace_gives_the_reference_trace(monkeypatch):
    both = almost_full(monkeypatch, "trace")
    both.trace(MOVER, GAS, CLOSE, 9)
    assert both.counts.reruns == 1


def test_same_transaction_needs_no_rerun_with_enough_room():
    both = changing("".join(code for _, _, code in FILLERS.values()))
    outcome = both.mine(MOVER, GAS, CLOSE, 9).outcomes[0]
    assert [int.from_bytes(log.topics[1]) for log in outcome.logs[:7]] == [1, 0, 1, 1, 1, 0, 1], "the results of its calls"
    assert both.counts.reruns == 0


def test_too_many_storages_give_the_reference_result(monkeypatch):
    monkeypatch.setattr(layout, "STORAGES_END", layout.STORAGES + 20 * Storage.SIZE)
    assert_each_run_is_repeated_once(changing("5a3b50" * 20))


def test_too_much_code_gives_the_reference_result(monkeypatch):
    monkeypatch.setattr(layout, "CODES_END", layout.CODES + 10_000)
    assert_each_run_is_repeated_once(changing("00" * 10_000))


def test_frame_memory_is_native_up_to_its_limit():
    last_byte = layout.FRAME_MEMORY_BYTES_MAX - 1
    for offset, reruns in ((last_byte, 0), (last_byte + 1, 1)):
        both = changing(f"600163{offset:08x}53")
        assert both.call(MOVER, 2**32, CLOSE, 9).failed_calls == 2, "FAILING and Replay"
        assert both.counts.reruns == reruns


def test_too_much_call_data_or_precompile_output_gives_the_reference_result(monkeypatch):
    """Only the host sees the lower limit, so the contract can give the identity precompile more than that."""
    monkeypatch.setattr(layout, "FRAME_MEMORY_BYTES_MAX", 1000)
    both = Both({LAST: "5f5f5f355f60045afa" + "3d5ff3"})
    for size, data_size, reruns in ((1000, 32, 0), (1001, 32, 1), (0, 1001, 2)):
        assert len(both.call(LAST, data=size.to_bytes(32).ljust(data_size, b"\0")).output) == size
        assert both.counts.reruns == reruns


def test_more_gas_than_an_int_holds_gives_the_reference_result():
    both = Both({LAST: "5a5f5260205ff3"})
    for gas, reruns in ((GAS_MAX, 0), (GAS_MAX + 1, 1)):
        assert int.from_bytes(both.call(LAST, gas + 21_000).output) == gas - 2
        assert both.counts.reruns == reruns


def records_of(both: Both):
    """Return what `dev` records of the transaction."""
    shard, executed = both.fast, []
    block = RecordingEngine(shard.parameters, 0, shard.nodes, print).begin(shard.root, shard.context())
    block.on_finish = executed.append
    shard.send(block, 0, MOVER, 9, CLOSE, GAS)
    block.finish()
    [(_, records)] = executed
    return records


@pytest.mark.parametrize("cause", ["a full region", "no native code"])
def test_dev_records_console_calls_and_creations_once_on_the_reference_engine(monkeypatch, cause):
    expected = records_of(changing("60ee3150" + FILLERS["logs"][2]))
    assert [(len(record.console), len(record.created)) for record in expected] == [(1, 1)]
    both = almost_full(monkeypatch, "logs")
    if cause == "no native code":
        pool.IDLE_ARENAS.clear()
        monkeypatch.setattr(pool, "load_interpreter", lambda: None)
    assert records_of(both) == expected


def test_everything_works_without_native_code(monkeypatch):
    monkeypatch.setattr(pool, "load_interpreter", lambda: None)
    both = changing()
    both.call(MOVER, GAS, CLOSE, 9)
    both.trace(MOVER, GAS, CLOSE, 9)
    both.mine(MOVER, GAS, CLOSE, 9)
    both.mine(None, GAS, bytes.fromhex("60015ff3"))
    assert (both.counts.messages, both.counts.reruns) == (0, 0)


def test_asking_for_the_size_of_code_takes_no_room_in_the_arena():
    large = {bytes([0xB0 + i]) * 20: bytes([i]) * (24_000 + i) for i in range(3)}
    both = Both({LAST: "".join(f"73{place.hex()}3b5f5fa1" for place in large), **large})
    logs = both.mine(LAST).outcomes[0].logs
    assert [int.from_bytes(log.topics[0]) for log in logs] == [24_000, 24_001, 24_002]
    assert not pool.IDLE_ARENAS[-1].codes.keys() & set(large.values())

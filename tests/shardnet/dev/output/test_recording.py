"""Recording changes no result, and its memory is bounded."""

import logging
import os

from primitives.evm.proxies import IMPLEMENTATION_SLOT
from shard.engine.fast import FastEngine
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.console import CONSOLE
from shardnet.dev.output import printer
from shardnet.dev.output.engine import RecordingEngine
from shardnet.dev.output.lines import format_record
from shardnet.dev.output.printer import PrintedLog, Printer
from shardnet.dev.output.records import CONSOLE_BYTES_MAX, RECORD_BYTES, Record
from tests.shard.engine.support import Shard, address
from tests.shardnet.client.test_decoding import COLLIDING, SLOT_PROXY, clone_of, returning
from tests.shardnet.dev.output.support import LOGGER, SHOP, creation_of, logging_call

AT, PROXY, LOOP, UNDONE = (bytes([byte]) * 20 for byte in (0xA1, 0xA2, 0xA3, 0xA4))
CONTRACTS = {
    AT: LOGGER,
    PROXY: bytes.fromhex(f"365f5f375f5f365f5f73{AT.hex()}5af100"),  # passes its call data on, and ignores a failure
    LOOP: bytes.fromhex(f"5b5f5f6140005f73{CONSOLE.hex()}5afa505f56"),  # logs 16 KiB until it runs out of gas
    UNDONE: bytes.fromhex("365f5f37365f5ff05f5ffd"),  # creates a contract from its call data, and reverts
}
CALLS = [
    (AT, logging_call("plain")),
    (AT, logging_call("failing", fails=True)),
    (PROXY, logging_call("caught", fails=True)),
    (CONSOLE, logging_call("direct")[1:]),
    (None, creation_of(LOGGER)),
    (None, creation_of(b"\xef")),
    (UNDONE, creation_of(LOGGER)),
    (None, SHOP.bytecode),
    (address(1), b""),
    (LOOP, b""),
]


def execute(engine):
    shard = Shard(CONTRACTS, engine=engine)
    block = shard.begin()
    executed = []
    block.on_finish = executed.append
    for to, data in CALLS:
        shard.send(block, 0, to, data=data, gas=50_000 if to == LOOP else 2_000_000)
    return shard.finish(block), executed


def test_recording_engine_gives_the_same_block_result_as_the_fast_engine():
    result, [(_, records)] = execute(lambda parameters, shard, reader, _: RecordingEngine(parameters, shard, reader, print))
    assert result == execute(FastEngine)[0]
    assert [len(record.console) for record in records[:4]] == [1] * 4
    assert [record.error for record in records if record.error] == [
        "execution reverted",
        "invalid code: must not begin with 0xef",
        "execution reverted",
        "out of gas",
    ]
    assert [len(record.created) for record in records[4:8]] == [1, 0, 0, 1]
    assert not any(record.lacks_code for record in records if record.to != CONSOLE)
    assert records[-1].console_bytes == CONSOLE_BYTES_MAX
    assert "more console.log calls left out" in format_record(records[-1], Abis)


def test_full_output_queue_drops_records_and_reports_the_count(monkeypatch):
    monkeypatch.setattr(printer, "QUEUE_BYTES_MAX", 3 * RECORD_BYTES)
    reading, writing = os.pipe()
    output, dropped = Printer(writing, lambda: Abis(problems=["a.json is bad"])), []
    output.on_drop = dropped.append
    output.add([Record("eth_call", sender=AT, to=AT, error="out of gas")] * 5)
    output.close()
    os.close(writing)
    with open(reading) as pipe:
        text = pipe.read()
    assert (text.count("eth_call"), text.count("warning: a.json is bad"), dropped) == (3, 1, ["output_queue_bytes_max"] * 2)
    assert text.endswith("lacks 2 records here\n")


def test_log_lines_wait_in_the_queue_while_a_non_blocking_pipe_is_full():
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    output = Printer(writing, Abis)
    for _ in range(4):
        PrintedLog(output).handle(logging.makeLogRecord({"msg": "x" * 50_000, "levelname": "WARNING"}))
    with open(reading) as pipe:
        assert [pipe.readline().count("x") for _ in range(4)] == [50_000] * 4
    output.close()
    os.close(writing)


def test_a_closed_pipe_ends_the_output_quietly():
    reading, writing = os.pipe()
    os.close(reading)
    output = Printer(writing, Abis)
    output.add([Record("eth_call", sender=AT, to=AT)])
    output._thread.join()
    output.add([Record("eth_call", sender=AT, to=AT)])
    assert output._queue == []
    os.close(writing)


def test_call_through_proxy_is_printed_with_abi_of_implementation():
    codes = [bytes.fromhex(returning(number)) for number in (1, 2, 3)]
    abis = Abis([Contract(entry["name"], (entry,), deployed=code.hex()) for entry, code in zip(COLLIDING, codes, strict=False)])
    stores_slot = bytes.fromhex(f"73{AT.hex()}7f{IMPLEMENTATION_SLOT.hex()}55{SLOT_PROXY}")
    contracts = {AT: codes[1], PROXY: bytes.fromhex(clone_of(AT.hex())), LOOP: stores_slot, UNDONE: codes[2]}
    shard = Shard(contracts, engine=lambda parameters, shard, reader, _: RecordingEngine(parameters, shard, reader, print))
    block, executed = shard.begin(), []
    block.on_finish = executed.append
    for to in contracts:
        shard.send(block, 0, to, data=bytes.fromhex("42966c68") + bytes(32), gas=200_000)
    shard.finish(block)
    calls = [format_record(record, lambda: abis).splitlines()[2] for record in executed[0][1]]
    assert ["collate_propagate_storage(" in call for call in calls] == [True, True, True, False]
    assert ["ambiguous" in call for call in calls] == [False, False, False, True]


def test_transfer_that_cannot_pay_for_its_new_recipient_is_recorded_as_out_of_gas():
    shard = Shard(engine=lambda *arguments: RecordingEngine(*arguments[:3], print), rules_version=3, amsterdam_time=0)
    block, executed = shard.begin(), []
    block.on_finish = executed.append
    shard.send(block, 0, AT, value=1, gas=21_000)
    shard.finish(block)
    assert [record.error for record in executed[0][1]] == ["out of gas"]

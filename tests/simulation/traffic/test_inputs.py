"""Reading traffic and homes from files, and generating traffic."""

import gzip
import tracemalloc
from collections import Counter

import pytest

from primitives.errors import InvalidConfig
from primitives.support import tables
from shardnet.simulator.traffic import trace
from shardnet.simulator.traffic.generated import generate_traffic
from shardnet.simulator.traffic.homes import home_by_hash, read_homes
from shardnet.simulator.traffic.trace import Traffic, read_trace

ALICE, BOB = b"\xaa" * 20, b"\xbb" * 20
A, B = "0x" + ALICE.hex(), "0x" + BOB.hex()
XBLOCK = f"blockNumber,from,to,toCreate,toIsContract\n1,{A},{B},None,1\n1,{B},None,{A},0\n2,{B},{A},None,0\n"
ETL = f"hash,from_address,to_address,input\n0x01,{A},{B},0x{'00' * 100_000}\n0x02,{B},,0x60\n0x03,{B},{A},0x\n"
EXPECTED = Traffic([(ALICE, BOB), (BOB, BOB), (BOB, ALICE)], calls=1, creations=1)
SAVED = {
    "plain": str.encode,
    "gzip": lambda text: gzip.compress(text.encode()),
    "upper case": lambda text: text.upper().encode(),
    "semicolons": lambda text: ("sep=;\n" + text.replace(",", ";")).encode("utf-8-sig"),
    "tabs": lambda text: text.replace(",", "\t").replace("\n", "\r\n").encode("utf-16"),
    "padded": lambda text: text.replace(",", " , ").replace("\n", "\n\n").encode(),
    "title": lambda text: ("Transactions from März to May\n" + text).encode("cp1252"),
}


@pytest.fixture
def save(tmp_path):
    def write(content):
        path = tmp_path / "input.csv"
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path

    return write


@pytest.mark.parametrize("form", SAVED)
@pytest.mark.parametrize("text", [XBLOCK, ETL], ids=["xblock", "etl"])
def test_trace_is_the_same_however_it_was_saved(save, text, form):
    assert read_trace(save(SAVED[form](text)), None) == EXPECTED


BAD_TRACES = {
    "line 5 .* '0xaa' as its receiver": XBLOCK + f"3,{A},0xaa,None,0\n",
    "line 5 .* has no sender": XBLOCK + f"3,,{A},None,0\n",
    "line 5 .* ends before its receiver": XBLOCK + f"3,{A}",
    "line 5 .* no receiver": XBLOCK + f"3,{A},0x",
    "line 5 .* fewer cells": XBLOCK + f"{A},{B},None,0\n",
    "line 1 .* too long for a header": "to " + "from " * 4000,
    "is JSON": f'{{"from_address": "{A}", "to_address": "{B}"}}\n' * 2,
    "line 5 .* more cells": XBLOCK + f"3,{A},,{B},None,0\n",
    "line 5 .* not valid CSV": XBLOCK + f'3,{A},{B},"None,0\n4,{A},{B},None,0\n',
    "line 4 .* 'x' as its sender": f'from,to,note\n{A},{B},"two\nlines"\nx,{B},\n',
    "line 1 .* 2 columns for 'to'": "from,to,to_address\n",
    "line 1 .* data before any header": f"{A},{B}\n",
    "has no header": "",
    "has no transactions": "from,to\n",
    "damaged or cut off": gzip.compress(XBLOCK.encode())[:-12],
    "unpack it": b"PK\x03\x04" + bytes(40),
}


@pytest.mark.parametrize("message", BAD_TRACES)
def test_bad_trace_is_refused_with_its_line(save, message):
    with pytest.raises(InvalidConfig, match=message):
        read_trace(save(BAD_TRACES[message]), None)


def test_rest_of_a_trace_is_neither_read_nor_held(save):
    path = save(gzip.compress(XBLOCK.encode() + b"not a row\n" * 1_000_000, 1))
    read_trace(path, 1)  # The first read loads the tables of chardet.
    tracemalloc.start()
    try:
        assert read_trace(path, 3) == EXPECTED
        assert tracemalloc.get_traced_memory()[1] < 1_000_000
    finally:
        tracemalloc.stop()


def test_sizes_of_a_file_and_a_row_are_limited(save, monkeypatch):
    monkeypatch.setattr(trace, "WHOLE_FILE_ROWS_MAX", 2)
    with pytest.raises(InvalidConfig, match="say how many"):
        read_trace(save(XBLOCK), None)
    monkeypatch.setattr(tables, "ROW_CHARACTERS_MAX", 150_000)
    with pytest.raises(InvalidConfig, match=r"line 2 .* over 150,000"):
        read_trace(save(ETL), 1)


@pytest.mark.parametrize(
    "text", [f"{A},1\n{B},0\n", f"{A[2:]} 1\n", f"Homes\n{A},1.000E+00\n", f"id;Shard;Address\n0;1.0;{A.upper()}\n1;0;{B}\n"]
)
def test_homes_are_kept_only_for_the_addresses_of_the_traffic(save, text):
    assert read_homes(save(text), 2, {ALICE}) == {ALICE: 1}


BAD_HOMES = {
    "line 2 .* from 0 to 1": f"{A},1\n{B},2\n",
    "line 1 .* '-1' as its shard": f"{A},-1\n",
    "line 1 .* '1.5e0' as its shard": f"{A},1.5e0\n",
    "line 1 .* 'bob' as its address": f"bob,0\n{A},1\n",
    "line 2 .* second home": f"{A},1\n{A},0\n",
    "line 1 .* before any header": f"{A},0,1\n",
    "no address of the replayed": f"{B},1\n",
}


@pytest.mark.parametrize("message", BAD_HOMES)
def test_bad_homes_are_refused(save, message):
    with pytest.raises(InvalidConfig, match=message):
        read_homes(save(BAD_HOMES[message]), 2, {ALICE})


def test_homes_may_be_an_export_of_postgresql(save):
    assert read_homes(save(f" address | shard \n---+---\n \\x{ALICE.hex()} | 1\n(1 row)\n"), 2, {ALICE}) == {ALICE: 1}


def crossing_percent(traffic, shards):
    return 100 * sum(home_by_hash(one, shards) != home_by_hash(other, shards) for one, other in traffic.transfers) / len(traffic.transfers)


@pytest.mark.parametrize("shards", [1, 2, 3, 4, 8, 16])
def test_uniform_traffic_crosses_as_often_as_chance_predicts(shards):
    assert crossing_percent(generate_traffic(1, 10_000, shards), shards) == pytest.approx(100 - 100 / shards, abs=2)


@pytest.mark.parametrize("percent", [0, 10, 100])
def test_generated_traffic_has_the_requested_crossings_and_skew(percent):
    traffic = generate_traffic(1, 5000, 4, percent, skew=1.0)
    assert crossing_percent(traffic, 4) == percent
    (_, first), (_, second) = Counter(sender for sender, _ in traffic.transfers).most_common(2)
    assert first / second == pytest.approx(2, rel=0.2)

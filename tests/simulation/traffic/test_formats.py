"""The files that other tools write, and the options that choose among their rows."""

import csv
import json
import tracemalloc
from pathlib import Path

import pytest

from primitives.errors import InvalidConfig
from shardnet.cli.main import main
from shardnet.cli.verify.traffic.rows import row_notes
from shardnet.simulator.traffic.generated import ACCOUNTS, generate_traffic
from shardnet.simulator.traffic.trace import LeftOut, Traffic, read_trace

ALICE, BOB, CAROL, NOBODY = b"\xaa" * 20, b"\xbb" * 20, b"\xcc" * 20, bytes(20)
A, B, C, ZERO = ("0x" + address.hex() for address in (ALICE, BOB, CAROL, NOBODY))
PAIRS = [(ALICE, BOB), (BOB, BOB), (BOB, ALICE), (ALICE, BOB)]
"""A call, a creation, a transfer, and the first row again."""


def by_position(sender, receiver, flags="0,0", created=""):
    return f",,,{sender},{receiver},{created},{flags},5,,,,,,,,,\n"


SAMPLE = by_position(A, B, "0,1") + by_position(B, "None", created=C) + by_position(B, A) + by_position(A, B, "0,1")
DUNE = f"from,to,data,type\n{A},{B},0x12,Legacy\n{B},<nil>,0x60,Legacy\n{B},{A},0x,Legacy\n{A},{B},0x12,Legacy\n"
COPY = DUNE.replace("0x", "\\x").replace("<nil>", "")
NOTED = COPY.replace("Legacy", '"opens', 1).replace("Legacy", 'closes"', 1)
PSQL = " " + NOTED.replace(",", " | ").replace("\n", "\n------+----+------+------\n", 1) + "(4 rows)\n\n"
FORMATS = {
    "BlockEmulator": SAMPLE,
    "BlockEmulator without its empty columns": "Sample\n" + SAMPLE.replace(",,,,,,,,,", "").replace(",", ";"),
    "BlockEmulator-X": ",,,sender,recipient,,0,0,amount,,,,,,,,,\n" + SAMPLE,
    "BlockEmulator-X from a spreadsheet": (",,,sender,recipient,,0,0,amount\n" + SAMPLE).replace(",0,0", ",0.0,0.0"),
    "Dune's API": DUNE,
    "Dune's site": DUNE.replace("<nil>", ""),
    "COPY as CSV": COPY,
    "COPY as text": NOTED.replace("\\", "\\\\").replace(",,", ",\\N,").replace(",", "\t"),
    "COPY with booleans": f"from,to,to_is_contract\n{A},{B},t\n{B},,f\n{B},{A},f\n{A},{B},t\n",
    "psql": PSQL,
    "psql unaligned": COPY.replace(",", "|") + "(4 rows)\n",
    "sender and receiver": DUNE.replace("from,to", "Sender,Receiver").replace("0x12", "0x" + "12" * 10_000),
    "title in a spreadsheet": "Sample,2024,,,,,,,\n" + SAMPLE,
    "remark that looks like a header": DUNE.replace("from,to", "sender,recipient").replace("Legacy", "paid to Bob from Alice"),
    "title with other names": "sender,recipient\n" + DUNE,
}


@pytest.fixture
def read(tmp_path):
    def run(text, count=None, **options):
        (tmp_path / "input.csv").write_text(text)
        return read_trace(tmp_path / "input.csv", count, **options)

    return run


@pytest.mark.parametrize("name", FORMATS)
def test_each_format_gives_the_same_traffic(read, name):
    assert read(FORMATS[name]) == Traffic(PAIRS, calls=2, creations=1)


def test_internal_transactions_of_etherscan_are_not_those_of_their_parents(read):
    rows = [(A, B, "", "call"), (B, "", C, "create"), (B, A, "", "self-destruct"), (A, B, "", "call")]
    lines = [f'"{C}","{C}","{sender}","{receiver}","{created}","{kind}",""\n' for sender, receiver, created, kind in rows]
    header = '"ParentTxFrom","ParentTxTo","From","TxTo","ContractAddress","Type"\n'
    assert read(header + "".join(lines)) == Traffic(PAIRS, calls=None, creations=1)


def test_traces_of_ethereum_etl_lose_only_their_rows_without_a_sender(read):
    rows = [
        "from_address,to_address,input,trace_type,call_type",
        f",{A},,genesis,",
        f"{A},{B},0x12,call,call",
        f"{B},{C},0x12,call,delegatecall",
        f"{B},{C},0x60,create,",
        f"{B},,0x60,create,",
        f"{C},{A},,suicide,",
        f",{A},,reward,",
    ]
    traffic = read("\n".join(rows))
    pairs = [(ALICE, BOB), (BOB, CAROL), (BOB, CAROL), (BOB, BOB), (CAROL, ALICE)]
    assert traffic == Traffic(pairs, calls=2, creations=2, coinless=1, left_out=LeftOut(without_sender=2))
    assert list(row_notes(traffic, without_mints=False, plain_transfers=False)) == [
        "The replay leaves out 2 rows without a sender, such as rewards.",
        "Delegate and static calls move no coins, but are replayed too: these rows had 1.",
    ]


def test_names_of_columns_outrank_their_positions(read):
    assert read("a,b,c,recipient,sender,d,e,f,g\n" + by_position(A, B)).transfers == [(BOB, ALICE)]


def test_self_destruct_of_dune_has_its_accounts_in_other_columns(read):
    assert read(f"from,to,type,address,refund_address\n<nil>,<nil>,suicide,{C},{A}\n").transfers == [(CAROL, ALICE)]


@pytest.mark.parametrize("columns", ["data,note", "type,type", "sender,recipient"])
def test_columns_that_only_resemble_known_ones_change_nothing(read, columns):
    assert read(f"{columns},from,to\n2024-01-01,create,{A},{B}\n") == Traffic([(ALICE, BOB)], calls=None)


def test_type_and_data_count_only_if_they_are_those_of_a_trace(read):
    rows = "".join(f"{A},{B},{kind},\n" for kind in ("create_order", "create_0_1", "create2_0", "create"))
    assert read(f"from,to,type,data\n{rows}") == Traffic(4 * [(ALICE, BOB)], calls=None, creations=3)


REFUSED = [
    ("line 1 .* neither the names", f"a,b,c,to_addr,from_addr,d,e,f,g\n1,2,h,{B},{A},,0,0,5\n", {}),
    ("line 1 .* neither the names", by_position("alice", "bob") + SAMPLE, {}),
    ("line 2 .* data before any header", f"from,tx_to\n{A},{B}\n", {}),
    ("line 2 .* encloses later rows", NOTED.replace(",", "|"), {}),
    ("line 2 .* encloses later rows", NOTED.replace("\\x", "0x").replace(",", "\t"), {}),
    ("line 3 .* inside a cell", f" name | from | to | note\n--+--+--+--\n x|{C} | {A} | {B} | \n", {}),
    ("line 2 .* inside a cell", f"name|from|to|note\nx|{C}|{A}|{B}|\n".replace("0x", "\\x"), {}),
    ("line 2 .* whether its accounts", f"from,to,toIsContract\n{A},{B},\n", {"plain_transfers": True}),
    ("add a column fromIsContract", f"trace_address,from,to,to_is_contract\n0,{A},{B},0\n", {"plain_transfers": True}),
    ("2 columns for", f"from,to,toIsContract,fromIsContract,fromIsContract\n{A},{B},0,1,1\n", {"plain_transfers": True}),
    ("line 1 .* data before any header", f"1,2,0x01,{C},{A},{B},0,0,5\n", {}),  # XBlock's token transfers
    ("line 2 .* data before any header", f"from,tx_from,tx_to\n{A},{B},{C}\n", {}),
    ("line 1 .* 2 columns for 'to'", f"sender,recipient,receiver\n{A},{B},{C}\n", {}),
    ("line 3 .* 'x' as its sender", f"sender,recipient\n\nx,{B}\n", {}),
    ("line 1 .* 'x' as its receiver", by_position(A, "x") + SAMPLE, {}),
    ("line 5 .* BlockEmulator's columns", SAMPLE + by_position(A, B)[1:], {}),
    ("line 2 .* no sender", f"from,to,trace_type\n,{A},call\n", {}),
    ("only rows without a sender", f"from,to,trace_type\n,{A},reward\n", {}),
    ("add a column toIsContract", DUNE, {"plain_transfers": True}),
    ("add a column fromIsContract", f"tokenAddress,from,to,toIsContract\n{C},{A},{B},0\n", {"plain_transfers": True}),
    ("no plain transfers", by_position(A, A), {"plain_transfers": True}),
    ("only mints and burns", by_position(ZERO, A), {"without_mints": True}),
    ("only 4 transactions, .* lower --skip", SAMPLE, {"skip": 4}),
    ("only 1 transaction that the options keep", SAMPLE, {"skip": 10**30, "plain_transfers": True}),
]


@pytest.mark.parametrize(("message", "text", "options"), REFUSED, ids=range(len(REFUSED)))
def test_ambiguous_or_exhausted_file_is_refused_with_the_cause(read, message, text, options):
    with pytest.raises(InvalidConfig, match=message):
        read(text, **options)


MIXED = "".join(
    [
        by_position(ZERO, A),
        by_position(A, B),
        by_position(A, B, "1,0"),
        by_position(B, C),
        by_position(A, B, "0,1"),
        by_position(A, A),
        by_position(A, "None", created=C),
        by_position(B, ZERO),
        by_position(C, A),
        by_position(ZERO, ZERO),
    ]
)


def test_mints_and_burns_are_counted_or_left_out(read):
    traffic = read(MIXED)
    assert (len(traffic.transfers), traffic.mints(), traffic.burns()) == (10, 2, 1)
    assert list(row_notes(traffic, without_mints=False, plain_transfers=False)) == [
        "The zero address is replayed as one account, with 2 mints and 1 burn: --without-mints leaves them out."
    ]
    rest = read(MIXED, without_mints=True)
    assert (rest.transfers, rest.left_out) == ([pair for pair in traffic.transfers if NOBODY not in pair], LeftOut(mints_and_burns=3))


def test_plain_transfers_are_between_two_different_accounts_without_code(read):
    pairs = [(NOBODY, ALICE), (ALICE, BOB), (BOB, CAROL), (BOB, NOBODY), (CAROL, ALICE)]
    assert read(MIXED, plain_transfers=True) == Traffic(pairs, left_out=LeftOut(not_plain=5))
    assert read(FORMATS["COPY with booleans"], plain_transfers=True).transfers == [(BOB, ALICE)]


@pytest.mark.parametrize("count", [1, 2])
@pytest.mark.parametrize("filters", [{}, {"without_mints": True, "plain_transfers": True}])
def test_skipping_continues_where_a_count_has_ended(read, count, filters):
    whole, first, second = read(MIXED, **filters), read(MIXED, count, **filters), read(MIXED, skip=count, **filters)
    assert first.transfers + second.transfers == whole.transfers
    assert tuple(map(sum, zip(first.left_out, second.left_out, strict=True))) == whole.left_out


def test_skipped_rows_are_not_held(tmp_path, monkeypatch):
    monkeypatch.setattr("primitives.support.tables.detect_encoding", lambda start: "utf-8")  # Its scratch memory would hide the rows.
    path = tmp_path / "input.csv"
    path.write_text("from,to\n" + f"{A},{B}\n" * 3000 + f"{B},{C}\n")
    tracemalloc.start()
    try:
        assert read_trace(path, None, skip=3000).transfers == [(BOB, CAROL)]
        assert tracemalloc.get_traced_memory()[1] < 300_000
    finally:
        tracemalloc.stop()


def test_generated_traffic_continues_with_the_same_accounts_and_new_draws():
    first, second = generate_traffic(1, 4000, 2), generate_traffic(1, 4000, 2, skip=4000)
    assert len(first.addresses() | second.addresses()) <= ACCOUNTS
    assert sum(not set(one).isdisjoint(other) for one, other in zip(first.transfers, second.transfers, strict=True)) < 20


def simulate(capsys, options):
    with pytest.raises(SystemExit) as ended:
        main(["simulate", "--seed", "1", "--shards", "1", "--nodes", "1", *options.split()])
    return ended.value.code, *capsys.readouterr()


@pytest.mark.long
def test_command_reports_its_choice_of_rows_and_continues_their_numbers(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("input.csv").write_text(MIXED)
    code, output, _ = simulate(capsys, "--traffic input.csv --skip 1 --transactions 9 --without-mints --plain-transfers --out out --json")
    assert code == 0
    report = json.loads(output)
    assert report["rows"] == {"skipped": 1, "mints": 0, "burns": 0, "left_out": {"without_sender": 0, "mints_and_burns": 2, "not_plain": 4}}
    assert {
        "The replay starts after 1 transaction.",
        "--without-mints left out 2 rows from or to the zero address.",
        "--plain-transfers left out 4 rows with a contract, or from an account to itself.",
    } <= set(report["notes"])
    assert "only 2 transactions left" in report["warnings"][0]
    rows = csv.DictReader(Path("out/transactions.csv").read_text().splitlines())
    assert [(row["row"], row["from"], row["to"]) for row in rows] == [("2", B, C), ("3", C, A)]
    assert "starts after 7 transactions" in simulate(capsys, "--traffic uniform --skip 7 --transactions 1")[1]


@pytest.mark.parametrize("option", ["--without-mints", "--plain-transfers"])
def test_generated_traffic_has_no_rows_to_leave_out(capsys, option):
    code, _, error = simulate(capsys, f"--traffic uniform {option}")
    assert (code, "rows of a file" in error) == (2, True)

"""Which record an address shows, and how the folder stores, bounds and searches them."""

from unittest.mock import AsyncMock, Mock

import msgspec
import pytest

from node.rpc.errors import RateLimitError
from node.rpc.limits import BYTES_PER_CALL, CLIENT_CALLS_RATE
from node.verification import index, lookup, ranking, records
from node.verification.chain import Chain
from node.verification.index import main_name
from node.verification.messages import Record, VerificationError
from node.verification.origins import Target, fingerprint, origin_of
from tests.node.verification.support import VERSION

CODE = bytes(32)
A, B, C = (f"0x{digit * 40}" for digit in "abc")
GOLD = Target(0, A, b"gold runtime")
SILVER = Target(0, B, b"silver runtime")


def encoded(name, match, origin):
    fields = (name, "A.sol", match, VERSION, False, 200, "osaka", msgspec.Raw(b'"[]"'), msgspec.Raw(b'"{{}}"'))
    return msgspec.json.encode(Record(*fields, origin))


def add(store, name="Gold", target=GOLD, match="partial", creation=None, code=CODE):
    """Add a record whose sources compile to `creation`, which by default is the target's init code."""
    origin = origin_of(target, fingerprint(creation or target.init_code, b"runtime"))
    return store.add(code, encoded(name, match, origin), target)


def shown(store, target):
    choice = ranking.choose(store.index.of_code(CODE), target)
    return choice and (store.read(choice.entry.file_name).name, choice.lender)


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "verified"


@pytest.fixture
def store(folder):
    return records.Records(folder)


@pytest.fixture
def released(folder):
    """The file of a record as 0.7.0 stored it."""
    folder.mkdir()
    path = folder / main_name(CODE)
    path.write_bytes(encoded("Old", "partial", None).replace(b',"origin":null', b""))
    return path


@pytest.mark.parametrize("old", ["exact", "partial"])
@pytest.mark.parametrize("new", ["exact", "partial"])
def test_only_an_exact_match_replaces_a_partial_one_that_fits_as_well(store, folder, old, new):
    add(store, "Old", match=old)
    assert bool(add(store, "New", match=new)) == (new == "exact")
    assert add(store, "Old", match=old) or (old, new) == ("partial", "exact")
    assert shown(store, GOLD) == ("New" if (old, new) == ("partial", "exact") else "Old", "")
    assert len(list(folder.iterdir())) == 1


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        (Target(0, C, b"gold runtime and arguments"), ("Gold", A)),
        (Target(0, C, b"gold RUNTIME"), ("Gold", A)),
        (Target(0, C, b"silver runtime"), ("Silver", B)),
        (Target(0, C, b"lead runtime"), None),
        (Target(0, C), ("Gold", A)),
        (Target(1, B), ("Silver", "")),
        (Target(1, B, b"silver runtime and arguments"), ("Silver", "")),
        (Target(1, B, b"gold runtime"), ("Gold", A)),
        (Target(0, B, b"lead runtime"), None),
    ],
)
def test_record_is_lent_unless_the_creation_code_differs(store, target, expected):
    add(store)
    add(store, "Silver", SILVER)
    assert shown(store, target) == expected


def test_exact_outranks_own_which_outranks_borrowed(store):
    twin = Target(0, B, GOLD.init_code)
    add(store)
    assert add(store, "Twin", twin)
    assert [shown(store, each) for each in (GOLD, twin)] == [("Gold", ""), ("Twin", "")]
    add(store, "Exact", Target(0, C, GOLD.init_code), "exact")
    assert [shown(store, each) for each in (GOLD, twin)] == [("Exact", C)] * 2
    assert store.read(main_name(CODE)).name == "Exact"
    assert add(store, "Late", twin) is None


def test_exact_match_of_another_creation_leaves_an_address_its_record(store):
    add(store)
    add(store, "Silver", SILVER, "exact")
    assert shown(store, GOLD) == ("Gold", "")


@pytest.mark.parametrize("shard", [0, 1])
def test_true_constructor_displaces_a_false_one_and_stays_after_pruning(store, shard):
    there = Target(shard, A, GOLD.init_code)
    assert add(store, "Lie", there, creation=b"lie runtime")
    assert shown(store, there) == ("Lie", "")
    assert add(store)
    assert add(store, "Lie", there, creation=b"lie runtime") is None
    assert add(store, "Renamed", there) is None
    assert add(store, "Lie", Target(shard, A), creation=b"lie runtime") is None
    assert shown(store, there) == shown(store, Target(shard, A)) == ("Gold", "")


def test_false_constructor_does_not_displace_a_borrowed_record(store):
    add(store)
    assert add(store, "Lie", Target(0, B, GOLD.init_code), creation=b"lie runtime") is None


def test_each_contract_that_an_address_has_had_keeps_its_record(store):
    later = Target(0, A, SILVER.init_code)
    add(store)
    assert add(store, "Silver", later)
    assert [shown(store, each) for each in (GOLD, later)] == [("Gold", ""), ("Silver", "")]


def test_released_record_stays_and_its_sources_win_a_tie(store, released):
    before = released.read_bytes()
    assert add(store, "Lie", creation=b"lie runtime") is None
    add(store, "Silver", SILVER)
    assert [shown(store, each) for each in (GOLD, Target(0, A), SILVER)] == [("Old", ""), ("Old", ""), ("Silver", "")]
    add(store, "Renamed")
    assert add(store, "Old")
    assert add(store, "Renamed") is None
    assert shown(store, GOLD) == ("Old", "")
    assert released.read_bytes() == before


def test_deleting_a_file_removes_only_its_record(store, folder):
    _, main = add(store)
    _, further = add(store, "Silver", SILVER)
    further.unlink()
    assert shown(store, SILVER) is None
    add(store, "Silver", SILVER)
    main.unlink()
    add(store, "Other", code=b"b")
    assert (shown(store, GOLD), shown(store, SILVER)) == (None, ("Silver", ""))
    assert [entry.name for entry in store.index.search("l", 9)] == ["Silver"]
    assert store.main_file(CODE) == further.name


def test_records_without_a_main_file_keep_their_rank(store):
    _, main = add(store, match="exact")
    _, further = add(store, "Silver", SILVER, "exact")
    main.unlink()
    assert add(store, "Forged", SILVER) is None
    assert add(store)
    assert (shown(store, GOLD), shown(store, SILVER)) == (("Gold", ""), ("Silver", ""))
    assert store.main_file(CODE) == further.name


@pytest.mark.parametrize("limit", ["RECORDS_MAX", "RECORDS_BYTES_MAX"])
@pytest.mark.parametrize(("code", "match"), [(CODE, "partial"), (CODE, "exact"), (b"b", "partial")])
def test_full_folder_takes_no_new_record_until_one_is_removed(store, monkeypatch, limit, code, match):
    _, path = add(store)
    monkeypatch.setattr(records, limit, 1 if limit == "RECORDS_MAX" else path.stat().st_size + 99)
    with pytest.raises(VerificationError, match="is full"):
        add(store, "Silver", SILVER, match, code=code)
    assert add(store, match="exact")
    path.unlink()
    assert add(store, "Silver", SILVER, match, code=code)


def test_damaged_record_can_be_verified_again(store):
    _, path = add(store)
    assert shown(store, GOLD)
    path.write_bytes(path.read_bytes()[:-3])
    assert shown(store, GOLD) is store.read(path.name) is None
    assert add(store)
    assert shown(store, GOLD)


def test_records_beyond_the_limit_of_comparisons_show_only_at_their_addresses(store, monkeypatch):
    add(store)
    add(store, "Silver", SILVER)
    monkeypatch.setattr(ranking, "CREATION_CODES_COMPARED_MAX", 1)
    assert [shown(store, each) for each in (SILVER, Target(0, C, SILVER.init_code))] == [("Silver", ""), None]


async def test_search_is_ordered_and_bounded_and_reads_no_file_twice(store, released, monkeypatch):
    for number, name in enumerate(["Marigold", "GoldBar", "Lead", "gold"]):
        add(store, name, code=bytes([number]))
    monkeypatch.setattr(lookup, "SEARCH_RESULTS_MAX", 3)
    monkeypatch.setattr(index, "_SETTLED_NS", -1)
    finder = lookup.Lookup(store, metrics := Mock())
    response = await finder.search(Chain(Mock(), None), "GOLD")
    assert ([each["name"] for each in response["result"]], response["complete"]) == (["gold", "GoldBar", "Marigold"], True)
    monkeypatch.setattr(index, "read_file", pytest.fail)
    monkeypatch.setattr(index, "os", None)
    response = await finder.search(Chain(Mock(), None), "old")
    assert (len(response["result"]), response["complete"]) == (3, False)
    assert response["result"][0] == {"name": "Old", "match": "partial", "codeHash": f"0x{CODE.hex()}", "shard": None, "address": None}
    metrics.limit_hit.assert_called_once_with("contract_search_results_max")


@pytest.mark.parametrize("match", ["partial", "exact"])
def test_released_record_yields_only_to_an_exact_match_if_the_creation_is_unknown(store, released, match):
    pruned = Target(0, A)
    add(store, "New", pruned, match, creation=GOLD.init_code)
    assert shown(store, pruned) == ("New" if match == "exact" else "Old", "")


@pytest.mark.parametrize("action", ["search", "find"])
async def test_client_pays_for_the_entries_before_they_are_examined(store, monkeypatch, action):
    add(store)
    add(store, "Silver", SILVER)
    add(store, code=b"b")
    monkeypatch.setattr(lookup, "ENTRIES_PER_CALL", 1)
    monkeypatch.setattr(store.index, "_of_code", pytest.fail)
    charge = Mock(side_effect=RateLimitError(Mock(seconds=1, rate=CLIENT_CALLS_RATE)))
    finder = lookup.Lookup(store, Mock())
    with pytest.raises(RateLimitError):
        await (finder.search(Chain(Mock(), charge), "gold") if action == "search" else finder.find(Chain(Mock(), charge), CODE, C))
    charge.assert_called_once_with(3 if action == "search" else 2)


async def test_client_pays_for_each_comparison_of_init_code(store):
    add(store)
    add(store, "Twin", Target(0, C, GOLD.init_code))
    add(store, "Silver", SILVER)
    finder = lookup.Lookup(store, Mock())
    finder.deployments.target = AsyncMock(return_value=Target(1, C, bytes(BYTES_PER_CALL)))
    charges = []
    assert await finder.find(Chain(Mock(), charges.append), CODE, C) is None
    assert sum(charges) == 2

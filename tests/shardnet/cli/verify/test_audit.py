import json
from typing import Any

import pytest

from primitives.errors import UserError
from shardnet.cli.verify import audit as module
from shardnet.client.rpc import CallRefused
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.cli.test_commands import run

BEACON = {"number": "0x9", "hash": "0x" + "ab" * 32}
PAGES = {
    None: {"accounts": "0x2", "sum": hex(70), "next": "0x" + "01" * 32},
    "0x" + "01" * 32: {"accounts": "0x1", "sum": hex(30), "next": None},
}


def supply(**changes: Any) -> dict[str, Any]:
    terms = {
        "beacon": BEACON,
        "crosslinks": [BEACON | {"number": "0x4"}, BEACON | {"number": "0x6"}],
        "shards": [hex(100), hex(100)],
        "inFlight": [{"source": "0x0", "destination": "0x1", "value": hex(5)}],
        "stakes": hex(40),
        "unclaimed": hex(3),
        "feePool": hex(2),
        "treasury": hex(1),
        "genesis": hex(260),
        "issued": "0x0",
        "burned": hex(9),
        "imbalance": "0x0",
    }
    return terms | changes


def audit(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], **answers: Any) -> tuple[int, dict[str, Any], FakeClient]:
    usual = {"shard_getSupply": supply, "shard_getAccountsPage": lambda number, after, count: PAGES[after]}
    fake = FakeClient(usual | answers)
    monkeypatch.setattr(module, "open_client", lambda *a: fake)
    code = run("audit", "--json")
    return code, json.loads(capsys.readouterr().out), fake


def test_audit_passes_when_all_balances_match_the_supply(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    code, report, fake = audit(monkeypatch, capsys)
    assert code == 0
    assert report["ok"]
    assert [(shard["block"], shard["accounts"], shard["sum"]) for shard in report["shards"]] == [(4, 3, "100"), (6, 3, "100")]
    walked = [(arguments[0], path) for method, arguments, path in fake.asked if method == "shard_getAccountsPage"]
    assert walked == [("0x4", "/shard/0")] * 2 + [("0x6", "/shard/1")] * 2


def test_audit_fails_when_accounts_hold_less_than_recorded(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    code, report, _ = audit(monkeypatch, capsys, shard_getSupply=lambda: supply(shards=[hex(100), hex(101)], genesis=hex(261)))
    assert code == 1
    assert [shard["ok"] for shard in report["shards"]] == [True, False]
    assert report["terms"]["imbalance"] == "0"


@pytest.mark.parametrize("term", ["stakes", "unclaimed", "feePool", "treasury", "genesis", "issued", "burned"])
def test_audit_fails_when_any_supply_term_is_off_by_one(
    term: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    more = hex(int(supply()[term], 16) + 1)
    code, report, _ = audit(monkeypatch, capsys, shard_getSupply=lambda: supply(**{term: more}))
    assert code == 1
    assert abs(int(report["terms"]["imbalance"])) == 1


def test_audit_fails_when_the_supply_omits_coins_in_flight(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    assert audit(monkeypatch, capsys, shard_getSupply=lambda: supply(inFlight=[]))[0] == 1


def test_invalid_result_ends_in_one_sentence_that_names_the_field(monkeypatch, capsys):
    monkeypatch.setattr(module, "open_client", lambda *a: FakeClient({"shard_getSupply": lambda: supply(feePool=2)}))
    assert run("audit") == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert "invalid result for shard_getSupply (Expected a hex quantity - at `$.feePool`): check that the URL" in line


def test_supply_without_a_crosslink_for_each_shard_is_an_invalid_result(monkeypatch, capsys):
    monkeypatch.setattr(module, "open_client", lambda *a: FakeClient({"shard_getSupply": lambda: supply(crosslinks=[BEACON])}))
    assert run("audit") == 1
    assert "invalid result for shard_getSupply (`crosslinks` and `shards` differ in length)" in capsys.readouterr().err


def test_audit_waits_for_a_shard_that_lags_behind_its_crosslink(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    refusals = [CallRefused("shard_getAccountsPage", -32000, "header not found")] * 3

    def page(number: str, after: str | None, count: str) -> Any:
        if refusals:
            raise refusals.pop()
        return PAGES[after]

    monkeypatch.setattr(module, "BUSY_PAUSE_SECONDS", 0)
    code, _, fake = audit(monkeypatch, capsys, shard_getAccountsPage=page)
    assert (code, refusals) == (0, [])
    refusals += [CallRefused("shard_getAccountsPage", -32000, "header not found")] * (module.BUSY_RETRIES_MAX + 1)
    with pytest.raises(UserError, match="has not reached block 4 of shard 0: wait"):
        module._page(fake, 0, 4, None)

"""The beacon chain's epoch accounts, as the network scenarios present them."""

from types import SimpleNamespace

import pytest

from shardnet.apps.scenarios.epochs import Fee, Period
from tests.shardnet.staking_results import economy_result

TERMS = ("shards", "inFlight", "stakes", "delegated", "queued", "unbonding", "unclaimed", "feePool", "treasury")
FLOWS = (
    ("fees", "shards", "feePool", 100), ("feesBurned", "feePool", None, 50), ("feesToTreasury", "feePool", "treasury", 10),
    ("feesToOwners", "feePool", "stakes", 40), ("issuedToOwners", None, "stakes", 7), ("slashedOwners", "stakes", None, 3),
    ("leftByOwners", "stakes", "unbonding", 20),
)  # fmt: skip
OPENING = dict.fromkeys(TERMS, 1_000)
CLOSING = OPENING | {"shards": 900, "stakes": 1_024, "unbonding": 1_020, "treasury": 1_010}
PAYER = "0x" + "11" * 20
STAGE = SimpleNamespace(actors=[SimpleNamespace(address=PAYER, income=0)])


def period(**closing):
    epoch = economy_result(epoch=5, opening=OPENING, flows=FLOWS)
    fees = [Fee("0xaa", PAYER, 0, 3, 10, 11, 9, "0xbb"), Fee("0xab", "0x" + "22" * 20, 0, 3, 1, 10, 10, "0xbb")]
    return Period([epoch], CLOSING | closing, fees, 0)


def test_per_epoch_earnings_and_spending_match_the_recorded_coin_flows():
    accounts = period().accounts(STAGE)
    assert {who: (account.earned, account.spent, account.change) for who, account in accounts.items()} == {
        "everybody else": (0, 10, -10),
        "new coins": (0, 7, -7),
        "burned": (53, 0, 53),
        "treasury": (10, 0, 10),
        "stakers": (47, 3, 44),
        "proposers' tips": (20, 0, 20),
    }
    assert not any(account.error for account in accounts.values())


@pytest.mark.parametrize(("term", "who"), [("treasury", "treasury"), ("stakes", "stakers"), ("unbonding", "stakers")])
def test_one_missing_wei_shows_as_a_discrepancy_in_the_accounts(term, who):
    accounts = period(**{term: CLOSING[term] - 1}).accounts(STAGE)
    assert accounts[who].error == -1

"""The rules by which a payee accepts or refuses vouchers without risking a loss."""

import hashlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shardnet.apps.errors import Refused
from shardnet.apps.payments.rules import Channel, accept_voucher, check_terms, next_voucher
from shardnet.apps.payments.terms import LOCKS_MAX, Lock, Signed, Terms, Voucher, sign, voucher_digest
from tests.shardnet.apps.payments.world import ADDRESSES, KEYS

NOW = 1_000
TERMS = Terms((ADDRESSES[0], ADDRESSES[1]), (0, 1), 600, 1, 0, 735_700, b"c" * 20)
PAYEE = Channel(TERMS, 1, deposits=(100, 20))
SECRET = b"s" * 32
LOCK = Lock(30, hashlib.sha256(SECRET).digest(), NOW + 90)


def signed(voucher, key=KEYS[0]):
    return Signed(voucher, sign(key, voucher_digest(TERMS, TERMS.id, voucher)))


@pytest.mark.parametrize(
    ("voucher", "why"),
    [
        (Voucher(1, 1, 10), "version"),
        (Voucher(0, 0, 10), "version"),
        (Voucher(0, 2**64, 10), "version"),
        (Voucher(0, 1, 101), "does not cover"),
        (Voucher(0, 1, 80, (LOCK,)), "does not cover"),
        (Voucher(0, 1, 0, (Lock(1, b"short", NOW + 90),)), "not 32 bytes"),
        (Voucher(0, 1, 0, (LOCK, LOCK)), "a duplicate"),
        (Voucher(0, 1, 0, (Lock(0, LOCK.hash, NOW + 90),)), "amount of 0 or less"),
        (Voucher(0, 1, 0, (Lock(1, LOCK.hash, NOW + 301),)), "lock lasts longer"),
        (Voucher(0, 1, 0, (LOCK,) * (LOCKS_MAX + 1)), "locks"),
    ],
)
def test_payee_refuses_a_voucher_with_an_invalid_version_amount_or_hash_lock(voucher, why):
    with pytest.raises(Refused, match=why):
        accept_voucher(PAYEE, signed(voucher), {}, NOW)


def test_voucher_signed_by_another_account_is_refused():
    with pytest.raises(Refused, match="has not signed"):
        accept_voucher(PAYEE, signed(Voucher(0, 1, 10), KEYS[1]), {}, NOW)


def test_voucher_with_a_lower_version_or_total_is_refused():
    newer = accept_voucher(PAYEE, signed(Voucher(0, 2, 50)), {}, NOW)
    with pytest.raises(Refused, match="last accepted version is 2"):
        accept_voucher(newer, signed(Voucher(0, 1, 60)), {}, NOW)
    with pytest.raises(Refused, match="must be at least"):
        accept_voucher(newer, signed(Voucher(0, 3, 49)), {}, NOW)
    assert accept_voucher(newer, newer.taken, {}, NOW) is newer


def test_hash_lock_can_be_removed_only_when_paid_or_expired():
    locked = accept_voucher(PAYEE, signed(Voucher(0, 1, 0, (LOCK,))), {}, NOW)
    with pytest.raises(Refused, match="can still be claimed"):
        accept_voucher(locked, signed(Voucher(0, 2, 30)), {}, NOW)
    known = {LOCK.hash: LOCK.amount}
    with pytest.raises(Refused, match="must be at least"):
        accept_voucher(locked, signed(Voucher(0, 2, 29)), known, NOW)
    assert accept_voucher(locked, signed(Voucher(0, 2, 30)), known, NOW).balances() == (70, 50)
    assert accept_voucher(locked, signed(Voucher(0, 2, 0)), {}, LOCK.expiry).balances() == (100, 20)


def test_channel_terms_need_a_minimum_dispute_period_and_two_different_accounts():
    with pytest.raises(Refused, match="period of 1 s is out of range"):
        check_terms(Terms(TERMS.parties, (0, 0), 1, 1, 0, 1, b"c" * 20))
    with pytest.raises(Refused, match="have the same account"):
        check_terms(Terms((ADDRESSES[0],) * 2, (0, 0), 600, 1, 0, 1, b"c" * 20))


@given(st.lists(st.tuples(st.booleans(), st.integers(1, 60)), max_size=12))
def test_both_parties_agree_on_balances_that_never_go_negative(payments):
    sides = [Channel(TERMS, 0, deposits=(100, 20)), PAYEE]
    for is_back, amount in payments:
        payer = int(is_back)
        try:
            voucher = signed(next_voucher(sides[payer], amount, NOW), KEYS[payer])
        except Refused:
            assert sides[payer].free(payer) < amount
            continue
        sides[1 - payer] = accept_voucher(sides[1 - payer], voucher, {}, NOW)
        sides[payer] = Channel(TERMS, payer, deposits=(100, 20), given=voucher, taken=sides[payer].taken)
        assert sides[0].balances() == sides[1].balances()
        assert min(sides[0].balances()) >= 0

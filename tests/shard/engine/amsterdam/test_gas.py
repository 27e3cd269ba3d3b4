"""Amsterdam's prices and state gas on both engines. The expected values are sums of the specification's numbers."""

import pytest

from primitives.hashing import keccak256
from shard.transactions.rlp import creation_address
from tests.shard.engine.amsterdam.support import (
    ABSENT,
    ACCOUNT,
    BYTE,
    CAP,
    CLEAR,
    CONTRACT,
    DELEGATION,
    LIBRARY,
    LOG_GAS,
    PAY_ABSENT,
    REVERT,
    RUN_LIBRARY,
    SET,
    SLOT,
    account,
    authorization,
    block,
    logs,
    outcomes,
    transaction,
)  # fmt: skip
from tests.shard.engine.support import address

CALL = 15_000
"""Intrinsic gas of a call without value or data."""
CREATION = 24_000
NEW_SLOT = 5 + 12_100
"""Execution gas of `SET` on a cold slot."""


@pytest.mark.parametrize(
    ("fields", "execution", "state"),
    [
        ({"to": address(0), "value": 1}, 12_000, 0),
        ({"to": ABSENT}, CALL, 0),
        ({"to": address(1), "value": 1}, 21_000, 0),
        ({"to": ABSENT, "value": 1}, 21_000, ACCOUNT),
        ({"to": b"", "value": 1}, CREATION, ACCOUNT),
        ({"data": bytes(50) + b"\1" * 50}, CALL + 100 * 64, 0),
        ({"listed": [[ABSENT, [bytes(32)]]]}, CALL + 2900 + 2000 + 52 * 64, 0),
        ({"authorizations": [authorization(0, LIBRARY, 1)]}, CALL + 7816, DELEGATION),
        ({"authorizations": [authorization(1, LIBRARY)]}, CALL + 7816 + 9000, DELEGATION),
        ({"authorizations": [authorization(5, LIBRARY)]}, CALL + 7816 + 9000, ACCOUNT + DELEGATION),
        ({"authorizations": [authorization(1, LIBRARY, 7)]}, CALL + 7816, 0),
        ({"authorizations": [authorization(1, to, n) for n, to in enumerate((LIBRARY, bytes(20), LIBRARY))]}, CALL + 32_448, DELEGATION),
        ({"to": address(1), "authorizations": [authorization(1, LIBRARY)]}, CALL + 7816 + 9000 + 3000, DELEGATION),
    ],
)
def test_a_transaction_pays_for_its_parts_and_fails_with_less(fields, execution, state):
    gas = execution + state
    assert outcomes(block("", transaction(gas=gas, **fields))) == [(1, gas, execution, state)]
    assert outcomes(block("", transaction(gas=gas - 1, **fields))) in ([None], [(0, gas - 1, gas - 1, 0)])


@pytest.mark.parametrize(
    ("code", "execution", "state"),
    [
        ("60ee31", 3 + 3000, 0),
        ("60ee3f", 3 + 3000, 0),
        ("60ee3b", 3 + 3100, 0),
        ("5f5f5f303c", 8 + 200, 0),
        ("5f54", 2 + 2100, 0),
        (SET, NEW_SLOT, SLOT),
        (SET + "60025f55", NEW_SLOT + 105, SLOT),
        (PAY_ABSENT, 16 + 3000 + 9000, ACCOUNT),
        ("5f5f5f5f600b60ee5af1", 16 + 3000 + 9000, 0),
        ("5f5f5ff0", 6 + 12_000, ACCOUNT),
        ("60eeff", 3 + 5000 + 3000 + 9000, ACCOUNT),
    ],
)
@pytest.mark.parametrize("gas", [1_000_000, CAP + 50_000, 2 * CAP])
def test_instructions_cost_the_same_with_and_without_a_reservoir(code, execution, state, gas):
    assert outcomes(block(code, transaction(gas=gas))) == [(1, CALL + execution + state, CALL + execution, state)]


def test_refunds_lower_the_fee_but_not_the_gas_of_the_block():
    spent = CALL + 4 + 12_100
    assert outcomes(block(CLEAR, storage={"0x0": "0x1"})) == [(1, spent - spent // 5, spent, 0)]
    # With enough other work, the refund is not capped.
    spent += 12 * 3003
    busy = "".join(f"60{0xE0 + i:x}31" for i in range(12))
    assert outcomes(block(busy + CLEAR, storage={"0x0": "0x1"})) == [(1, spent - 11_616, spent, 0)]


@pytest.mark.parametrize("gas", [1_000_000, CAP + 50_000, 2 * CAP])
def test_undone_state_is_refilled(gas):
    sent, spent = transaction(gas=gas), CALL + NEW_SLOT + 104
    assert outcomes(block(SET + CLEAR, sent)) == [(1, spent - spent // 5, spent, 0)]
    assert outcomes(block(SET + REVERT, sent)) == [(0, CALL + NEW_SLOT + 4, CALL + NEW_SLOT + 4, 0)]
    assert outcomes(block(RUN_LIBRARY, sent, library=SET + REVERT)) == [(1, *[CALL + 3013 + NEW_SLOT + 4] * 2, 0)]
    assert outcomes(block(SET + "fe", sent)) == [(0, min(gas, CAP), min(gas, CAP), 0)]
    creation = CREATION + 3 * 16 + 2 + 4
    assert outcomes(block("", transaction(b"", gas, data=bytes.fromhex(REVERT)))) == [(0, *[max(creation, CREATION + 3 * 64)] * 2, 0)]


def test_a_charge_must_fit_although_it_is_refilled():
    needed = CALL + NEW_SLOT + SLOT + 4 + 2301
    assert [outcomes(block(SET + CLEAR, transaction(gas=gas)))[0].status for gas in (needed - 1, needed)] == [0, 1]


def test_a_caller_gets_its_gas_back_when_the_callee_clears_its_slot():
    assert logs(block(SET + RUN_LIBRARY + LOG_GAS, library=CLEAR))[0][1] == 1_000_000 - CALL - NEW_SLOT - 3013 - 104 - 2


def test_gas_does_not_show_the_reservoir_which_pays_first():
    assert logs(block(SET + LOG_GAS, transaction(gas=CAP + SLOT - 7)))[0][1] == CAP - CALL - NEW_SLOT - 7 - 2


def test_a_call_pays_for_a_new_account_before_it_passes_gas():
    needed = CALL + 16 + 14_300 + ACCOUNT
    assert [outcomes(block(PAY_ABSENT, transaction(gas=gas)))[0].status for gas in (needed - 1, needed)] == [0, 1]


def test_a_refused_creation_needs_no_state_gas():
    assert outcomes(block("5f5f600bf0", transaction(gas=CALL + 12_007)))[0].status == 1


def test_delegations_stay_and_are_paid_for_if_the_code_fails():
    sent = transaction(authorizations=[authorization(1, LIBRARY)])
    assert outcomes(block(REVERT, sent)) == [(0, CALL + 16_820 + DELEGATION, CALL + 16_820, DELEGATION)]


def test_a_block_counts_execution_gas_and_state_gas_apart():
    def fits(code: str, first: int, second: int, gas_limit: int) -> bool:
        return outcomes(block(code, transaction(gas=first), transaction(gas=second, sender=1), gas_limit=gas_limit))[1] is not None

    assert [fits(SET, 500_000, 500_000 - SLOT + more, 500_000) for more in (0, 1)] == [True, False]
    assert [fits("fe", 100_000, 400_000 + more, 500_000) for more in (0, 1)] == [True, False]
    # The reservoir cannot pay for execution.
    assert [fits("fe", CAP + more, 2 * CAP, 2 * CAP - 1 + more) for more in (0, 1)] == [False, True]


def test_a_gas_limit_has_at_most_32_bits():
    assert [outcomes(block("", transaction(gas=gas)))[0] is not None for gas in (2**32 - 1, 2**32)] == [True, False]


def test_code_has_at_most_64_kib_and_init_code_twice_that():
    def deploy(size: int):
        return outcomes(block("", transaction(b"", 130_000_000, data=bytes.fromhex(f"62{size:06x}5ff3"))))[0]

    assert deploy(65_536)[::3] == (1, ACCOUNT + 65_536 * BYTE)
    assert deploy(65_537) == (0, CAP, CAP, 0)
    assert [outcomes(block(f"62{size:06x}5f5ff0"))[0].status for size in (131_072, 131_073)] == [1, 0]


@pytest.mark.parametrize("balance", [0, 1])
def test_a_creation_deletes_the_storage_of_an_account_without_code_or_nonce(balance):
    abandoned, init = account(balance=balance, nonce=0, storage={"0x0": "0x9"}), "5f545f5fa1"
    inner = block(f"64{init}5f526005601b5ff0", others={creation_address(CONTRACT, 1): abandoned})
    outer = block("", transaction(b"", data=bytes.fromhex(init)), others={creation_address(address(0), 0): abandoned})
    for case in (inner, outer):
        assert [log[1] for log in logs(case)] == [0]
        assert outcomes(case)[0].state == (0 if balance else ACCOUNT)


LOAD_SLOT = bytes.fromhex("5f54" + "6110005f20")
"""Init code that loads slot 0. It then hashes 4 KiB, so that its transaction costs more than the floor."""
WRITE_LOAD_SLOT = f"66{LOAD_SLOT.hex()}5f52"


@pytest.mark.parametrize("balance", [0, 1])
@pytest.mark.parametrize(
    ("code", "created"),
    [
        ("", creation_address(address(0), 0)),
        (WRITE_LOAD_SLOT + "600760195ff0", creation_address(CONTRACT, 1)),
        (WRITE_LOAD_SLOT + "5f600760195ff5", keccak256(b"\xff" + CONTRACT + bytes(32) + keccak256(LOAD_SLOT))[12:]),
    ],
    ids=["transaction", "CREATE", "CREATE2"],
)
def test_listed_slots_of_a_new_contract_stay_warm_even_if_its_address_has_coins(code, created, balance):
    def execution_gas(listed_slot: int) -> int:
        fields = {} if code else {"to": b"", "data": LOAD_SLOT}
        sent = transaction(listed=[[created, [listed_slot.to_bytes(32)]]], **fields)
        return outcomes(block(code, sent, others={created: account(balance=balance, nonce=0)} if balance else {}))[0].execution

    assert execution_gas(1) - execution_gas(0) == 2100 - 100

"""Amsterdam's transfer logs, SELFDESTRUCT and new instructions, on both engines."""

import pytest

from shard.transactions.rlp import creation_address
from tests.shard.engine.amsterdam.support import CONTRACT, PAY_ABSENT, REVERT, RUN_LIBRARY, block, logs, outcomes, transaction
from tests.shard.engine.support import address

SENDER, CREATED = int.from_bytes(address(0)), int.from_bytes(creation_address(CONTRACT, 1))


def transfer(sender: int, to: int, value: int) -> list[int]:
    return [2**160 - 2, 0xDDF252AD1BE2C89B69C2B068FC378DAA952BA7F163C4A11628F55A4DF523B3EF, sender, to, value]


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("5f5fa0", [[0xC1]]),
        (PAY_ABSENT, [transfer(0xC1, 0xEE, 1)]),
        ("5f5f6003f0", [transfer(0xC1, CREATED, 3)]),
        ("60eeff", [transfer(0xC1, 0xEE, 15)]),
        ("30ff", []),
        ("5f5f5f5f600160ee5af2", []),
        ("5f5f5f5f600160c25af1", []),
        (RUN_LIBRARY, []),
    ],
)
def test_each_lasting_transfer_to_another_account_emits_a_log(code, expected):
    assert logs(block(code, transaction(value=5), library=PAY_ABSENT + REVERT)) == [transfer(SENDER, 0xC1, 5), *expected]


def test_a_plain_transfer_emits_a_log_unless_it_moves_nothing():
    assert logs(block("", transaction(value=5))) == [transfer(SENDER, 0xC1, 5)]
    assert logs(block("", transaction())) == logs(block("", transaction(address(0), value=5))) == []
    assert logs(block(REVERT, transaction(value=5))) == []


def test_a_destroyed_contract_keeps_its_coins():
    look = f"73{CREATED:040x}315f5fa1"
    creation = "6130ff5f526002601e6003f0"
    assert logs(block(creation, transaction(), transaction((0xC2).to_bytes(20), sender=1), library=look)) == [[0xC2, 3]]


def test_slotnum_returns_the_slot_for_two_gas():
    case = block("4b5f5fa1")
    case.env["slotNumber"] = hex(2**64 - 1)
    assert logs(case) == [[0xC1, 2**64 - 1]]
    assert outcomes(block("4b"))[0].paid == 15_002


@pytest.mark.parametrize(
    ("code", "stack"),
    [
        ("60016000" + "80" * 15 + "e680", [1, *[0] * 16, 1]),
        ("60016000" + "80" * 15 + "6002e780", [1, *[0] * 16, 2]),
        ("600060016002e88e", [2, 0, 1]),
        ("6000" + "80" * 27 + "60016002e88f", [2, *[0] * 28, 1]),
        ("60008080e88e15", [1, 0, 0]),
        ("600456e65b", []),
    ],
)
def test_the_examples_of_eip_8024_leave_their_stacks(code, stack):
    assert [log[1] for log in logs(block(code + "5f5fa1" * len(stack)))] == stack
    assert outcomes(block(code))[0].status == 1


@pytest.mark.parametrize(
    ("code", "status"),
    [
        *(("5f" * 300 + code, 0) for code in ("e65b", "e67f", "e75b", "e852", "e87f")),
        *(("5f" * 300 + code, 1) for code in ("e65a", "e75a", "e851")),
        ("5f" * 16 + "e680", 0),
        ("5f" * 17 + "e780", 0),
        ("5f" * 1023 + "e680", 1),
        ("5f" * 1024 + "e680", 0),
        # A missing byte counts as zero.
        ("5f" * 16 + "e8", 0),
        ("5f" * 17 + "e8", 1),
    ],
    ids=lambda value: f"{len(value) // 2}-{value[-4:]}" if isinstance(value, str) else None,
)
def test_deep_instructions_check_their_byte_and_the_stack(code, status):
    assert outcomes(block(code))[0].status == status

"""Accounts whose transactions need no signature."""

import pytest

from node.admission.impersonated import IMPERSONATED_MAX, Impersonated
from primitives.economy import STAKING
from primitives.errors import ControlReason, InvalidControl
from primitives.rules import NEWEST, VERSIONS
from shard.contracts import DEVELOPER, SYSTEM_ADDRESS
from shard.operations import PROTECTED

ALICE, BOB = b"\xaa" * 20, b"\xbb" * 20


def test_only_impersonated_accounts_may_send_unsigned_transactions():
    impersonated = Impersonated()
    impersonated.add(ALICE)
    impersonated.require(ALICE)
    with pytest.raises(InvalidControl) as caught:
        impersonated.require(BOB)
    assert caught.value.reason is ControlReason.NOT_IMPERSONATED
    impersonated.everyone = True
    impersonated.require(BOB)
    impersonated.everyone = False
    impersonated.remove(ALICE)
    impersonated.remove(ALICE)
    assert ALICE not in impersonated


@pytest.mark.parametrize("address", [*sorted(PROTECTED), STAKING, (9).to_bytes(20, "big")])
def test_system_addresses_cannot_be_impersonated(address):
    impersonated = Impersonated(VERSIONS[2] if address == SYSTEM_ADDRESS else VERSIONS[NEWEST])
    with pytest.raises(InvalidControl) as caught:
        impersonated.add(address)
    assert caught.value.reason is ControlReason.IMPOSSIBLE
    impersonated.everyone = True
    assert address not in impersonated
    assert not impersonated.may_send(address, b"\1" * 32)


def test_staking_address_can_be_impersonated_under_rules_version_1():
    impersonated = Impersonated(VERSIONS[1])
    impersonated.add(STAKING)
    assert STAKING in impersonated


def test_developer_account_can_send_only_registered_unsigned_transactions():
    impersonated = Impersonated()
    impersonated.everyone = True
    impersonated.operations = frozenset({b"\1" * 32})
    assert impersonated.may_send(DEVELOPER, b"\1" * 32)
    assert not impersonated.may_send(DEVELOPER, b"\2" * 32)
    assert impersonated.may_send(ALICE, b"\2" * 32)


def test_number_of_impersonated_accounts_is_limited():
    impersonated = Impersonated()
    for number in range(IMPERSONATED_MAX):
        impersonated.add((2**32 + number).to_bytes(20, "big"))
    impersonated.add((2**32).to_bytes(20, "big"))
    with pytest.raises(InvalidControl) as caught:
        impersonated.add(ALICE)
    assert caught.value.reason is ControlReason.TOO_MANY_ACCOUNTS

"""Rebuilding the accounts from the contract's records."""

import random

import pytest

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.apps.settling import NoRollup
from shardnet.apps.zk.contract import FEE_WEI, ZkContract
from shardnet.apps.zk.replica import Replica, decode_record
from shardnet.apps.zk.rules.operations import Operation
from tests.shard.engine.support import address
from tests.shardnet.apps.zk.lab import ALICE, BOB, Lab, funded_lab, transfer, withdrawal

UNIT = 10**12
AMOUNTS = (0, 1, UNIT, UNIT + 1, COIN, (2**36 - 1) * UNIT, 2**36 * UNIT)
"""Amounts on both sides of each limit of a short entry."""


@pytest.mark.parametrize("version", [1, 2])
def test_replica_matches_the_ledger_after_random_batches(version):
    lab, chance = funded_lab(slots=9, version=version), random.Random(1)
    lab.deposit(ALICE, 900_000 * COIN)
    lab.post(*lab.requested())
    following = Replica(lab.contract)
    for number in range(10):
        if number % 3 == 0:
            lab.must(BOB, "force", value=FEE_WEI)
            lab.deposit(BOB, chance.choice(AMOUNTS), key=number)
        choices = [Operation(), *(make(amount) for make in (transfer, withdrawal) for amount in AMOUNTS)]
        lab.post(*lab.requested(), *chance.choices(choices, k=7))
        following.sync()
        assert following.ledger.accounts == lab.ledger.accounts
    assert Replica(lab.contract).ledger.accounts == lab.ledger.accounts
    assert following.owners == {each: "0x" + address(each).hex() for each in (ALICE, BOB)}
    assert "eth_getLogs" not in lab.node.asked


def test_four_operations_with_round_number_amounts_are_packed_into_one_storage_record():
    lab, operations = funded_lab(), [transfer(COIN), withdrawal(UNIT), transfer(2 * COIN, BOB, ALICE), transfer(0)]
    lab.post(*operations)
    assert [list(decode_record(each)) for each in lab.contract.records(1, lab.contract.state().records)] == [operations]


@pytest.mark.parametrize("replacements", [0, 1, 2])
def test_replica_resyncs_after_a_batch_is_reverted(replacements):
    lab = funded_lab()
    shard, ledger, replica = lab.world.shard, lab.ledger.copy(), Replica(lab.contract)
    root, nonces = shard.root, dict(shard.nonces)
    lab.post(transfer(COIN))
    replica.sync()
    shard.root, shard.nonces, lab.ledger = root, nonces, ledger
    lab.deposit(BOB)
    for _ in range(replacements):
        lab.post(transfer(2 * COIN))
    replica.sync()
    assert replica.ledger.accounts == lab.ledger.accounts


def test_replica_rejects_records_that_do_not_lead_to_the_root(monkeypatch):
    lab = funded_lab()
    monkeypatch.setattr(lab.contract, "records", lambda *_: iter([4]))
    with pytest.raises(UserError, match="do not match its state root"):
        Replica(lab.contract)


def test_replica_reports_an_address_that_holds_no_rollup():
    with pytest.raises(NoRollup, match="copy its address from `zk start`"):
        Replica(ZkContract(funded_lab().node, 0, "0x" + "11" * 20))


@pytest.mark.parametrize("version", [1, 2])
def test_replica_knows_the_version_before_the_first_deposit(version):
    assert Replica(Lab(version=version).contract).ledger.version == version


def test_replica_refuses_an_empty_rollup_of_an_unknown_version():
    with pytest.raises(UserError, match="upgrade shardnet"):
        Replica(Lab(version=3).contract)


@pytest.mark.parametrize("version", [1, 2])
def test_account_exits_after_an_earlier_forced_withdrawal(version):
    lab = funded_lab(version=version)
    lab.must(ALICE, "force", value=FEE_WEI)
    lab.deposit(ALICE, 3 * COIN)
    lab.post(*lab.requested())
    lab.must(BOB, "force", value=FEE_WEI)
    lab.freeze()
    before = lab.balance(ALICE)
    lab.must(BOB, "exit", *lab.exit_arguments(ALICE))
    assert lab.balance(ALICE) == before + 3 * COIN


def test_replica_refuses_a_forced_withdrawal_that_was_proven_with_another_versions_circuit():
    """The first root only claims a version. The operator's setup decides which circuit the contract verifies."""
    lab = funded_lab(version=2)
    lab.ledger.version = 1
    lab.must(ALICE, "force", value=FEE_WEI)
    lab.post(*lab.requested())
    with pytest.raises(UserError, match="do not match its state root"):
        Replica(lab.contract)

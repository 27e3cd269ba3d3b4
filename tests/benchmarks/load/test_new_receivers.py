"""Loads that pay new receivers: their addresses, and that their gas limits suffice under each hard fork."""

import json
from dataclasses import replace

import pytest

from benchmarks.load.funding import DEPLOY_GAS, SHARE_GAS
from benchmarks.load.signing import Lane, contract_address, sign, sign_lane, token_transfer
from benchmarks.load.workload import Kind, Workload, address_of
from primitives.forks import AMSTERDAM, OSAKA, Fork
from shard.contracts.artefacts import artefact
from shard.engine.fast import FastEngine
from shard.transactions import decode_transaction, recover_sender
from tests.shard.engine.support import Shard

WORKLOAD = Workload(Kind.MIX, 8, 1, 2, 0, 735_700, b"", has_new_receivers=True)


def transactions_of(workload: Workload) -> list:
    batches = [batch for connection in range(2) for batch in sign_lane(workload, Lane(0, connection, 2), 3).batches]
    return [decode_transaction(bytes.fromhex(call["params"][0][2:])) for batch in batches for call in json.loads(batch)]


def test_no_receiver_is_a_sender_or_is_paid_twice_even_by_another_run() -> None:
    runs = [WORKLOAD, replace(WORKLOAD, seed=b"second")]
    receivers = {each.data[16:36] or each.to for workload in runs for each in transactions_of(workload)}
    assert len(receivers - {workload.address(sender) for workload in runs for sender in range(2)}) == 16


def test_token_transfer_is_encoded_as_the_abi_prescribes() -> None:
    assert token_transfer(b"\x07" * 20, 300) == artefact("token").call("transfer", (b"\x07" * 20, 300))


@pytest.mark.parametrize("fork", [OSAKA, AMSTERDAM], ids=lambda fork: fork.name)
def test_gas_limits_pay_for_new_accounts_and_holders(fork: Fork) -> None:
    shard = Shard(engine=FastEngine, gas_limit=150_000_000, rules_version=3, amsterdam_time=0 if fork is AMSTERDAM else None)
    workload = replace(WORKLOAD, chain_id=shard.parameters.chain_id(0), prices=fork.prices)
    block = shard.begin()
    for account in range(2):
        shard.send(block, 0, workload.address(account), 10**20, gas=fork.prices.transfer_max)
    deployer = workload.key(2)
    owner = address_of(deployer)
    shard.send(block, 0, owner, 10**20, gas=fork.prices.transfer_max)
    setup = [(DEPLOY_GAS, b"", artefact("token").creation(("Load", "LOAD", 100, owner, 0, workload.chain_id)))]
    setup += [(SHARE_GAS, contract_address(workload), token_transfer(workload.address(sender), 50)) for sender in range(2)]
    for nonce, (gas, to, data) in enumerate(setup):
        raw = sign(deployer, workload.chain_id, nonce, fork.prices.enough_for(gas), to, 0, data)
        assert block.apply(decode_transaction(raw), owner).status == 1

    outcomes = [block.apply(each, recover_sender(each)) for each in transactions_of(workload)]
    assert [outcome.status for outcome in outcomes] == [1] * 8
    assert fork.prices.transfer_max in {outcome.gas_used for outcome in outcomes}


def test_only_local_transfers_without_state_gas_cannot_revert() -> None:
    plain = replace(WORKLOAD, kind=Kind.TRANSFER)
    assert not plain.can_revert
    assert all(each.can_revert for each in (WORKLOAD, replace(plain, cross_percent=1), replace(plain, prices=AMSTERDAM.prices)))

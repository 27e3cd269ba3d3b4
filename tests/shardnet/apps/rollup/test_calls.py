"""Where the coins of a call from the shard end up, inside a rollup with the earlier rules and one with the refunding rules."""

import pytest

from primitives.headers import ShardHeader
from primitives.receipts import alias_of
from shard.contracts import DEPLOYER_ADDRESS
from shard.contracts.artefacts import created_address
from shard.engine.reference.rollup import RollupEngine
from shard.engines import ENGINES, make_engine
from shard.executor.store.schema import StateReader
from shard.rollup.replay import replay
from shard.rollup.rules import CONTRACT, REFUNDING_CHAIN_ID_MIN, ROLLUP
from shardnet.apps.rollup.contract import read_deposit
from tests.shard.engine.support import GWEI, address
from tests.shardnet.apps.rollup.lab import CHAIN_ID, USER, VERIFIER, Lab

COIN = 10**18
EARLIER, REFUNDING = CHAIN_ID, REFUNDING_CHAIN_ID_MIN + CHAIN_ID
STRANGER = VERIFIER
APP, MISSING = b"\xa0" * 20, b"\xa1" * 20
FORWARDING = bytes.fromhex("36600557005b601436038060145f375f5f825f345f3560601c5af100")
"""Accepts a plain payment, and forwards anybody's call to the address in its first 20 bytes."""
CALL_GAS = 50_000
FEE = CALL_GAS * GWEI
both_rules = pytest.mark.parametrize("chain_id", [EARLIER, REFUNDING], ids=["earlier", "refunding"])


def make_lab(chain_id, **options):
    return Lab(codes={APP: FORWARDING}, chain_id=chain_id, **{"rules_version": 5, **options})


def call_through_app(lab, account, amount=0, data=b"", fee=FEE):
    """Have an account make `APP` call `MISSING` on the rollup."""
    call = lab.contract.data("call", MISSING, amount, CALL_GAS, data)
    enqueue(lab, lab.world._run(account, APP, amount + fee, lab.contract.at + call))


def enqueue(lab, outcome):
    lab.queue.append(read_deposit(len(lab.queue), outcome.logs[0].data))


def settle(lab):
    """Deliver the queue in one block, and pay its withdrawals. Return the rollup's balances."""
    entry = lab.block(deposits=lab.queue)
    assert lab.post(entry).status == 1
    lab.wait()
    assert lab.settle(0, 0, entry.sent, entry.sent).status == 1
    engine = RollupEngine(lab.ledger.genesis.parameters, ROLLUP, StateReader(lab.database), replay)
    return lambda account: engine.account(ShardHeader.decode(entry.header).state_root, account).balance


@both_rules
def test_stranger_who_makes_a_contract_call_the_rollup_cannot_take_the_coins_on_its_alias(chain_id):
    """The settlement contract lets nobody choose a refund address: it is always the caller."""
    lab = make_lab(chain_id)
    lab.deposit(USER, 5 * COIN, to=alias_of(CONTRACT, APP))
    call_through_app(lab, STRANGER)
    before = lab.world.balance(address(STRANGER))
    inside = settle(lab)
    assert 5 * COIN < lab.world.balance(APP) < 5 * COIN + FEE
    assert (lab.world.balance(address(STRANGER)), inside(address(STRANGER)), inside(alias_of(CONTRACT, APP))) == (before, 0, 0)


@pytest.mark.parametrize(("chain_id", "returned"), [(EARLIER, 0), (REFUNDING, 5 * COIN)])
def test_coins_on_the_alias_of_a_contract_that_calls_from_its_constructor_reach_it(chain_id, returned):
    """The caller has no code yet, so its refund goes to its address on the rollup, which the contract does not control."""
    lab = make_lab(chain_id)
    call = lab.contract.data("call", MISSING, 0, CALL_GAS, b"")
    size = f"60{len(call):02x}"
    creation = bytes.fromhex(f"{size}60245f395f5f{size}5f3473{lab.contract.at.hex()}5af100") + call
    caller = bytes.fromhex(created_address(bytes(32), creation)[2:])
    lab.deposit(USER, 5 * COIN, to=alias_of(CONTRACT, caller))
    enqueue(lab, lab.world._run(USER, DEPLOYER_ADDRESS, FEE, bytes(32) + creation))
    inside = settle(lab)
    assert lab.world.balance(caller) == returned
    assert 0 < inside(caller) - (5 * COIN - returned) < FEE


@pytest.mark.parametrize(
    ("chain_id", "data", "kept"),
    [(EARLIER, b"buy", COIN), (REFUNDING, b"buy", 0), (REFUNDING, b"", COIN)],
    ids=["earlier", "call", "payment"],
)
def test_coins_with_data_for_an_address_without_code_are_refunded(chain_id, data, kept):
    lab = make_lab(chain_id)
    call_through_app(lab, USER, COIN, data)
    assert settle(lab)(MISSING) == kept
    assert 0 < lab.world.balance(APP) - (COIN - kept) < FEE


@both_rules
def test_underpaid_call_is_skipped_and_loses_nothing(chain_id):
    lab = make_lab(chain_id)
    call_through_app(lab, USER, COIN, fee=CALL_GAS)
    assert (settle(lab)(MISSING), lab.world.balance(APP)) == (0, COIN + CALL_GAS)


@both_rules
@pytest.mark.parametrize("engine", ENGINES)
def test_dispute_follows_the_rules_of_the_rollup(chain_id, engine):
    lab = make_lab(chain_id, engine=lambda parameters, shard, reader, _: make_engine(engine, parameters, shard, reader))
    call_through_app(lab, USER, COIN, b"buy")
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    assert lab.post(lab.block(), lie_at=0).status == 1
    assert [lab.challenge(batch, 0).status for batch in (0, 1)] == [0, 1]


@pytest.mark.parametrize(("rules_version", "chain_id"), [(4, REFUNDING_CHAIN_ID_MIN), (5, 2**33)])
def test_replay_rejects_a_chain_id_above_those_of_its_protocol_version(rules_version, chain_id):
    lab = make_lab(chain_id, rules_version=rules_version)
    assert lab.post(lab.block(), lie_at=0).status == 1
    assert lab.challenge(0, 0).status == 0

"""The rollup contract's payouts when a sequencer is honest, lies, stops or withholds deposits."""

from dataclasses import replace

import pytest
import rlp

from primitives.prices import AMSTERDAM_PRICES, OSAKA_PRICES
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.fast import FastEngine
from shard.engine.reference import ReferenceEngine
from shard.rollup.rules import CONTRACT
from shardnet.apps.rollup.follower import CHALLENGE_GAS, CHALLENGE_SLOTS
from shardnet.client.gas import GasRules
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.lab import BOND, GAS, SEQUENCER, USER, VERIFIER, Lab

COIN = 10**18
ENDLESS, NOTING = b"\xbb" * 20, b"\xbc" * 20
RECEIVERS = {ENDLESS: b"\x5b\x5f\x56", NOTING: b"\x60\x01\x5f\x55\x00"}
"""One uses all the gas that it gets, and the other needs more than a transfer's stipend."""


@pytest.fixture
def lab():
    made = Lab()
    made.deposit(USER, 5 * COIN)
    return made


def test_batch_of_100_rollup_transfers_costs_under_a_third_of_the_gas_of_shard_transfers(lab):
    blocks = [lab.block(deposits=lab.queue)]
    blocks += [lab.block(*(lab.transaction(USER, address(9), 10**15) for _ in range(10))) for _ in range(10)]
    outcome = lab.post(*blocks)
    assert outcome.status == 1
    assert outcome.gas_used < 100 * 21_000 / 3


@pytest.mark.parametrize("engine", [ReferenceEngine, FastEngine])
def test_challenged_false_output_is_removed_and_half_its_bond_goes_to_the_verifier(engine):
    lab = Lab(engine=engine)
    lab.deposit(USER, 5 * COIN)
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    blocks = [lab.block(lab.transaction(USER, address(9), 10**15 + i)) for i in range(3)]
    assert lab.post(*blocks, lie_at=1).status == 1
    assert lab.challenge(0, 0).status == 0  # a true one
    assert lab.challenge(1, 0).status == 0
    before = lab.world.balance(address(VERIFIER))
    assert lab.challenge(1, 1).status == 1
    assert BOND // 2 - COIN // 10 < lab.world.balance(address(VERIFIER)) - before < BOND // 2
    assert lab.contract.ask("count") == 1
    assert lab.world.balance(b"\0" * 20) == BOND - BOND // 2


def test_withdrawal_is_paid_after_the_challenge_window_and_all_coins_are_accounted_for(lab):
    first = lab.block(deposits=lab.queue)
    second = lab.block(lab.withdrawal(USER, COIN, address(9)), lab.withdrawal(USER, 2 * COIN, address(9)))
    assert lab.post(first, second).status == 1
    assert lab.settle(0, 0, 2, 2).status == 0  # the window is open
    lab.wait()
    poster, before = lab.world.balance(address(SEQUENCER)), lab.world.balance(address(9))
    assert lab.settle(0, 0, 1, 2).status == 1  # one now, one later
    assert lab.world.balance(address(9)) - before == COIN
    assert lab.contract.ask("settled") == 0
    assert lab.settle(0, 1, 2, 2).status == 1
    assert lab.world.balance(address(9)) - before == 3 * COIN
    # the bond and the base fees of the rollup
    burned = second.output[-1]
    assert lab.world.balance(address(SEQUENCER)) - poster == BOND + burned > BOND
    left = lab.ledger.judge(2, second.data).result
    held = 5 * COIN - 3 * COIN - burned
    assert lab.world.balance(lab.contract) == held
    assert sum(account.balance for account in left.accounts.values()) == held


def test_successful_challenge_voids_later_batches_and_refunds_their_bonds(lab):
    assert lab.post(lab.block(deposits=lab.queue), lie_at=0).status == 1
    before = lab.world.balance(address(SEQUENCER))
    lab.ledger.truncate(0)
    true = lab.block(deposits=lab.queue)
    lie = lab.last
    later = lab.block(lab.transaction(USER, address(9), COIN))
    assert lab.post(later).status == 1
    assert lab.challenge(0, 0).status == 1
    assert lab.contract.ask("count") == 0
    assert before - COIN // 100 < lab.world.balance(address(SEQUENCER)) < before
    # the blocks are posted again, now with true outputs
    assert lie.id != true.id
    lab.last, lab.batches = lab.ledger.entry(0).output, []
    assert lab.post(true, later).status == 1


def test_a_sequencer_that_stops_is_replaced_after_an_hour(lab):
    block = lab.block(deposits=lab.queue)
    assert lab.post(block, i=USER).status == 0
    lab.skip(3601)
    before = lab.world.balance(address(USER))
    assert lab.post(block, i=USER).status == 1
    assert lab.post(lab.block(lab.transaction(USER, address(9), 1)), i=VERIFIER).status == 0  # now it is the sequencer's turn again
    lab.wait()
    assert lab.settle(0, 0, 0, 0, i=VERIFIER).status == 1
    assert before - COIN // 100 < lab.world.balance(address(USER)) < before  # with its bond


def test_only_the_first_challenge_is_paid(lab):
    assert lab.post(lab.block(deposits=lab.queue), lie_at=0).status == 1
    assert lab.challenge(0, 0, i=USER).status == 1
    before = lab.world.balance(address(VERIFIER))
    assert lab.challenge(0, 0).status == 0
    assert before - COIN // 10 < lab.world.balance(address(VERIFIER)) < before
    assert lab.world.balance(b"\0" * 20) == BOND - BOND // 2


def test_false_output_cannot_be_challenged_after_its_window(lab):
    assert lab.post(lab.block(deposits=lab.queue), lie_at=0).status == 1
    lab.wait()
    assert lab.challenge(0, 0).status == 0
    assert lab.settle(0, 0, 0, 0).status == 1
    assert lab.challenge(0, 0).status == 0


def test_settlement_rejects_duplicate_and_forged_withdrawals(lab):
    made = lab.block(deposits=lab.queue), lab.block(lab.withdrawal(USER, COIN, address(9)), lab.withdrawal(USER, 2 * COIN, address(9)))
    assert lab.post(*made).status == 1
    lab.wait()
    batch, (first, second) = lab.arguments(0)[0], lab.ledger.withdrawals(0, 2)
    form = lab.ledger.genesis.parameters.receipt_form

    def settle(paid, following):
        fields = [(r.kind, r.sender, r.to, r.amount, r.gas_limit, r.fee, r.refund_to, r.data) for r in paid]
        return lab.world.act(USER, lab.contract, "settle", batch, fields, [each.identity(form) for each in following]).status

    assert not settle([replace(first, amount=3 * COIN)], [second])
    assert not settle([second], [first])
    assert not settle([second], [])
    assert settle([first], [second])
    assert not settle([first], [second])
    assert settle([second], [])
    assert not settle([second], [])
    assert lab.world.balance(address(9)) == 3 * COIN


def test_a_sequencer_cannot_withhold_a_deposit_for_more_than_ten_minutes(lab):
    first = lab.block(deposits=lab.queue)
    lab.deposit(VERIFIER, COIN)
    assert lab.post(first).status == 1
    without = lab.block(lab.transaction(USER, address(9), 1))
    lab.skip(601)
    assert lab.post(without).status == 0
    assert lab.post(without, lab.block(deposits=lab.queue[1:])).status == 1


def test_a_call_from_the_shard_runs_as_the_alias_of_its_sender(lab):
    lab.call(USER, address(8), COIN, 50_000, 10**15, b"\1\2")
    entry = lab.block(deposits=lab.queue)
    assert lab.post(entry).status == 1
    outcome = lab.ledger.judge(1, entry.data).result.outcomes[1]
    assert outcome.status == 1
    assert outcome.sender != address(USER)


@pytest.mark.parametrize("name", ["kit/rollup", "kit/rollup_v2"])
def test_receiver_contracts_cannot_block_other_withdrawals(name):
    lab = Lab(codes=RECEIVERS, name=name)
    lab.deposit(USER, 5 * COIN)
    withdrawals = [lab.withdrawal(USER, COIN, to) for to in (ENDLESS, NOTING, address(9))]
    assert lab.post(lab.block(deposits=lab.queue), lab.block(*withdrawals[:2]), lab.block(withdrawals[2])).status == 1
    lab.wait()
    settled = lab.settle(0, 0, 3, 3)
    assert settled.status == 1
    assert settled.gas_used < 300_000
    assert lab.world.balance(address(9)) == COIN
    assert [lab.contract.ask("owed", to) for to in (ENDLESS, NOTING)] == [COIN, COIN]
    assert lab.world.act(VERIFIER, lab.contract, "retry", ENDLESS).status == 0
    assert lab.world.act(VERIFIER, lab.contract, "retry", NOTING).status == 1
    assert lab.world.balance(NOTING) == COIN
    assert [lab.contract.ask("owed", to) for to in (ENDLESS, NOTING)] == [COIN, 0]


def test_challenge_window_grows_with_the_backlog_of_earlier_batches(lab):
    """Otherwise a sequencer could hide a false output at the end of a large backlog."""
    lab.block(deposits=lab.queue)
    ends = []
    for _ in range(4):
        made = [lab.ledger.entry(1)] if lab.ledger.head == 1 else []
        made += [lab.block(lab.transaction(USER, address(9), 1)) for _ in range(16 - len(made))]
        assert lab.post(*made).status == 1
        ends.append(lab.contract.ask("window", len(ends))[1] - lab.world.time + 1)
    assert ends == [9 + 8, 9 + 15, 9 + 22, 9 + 29]


@pytest.mark.parametrize("prices", [OSAKA_PRICES, AMSTERDAM_PRICES], ids=["before Amsterdam", "Amsterdam"])
def test_most_expensive_challenge_fits_its_gas_limit(prices):
    """The challenge has the maximum number of later batches and the longest witness. Amsterdam begins after they are posted."""
    schedule = {"rules_version": 3, "osaka_time": 0, "amsterdam_time": 1_100} if prices.has_state_gas else {}
    lab = Lab(window_seconds=99, window_blocks=99, **schedule)
    lab.deposit(USER, 5 * COIN)
    lies = [lab.block(deposits=lab.queue), *(lab.block(lab.transaction(USER, address(9), 1)) for _ in range(63))]
    for index, block in enumerate(lies):
        assert lab.post(block, lie_at=0 if index == 0 else None).status == 1
    assert lab.post(lab.block(lab.transaction(USER, address(9), 1))).status == 0  # settle first
    data = lab.batches[0][1][0]
    header, nodes = rlp.decode(lab.ledger.witness(1, data))
    before = lab.world.balance(address(SEQUENCER))
    lab.skip(100 * prices.has_state_gas)
    fallen = lab.challenge(0, 0, witness=rlp.encode([header, [*nodes, b"\1" * (118_000 - sum(map(len, nodes)))]]))
    assert fallen.status == 1
    assert fallen.gas_used < CHALLENGE_GAS
    if prices.has_state_gas:
        assert fallen.gas_used > 118_000 * prices.floor_nonzero_byte
        # The floor hides the gas of execution: calldata, Replay and a fifth for the rest. Each later poster may reject its bond.
        executed = (GAS + 131_072 * (prices.nonzero_byte + 8)) * 6 // 5
        rejected = prices.cold_account + prices.call_value + prices.store_cold + prices.store_new + prices.slot_state
        assert executed + 63 * rejected + 2 * prices.account_state < GasRules(prices, 30_000_000).limit(CHALLENGE_GAS, CHALLENGE_SLOTS)
    assert lab.world.balance(address(SEQUENCER)) - before == 63 * BOND


def test_rollup_cannot_send_calls_to_the_shard(lab):
    """The contract pays out only coins. A call's coins would go to an address that its sender may not own on the shard."""
    call = OUTBOX_CONTRACT.encode_call("send", CONTRACT, address(9), 1, 50_000, address(USER), b"")
    entry = lab.block(lab.transaction(USER, OUTBOX, COIN, call, 200_000), deposits=lab.queue)
    assert entry.sent == 0
    assert lab.ledger.judge(1, entry.data).result.outcomes[-1].status == 0

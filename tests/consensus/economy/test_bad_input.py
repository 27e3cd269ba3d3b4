"""Each invalid message from a shard or an owner has one defined outcome, and no wei is lost."""

import pytest

from consensus.economy import epoch, owners
from consensus.economy.ledger import Payment
from consensus.economy.messages import Message, Outcome, apply_receipt, encode_order
from consensus.economy.records import RequestKind, ResultKind
from primitives.economy import COIN, STAKING
from primitives.errors import InvalidBlock
from primitives.receipts import CrossShardReceipt, ReceiptKind
from tests.consensus.economy.stage import FOUNDERS, quiet, stage
from tests.consensus.economy.world import BLOCKS, World, address, call


def receive(world, data, wei=0, sender=STAKING, who="payer", proves=True):
    """Process a receipt from shard 0, and return its outcome and refunds. `who` is its `refund_to`."""
    world.accounts[0]["payer"] -= wei
    receipt = CrossShardReceipt(0, 3, 0, ReceiptKind.CALL, sender, bytes(20), wei, 0, 0, address(who), data)
    answer = apply_receipt(world.ledger, receipt, lambda *_: proves)
    back = [payment for payment in world.ledger.sent if isinstance(payment, Payment)]
    world._flush()
    world.check()
    return answer.outcome, [(payment.to, payment.wei) for payment in back]


def test_a_shard_cannot_undelegate_shares_that_it_does_not_hold():
    world = stage()
    held = world.ledger.validators[0].held[0]
    assert held
    assert receive(world, encode_order(9, [(0, 0, 10**38)])) == (Outcome.DONE, [])
    assert [(r.kind, r.amount) for r in world.ledger.requests] == [(RequestKind.UNDELEGATE, held)]


@pytest.mark.parametrize("state", ["unknown", "leaving", "slashed"])
def test_delegation_to_validator_that_accepts_no_delegations_is_fully_refunded(state):
    world = stage(x=50 * COIN)
    index = 9 if state == "unknown" else 1
    if state == "leaving":
        owners.leave(world.ledger, 1)
    if state == "slashed":
        world.slash(1, 0)
    ticket = world.delegate(0, "x", index, 50 * COIN)
    quiet(world, 3)
    assert ticket in world.staking[0].results[ResultKind.RETURNED]
    world.settle(0, "x", ticket)
    assert world.accounts[0]["x"] == 50 * COIN


@pytest.mark.parametrize(
    ("data", "sender", "outcome"),
    [
        (encode_order(9, [(0, 7 * COIN, 0)])[:-1], STAKING, Outcome.MALFORMED),
        (encode_order(9, [(0, 6 * COIN, 0)]), STAKING, Outcome.MALFORMED),
        (encode_order(9, [(0, 3 * COIN, 0), (0, 4 * COIN, 0)]), STAKING, Outcome.MALFORMED),
        (encode_order(9, [(0, 6 * COIN + 1, 0), (1, COIN - 1, 0)]), STAKING, Outcome.MALFORMED),
        (encode_order(9, [(v, 0, 1) for v in range(62)] + [(62, 7 * COIN, 0)]), STAKING, Outcome.MALFORMED),
        (encode_order(0, [(0, 7 * COIN, 0)]), STAKING, Outcome.MALFORMED),
        (encode_order(9, [(0, 7 * COIN, 0)]), b"x" * 20, Outcome.NOT_FROM_STAKING),
        (b"", b"x" * 20, Outcome.NOT_FROM_STAKING),
    ],
)
def test_invalid_order_is_refunded_to_the_address_named_in_the_receipt(data, sender, outcome):
    assert receive(stage(), data, 7 * COIN, sender) == (outcome, [(address("payer"), 7 * COIN)])


def test_receipt_without_refund_address_is_refunded_to_its_sender():
    assert receive(stage(), b"", 7, address("a"), who="") == (Outcome.NOT_FROM_STAKING, [(address("a"), 7)])


def test_second_order_in_the_same_epoch_is_rejected_and_refunded():
    world = stage()
    order = encode_order(9, [(0, COIN, 0)])
    assert receive(world, order, COIN)[0] is Outcome.DONE
    assert receive(world, order, COIN) == (Outcome.SECOND_ORDER, [(address("payer"), COIN)])


KEY, PROOF = b"k" * 48, bytes(96)


def deposit(key=KEY, commission=500):
    return call(Message.DEPOSIT) + key + PROOF + commission.to_bytes(4, "big") + address("payer")


@pytest.mark.parametrize(
    ("data", "wei", "proves", "outcome"),
    [
        (deposit(), 1000 * COIN, False, Outcome.BAD_PROOF),
        (deposit(), 100 * COIN, True, Outcome.BOND_SHORT),
        (deposit(commission=3001), 1000 * COIN, True, Outcome.COMMISSION_TOO_HIGH),
        (deposit()[:-1], 1000 * COIN, True, Outcome.MALFORMED),
        (call(Message.TOP_UP, 1), 5 * COIN, True, Outcome.NOT_THE_OWNER),
        (b"\x09", 5 * COIN, True, Outcome.MALFORMED),
    ],
)
def test_rejected_call_is_refunded_minus_the_fee(data, wei, proves, outcome):
    world = stage()
    fee = world.ledger.rules.call_fee
    assert receive(world, data, wei, proves=proves) == (outcome, [(address("payer"), wei - fee)])


def test_deposit_with_already_registered_key_is_refunded():
    world = stage()
    assert receive(world, deposit(), 1000 * COIN) == (Outcome.DONE, [])
    assert receive(world, deposit(), 1000 * COIN) == (Outcome.KNOWN_KEY, [(address("payer"), 1000 * COIN - COIN // 10)])


def test_request_of_a_new_validator_is_rejected_because_its_deposit_is_still_queued():
    world = stage()
    receive(world, deposit(), 1000 * COIN)
    newest = len(world.ledger.validators) - 1
    with pytest.raises(InvalidBlock, match="has no active stake yet"):
        owners.set_commission(world.ledger, newest, 0)
    owners.leave(world.ledger, newest)
    with pytest.raises(InvalidBlock, match="has left or was slashed"):
        owners.set_commission(world.ledger, newest, 0)


def test_deposit_is_refunded_when_validator_registry_is_full(monkeypatch):
    monkeypatch.setattr("consensus.economy.messages.VALIDATORS_MAX", 4)
    assert receive(stage(), deposit(), 1000 * COIN) == (Outcome.REGISTRY_FULL, [(address("payer"), 1000 * COIN - COIN // 10)])


def test_call_with_insufficient_fee_is_rejected():
    assert receive(stage(), call(Message.TOP_UP, 0), 5) == (Outcome.FEE_SHORT, [])


def test_shard_resuming_after_a_halt_processes_its_staking_backlog_without_losing_delegations():
    world = stage(x=50 * COIN)
    for _ in range(20 * BLOCKS):
        world.block()
    assert len(world.down[0]) == 20
    for _ in range(20):
        world.delegate(0, "x", 0, COIN)
        world.deliver_down(0)
    assert len(world.up[0]) == 1, "the next order waits until this one has arrived"
    quiet(world, 4)
    world.settle_all(0)
    v = world.ledger.validators[0]
    assert world.staking[0].shares["x", 0] * v.pool // v.shares >= 20 * COIN - 10
    world.check_shares()


def test_halted_shard_delays_payouts_only_for_its_own_delegators():
    def paid_out(halted):
        """Return, for a delegator on each shard, the epochs until its payout and the amount."""
        world, found = World(None, 1, {"x": 50 * COIN}, FOUNDERS), {}
        for shard in range(world.shards):
            world.delegate(shard, "x", shard, 50 * COIN)
        for block in range(40 * BLOCKS):
            for shard, contract in enumerate(world.staking):
                while (world.down[shard] or world.up[shard]) and not (shard in halted and 3 * BLOCKS < block < 25 * BLOCKS):
                    world.deliver_down(shard)
                    world.deliver_up(shard)
                world.settle_all(shard)
                if block == 4 * BLOCKS:
                    contract.undelegate("x", shard, contract.shares["x", shard])
                if world.accounts[shard]["x"]:
                    found.setdefault(shard, (world.ledger.epoch, world.accounts[shard]["x"]))
            world.block(0)
            world.check()
        return found

    usual, delayed = paid_out(()), paid_out({1})
    assert (delayed[0], delayed[2]) == (usual[0], usual[2])
    assert delayed[1][0] > 25 > usual[1][0]
    assert delayed[1][1] > usual[1][1] > 50 * COIN


def test_one_staking_order_aggregates_100000_delegations_into_one_entry():
    world = stage()
    for number in range(100_000):
        world.staking[0].delegate(f"d{number}", 2, COIN)
    world.accounts[0]["payer"] = 0
    assert len(world.staking[0].order) == 1
    number, entries = world.staking[0].on_settlement(type("Empty", (), {"wei": 0, "results": ()})(), 10**6, is_corrupt=False)
    assert (number > 0, entries) == (True, [(2, 100_000 * COIN, 0)])
    assert len(encode_order(number, entries)) == 41


@pytest.mark.parametrize("beyond", [0, COIN])
def test_issuance_is_zero_when_developer_accounts_burn_the_whole_counted_supply(beyond):
    ledger = stage().ledger
    assert epoch.issuance(ledger, COIN) > 0
    ledger.banked += ledger.coins + beyond
    assert epoch.issuance(ledger, COIN) == 0

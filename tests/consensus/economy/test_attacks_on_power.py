"""Rich attackers cannot quickly gain votes and seats, while honest networks can still grow."""

import pytest

from consensus.economy import decisions, owners
from consensus.economy.flows import Term
from consensus.economy.messages import Message, Outcome, encode_order
from consensus.economy.records import PAYMENT
from primitives.economy import COIN, EconomyRules
from primitives.errors import BlockReason, InvalidBlock
from tests.consensus.economy.stage import FOUNDERS, deliver, quiet, shares_of, stage
from tests.consensus.economy.steps import signed
from tests.consensus.economy.world import World, address, call


@pytest.mark.parametrize("start", range(6))
@pytest.mark.parametrize("again", [False, True])
def test_validators_that_never_come_online_get_no_votes_or_seats(start: int, again: bool) -> None:
    world = World(None, 1, {"x": 10**6 * COIN, "payer": 1000 * COIN}, FOUNDERS)
    quiet(world, 1 + start)
    for number in range(60):
        if number == 0 or again:
            world.deposit(0, "x", 10_000 * COIN)
        for i in range(4, len(world.ledger.validators)):
            signed(owners.leave, world.ledger, i)
        deliver(world)
        world.silent = set(range(4, len(world.ledger.validators)))
        quiet(world, 1)
        votes, seats = shares_of(world, world.silent)
        assert votes < 1e-9
        assert seats == 0
    assert not world.halted
    assert len(world.ledger.validators) > 4


@pytest.mark.parametrize("votes", range(2, 22, 2))
def test_new_validators_going_offline_do_not_halt_the_chain(votes: int) -> None:
    world = World(None, 1, {"x": 10**6 * COIN, "payer": 1000 * COIN}, FOUNDERS)
    for _ in range(2):
        world.deposit(0, "x", 10_000 * COIN)
    quiet(world, votes)
    world.silent = {4, 5}
    for _ in range(40):
        quiet(world, 1)
        assert shares_of(world, {4, 5})[0] < 1 / 4
    assert not world.halted


def test_corrupted_shard_cannot_force_validators_to_exit() -> None:
    founders = [(0, "a", 1000 * COIN), (0, "b", 1000 * COIN), (0, "c", 1000 * COIN), (1, "x", 1000 * COIN)]
    world = World(None, 1, {name: 1000 * COIN for name in ("a", "b", "c", "x", "payer")}, founders)
    for v, name in enumerate("abc"):
        world.ask(0, name, call(Message.LEAVE, v))
    quiet(world, 20)
    assert 0.24 < shares_of(world, {3})[0] < 0.26


def test_buying_a_third_of_the_seats_costs_at_least_a_fifth_of_honest_stake() -> None:
    founders = [(0, f"h{i}", 5000 * COIN) for i in range(12)]
    world = World(None, 1, {"x": 10**6 * COIN, "payer": 1000 * COIN}, founders)
    while shares_of(world, set(range(12, 64)))[1] * 3 < 1 and world.ledger.epoch < 200:
        if len(world.ledger.validators) < 18:
            world.deposit(0, "x", world.ledger.bond())
        quiet(world, 1)
    honest, bought = world.ledger.validators[:12], world.ledger.validators[12:]
    assert 5 * sum(v.stake for v in bought) >= sum(v.stake for v in honest)
    assert world.ledger.epoch >= 20


def test_large_deposits_of_offline_validators_do_not_inflate_the_minimum_bond() -> None:
    world = stage(x=10**5 * COIN)
    for _ in range(6):
        world.deposit(0, "x", 10_000 * COIN)
    world.silent, before = set(range(4, 10)), world.ledger.bond()
    for _ in range(20):
        quiet(world, 1)
        assert world.ledger.bond() <= 2 * before


def test_huge_delegation_does_not_decide_a_governance_vote() -> None:
    world = stage(whale=10**6 * COIN)
    quiet(world, 20)
    assert world.ledger.terms[Term.TREASURY] > COIN
    decisions.propose(world.ledger, 1, PAYMENT, 10**6 * COIN, 0, address("thief"))
    quiet(world, 4)
    world.delegate(0, "whale", 1, 10**6 * COIN)
    quiet(world, 20)
    assert world.accounts[0]["thief"] == 0
    assert not world.ledger.proposals


def test_small_stakes_cannot_block_governance_proposals_of_other_validators() -> None:
    world = stage(x=10**4 * COIN)
    for _ in range(9):
        world.deposit(0, "x", 1000 * COIN)
    quiet(world, 1)
    owners.leave(world.ledger, 4)
    with pytest.raises(InvalidBlock, match="has left"):
        decisions.propose(world.ledger, 4, 0, 1)
    with pytest.raises(InvalidBlock, match="has left"):
        decisions.vote(world.ledger, 4, 1, in_favour=True)
    for v in range(5, 13):
        decisions.propose(world.ledger, v, 0, 1)
    decisions.propose(world.ledger, 0, 0, 8000)
    assert [one.validator for one in world.ledger.proposals] == [*range(6, 13), 0]
    with pytest.raises(InvalidBlock, match="your stake cannot displace any"):
        decisions.propose(world.ledger, 5, 0, 1)


def test_owner_with_many_partial_withdrawals_gets_one_combined_payment() -> None:
    """A block sends at most 4,096 receipts, and each of 1,024 owners can have many pending withdrawals."""
    world, sent = stage(x=10**6 * COIN), []
    for _ in range(30):
        world.deposit(0, "x", 1000 * COIN)
    world.delegate(0, "x", 0, 5 * 10**5 * COIN)
    quiet(world, 3)
    world.settle_all(0)
    world.ledger.rules = EconomyRules()
    # all later withdrawals queue behind this one
    world.staking[0].undelegate("x", 0, world.staking[0].shares["x", 0])
    flush = world._flush
    world._flush = lambda: (sent.append(len(world.ledger.sent)), flush())[1]  # type: ignore[method-assign]
    for _ in range(25):
        for v in range(4, 34):
            signed(owners.reduce, world.ledger, v, 1)
        quiet(world, 1)
    assert max(sent) == 30 + world.shards, "and the settlements"
    world.check()


def test_repeated_staking_requests_do_not_grow_the_request_queue() -> None:
    world = stage()
    world.corrupt.add(0)
    world.answers.clear()
    for number in range(30):
        world.spend(0, "payer", 4 * COIN)
        world.send(0, encode_order(10**6 + number, [(v, COIN, 0) for v in range(4)]), 4 * COIN, "thief")
        world.ask(0, "a", call(Message.TOP_UP, 0), 1)
    while world.up[0]:
        world.deliver_up(0)
    assert len(world.ledger.requests) == 5
    assert (world.answers[Outcome.SECOND_ORDER], world.answers[Outcome.DONE]) == (29, 31)


def test_stolen_coins_need_at_least_thirty_epochs_to_take_over_the_network() -> None:
    founders = [(0, f"h{i}", 1000 * COIN) for i in range(12)]
    world = World(None, 1, {"x": 10**9 * COIN, "payer": 10**4 * COIN}, founders)
    reached: dict[str, int] = {}
    while len(reached) < 2 and world.ledger.epoch < 200:
        for _ in range(4):
            world.deposit(0, "x", 10**5 * COIN)
        quiet(world, 1)
        votes, seats = shares_of(world, {0, 1, 2, *range(12, len(world.ledger.validators))})
        for name, part in (("votes", votes), ("seats", seats)):
            if part > 2 / 3:
                reached.setdefault(name, world.ledger.epoch)
    assert min(reached.values()) >= 30, reached


# -- honest networks


def epochs_until_matched(world: World, count: int) -> int:
    """Return the epochs until this many validators have seats and vote with at least four fifths of their stake."""
    while world.ledger.epoch < 300:
        quiet(world, 1)
        known, votes = world.ledger.validators, world.sets[0]
        if len(votes) == count and all(5 * w > 4 * known[i].total for i, w in votes.items()) and all(v.seated for v in known):
            return world.ledger.epoch
    raise AssertionError("the votes do not follow the stakes")


@pytest.mark.parametrize(("old", "new", "most"), [(1, 3, 100), (4, 4, 60), (4, 12, 100)])
def test_new_honest_validators_reach_full_voting_weight_within_bounded_epochs(old: int, new: int, most: int) -> None:
    names = {f"n{i}": 2000 * COIN for i in range(new)} | {"payer": 5000 * COIN}
    world = World(None, 1, names, [(0, f"o{i}", 1000 * COIN) for i in range(old)])
    for i in range(new):
        world.deposit(0, f"n{i}", 1000 * COIN)
    assert epochs_until_matched(world, old + new) <= most


def test_voting_weight_catches_up_with_added_stake_within_100_epochs() -> None:
    world = World(None, 1, {name: 10**4 * COIN for name in ("a", "b", "c", "e", "payer")}, FOUNDERS)
    for v, (_, name, wei) in enumerate(FOUNDERS):
        world.ask(0, name, call(Message.TOP_UP, v), 4 * wei)
    quiet(world, 2)
    assert epochs_until_matched(world, 4) <= 100


def test_large_faucet_balance_does_not_raise_the_minimum_bond() -> None:
    world = stage(faucet=10**9 * COIN)
    quiet(world, 20)
    assert world.ledger.bond() <= 1000 * COIN


def test_the_last_validator_cannot_leave() -> None:
    world = World(None, 1, {"payer": 5000 * COIN}, FOUNDERS[:2])
    owners.leave(world.ledger, 0)
    with pytest.raises(InvalidBlock, match="last active validator") as caught:
        owners.leave(world.ledger, 1)
    assert caught.value.reason is BlockReason.BAD_OPERATION


@pytest.mark.parametrize("is_slashed", [False, True])
def test_offline_validator_does_not_halt_the_network_after_the_only_genesis_validator_exits(is_slashed: bool) -> None:
    """The founder's successor is trusted, but still has a voting weight of one wei, like the offline validator."""
    world = World(None, 1, {"x": 10**4 * COIN, "payer": 1000 * COIN}, FOUNDERS[:1])
    for _ in range(2):
        world.deposit(0, "x", 1000 * COIN)
    world.silent = {2}
    while len(world.ledger.validators) < 2 or not world.ledger.validators[1].trust:
        quiet(world, 1)
    assert world.ledger.weights[1] == world.ledger.weights[2] == 1
    world.slash(0, 1) if is_slashed else owners.leave(world.ledger, 0)
    quiet(world, 4)
    assert not world.halted
    world.deposit(0, "x", 1000 * COIN)
    quiet(world, 20)
    assert world.sets[0][3] > COIN, "later validators get votes"


def test_offline_successor_does_not_halt_the_chain_when_the_last_validator_is_slashed() -> None:
    world = World(None, 1, {"x": 10**4 * COIN, "payer": 1000 * COIN}, FOUNDERS[:1])
    world.deposit(0, "x", 1000 * COIN)
    world.silent = {1}
    quiet(world, 8)
    world.slash(0, 0)
    quiet(world, 8)
    assert not world.halted

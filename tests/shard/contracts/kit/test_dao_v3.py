"""From version 3, a DAO has a minimum quorum, and its treasury is everything that it holds beyond locked tokens and unclaimed grants."""

import pytest

from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from tests.shard.contracts.kit import hostile
from tests.shard.contracts.kit.remote import APP, SOURCE, create_token
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World, paid
from tests.shard.engine.support import address

FOUNDER, HOLDER = 0, 1
VOTING, QUORUM_MIN = 100, 500


class Place:
    """A DAO, in which the founder has locked `locked` tokens."""

    def __init__(self, locked=QUORUM_MIN, quorum_bp=4000, codes=None, token=None):
        self.world = World(codes)
        self.token = token or create_token(self.world)
        self.dao = self.world.deploy("kit/dao_v3", self.token, 0, VOTING, 0, quorum_bp, QUORUM_MIN, 0)
        if token is None:
            self.world.must(FOUNDER, self.token, "approve", self.dao, 10**6)
        self.world.must(FOUNDER, self.dao, "lock", locked)

    def decide(self, amount, asset=COINS):
        """Propose a grant to the holder, vote for it with the first ticket, and end the vote. Return the proposal's number."""
        self.world.must(FOUNDER, self.dao, "propose", address(HOLDER), amount, "", asset)
        number = self.dao.ask("proposalCount")
        self.world.must(FOUNDER, self.dao, "vote", number, 1, True)
        self.world.wait(VOTING)
        return number

    def execute(self, number):
        """Execute a proposal. Return the revert reason, or None."""
        reason = self.world.reason(HOLDER, self.dao, "execute", number)
        self.world.act(HOLDER, self.dao, "execute", number)
        return reason

    def withdraw(self, asset):
        return self.world.act(HOLDER, self.dao, "withdraw", address(HOLDER), asset, address(HOLDER))


@pytest.mark.parametrize(("locked", "passes"), [(1, False), (QUORUM_MIN - 1, False), (QUORUM_MIN, True)])
def test_stake_below_the_minimum_is_no_quorum_even_if_nothing_else_is_locked(locked, passes):
    place = Place(locked, quorum_bp=0)
    assert place.dao.ask("hasPassed", place.decide(1)) is passes


def test_votes_against_a_proposal_do_not_help_it_reach_the_minimum():
    place = Place(QUORUM_MIN - 1)
    place.world.must(FOUNDER, place.dao, "lock", 100)
    place.world.must(FOUNDER, place.dao, "propose", address(HOLDER), 1, "")
    place.world.must(FOUNDER, place.dao, "vote", 1, 1, True)
    place.world.must(FOUNDER, place.dao, "vote", 1, 2, False)
    place.world.wait(VOTING)
    assert place.dao.ask("hasPassed", 1) is False


def has_passed(in_favour, against, absent):
    """Return whether a proposal passes with these amounts of locked tokens and a quorum of 40 %."""
    world = World()
    token = world.deploy("token", "Gold", "GLD", 2**256 - 1, address(FOUNDER), 0, FIRST_CHAIN)
    dao = world.deploy("kit/dao_v3", token, 0, VOTING, 0, 4000, QUORUM_MIN, 0)
    world.must(FOUNDER, token, "approve", dao, 2**256 - 1)
    for amount in (in_favour, absent, against):
        world.act(FOUNDER, dao, "lock", amount)
    world.must(FOUNDER, dao, "propose", address(HOLDER), 1, "")
    world.must(FOUNDER, dao, "vote", 1, 1, True)
    if against:
        world.must(FOUNDER, dao, "vote", 1, 3, False)
    world.wait(VOTING)
    return dao.ask("hasPassed", 1)


@pytest.mark.parametrize("fifth", [1_001, (2**256 - 1) // 5], ids=["a small supply", "the largest supply"])
def test_turnout_is_exact_for_any_supply(fifth):
    assert (has_passed(2 * fifth, 0, 3 * fifth), has_passed(2 * fifth - 1, 0, 3 * fifth - 1)) == (True, False)


def test_votes_against_a_proposal_count_towards_its_turnout():
    assert (has_passed(500, 0, 1_500), has_passed(500, 300, 1_200)) == (False, True)


def test_dao_without_a_minimum_quorum_fails_to_deploy():
    with pytest.raises(AssertionError, match="not deployed"):
        World({HOSTILE: b"\0"}).deploy("kit/dao_v3", HOSTILE, 0, VOTING, 0, 4000, 0, 0)


def test_plain_payments_and_coins_from_another_shard_can_be_spent_once():
    place = Place()
    world = place.world
    payment = world.pay(HOLDER, place.dao, 30)
    assert (payment.status, payment.gas_used - 21_000 <= 2_300) == (1, True), "Solidity's transfer passes on only 2,300 gas"
    block = world.shard.begin()
    block.deliver(CrossShardReceipt(SOURCE, 0, 0, ReceiptKind.CREDIT, APP, place.dao.at, 70, 0, 0, APP, b""))
    world.shard.finish(block)
    assert place.dao.ask("treasury") == 100
    assert place.execute(place.decide(100)) is None
    assert place.execute(place.decide(1)) == "the treasury has less", "the grant has not been withdrawn yet"
    assert place.withdraw(COINS).status == 1
    world.pay(HOLDER, place.dao, 1)
    assert place.execute(2) is None


def test_dao_rejects_an_unknown_call_and_a_grant_to_itself():
    place = Place()
    assert not place.world.call(place.dao.at, b"\1\2\3\4", value=1).success
    assert place.world.reason(HOLDER, place.dao, "propose", place.dao, 1, "") == "the contract cannot pay itself"


def test_tokens_that_the_dao_received_are_granted_like_coins():
    place = Place()
    dollar = create_token(place.world)
    place.world.must(FOUNDER, dollar, "transfer", place.dao, 100)
    number = place.decide(60, dollar)
    assert place.dao.ask("proposals", number)[-1] == "0x" + dollar.at.hex()
    assert paid(place.world.must(HOLDER, place.dao, "execute", number)) == [("grant", place.dao.at, address(HOLDER), dollar.at, 60)]
    assert (place.dao.ask("treasury", dollar), place.dao.ask("treasury")) == (40, 0)
    assert [place.withdraw(dollar).status for _ in range(2)] == [1, 0]
    assert (dollar.ask("balanceOf", address(HOLDER)), place.dao.ask("treasury", dollar)) == (60, 40)


def test_events_show_voters_that_a_proposal_is_in_a_token():
    place = Place()
    proposal = place.dao, "propose", address(HOLDER), 1, ""
    assert len(place.world.must(HOLDER, *proposal).logs) == 1
    _, notice = place.world.must(HOLDER, *proposal, place.token).logs
    assert list(notice.topics) == [keccak256(b"ProposedInToken(uint256,address)"), (2).to_bytes(32), bytes(12) + place.token.at]


def test_treasury_in_the_voting_token_excludes_locked_tokens():
    place = Place()
    place.world.must(FOUNDER, place.token, "transfer", place.dao, 100)
    assert place.execute(place.decide(101, place.token)) == "the treasury has less"
    assert place.execute(place.decide(100, place.token)) is None
    assert place.withdraw(place.token).status == 1
    place.world.must(FOUNDER, place.dao, "unlock", 1, address(FOUNDER))
    assert place.token.ask("balanceOf", place.dao) == 0


def test_locked_tokens_cannot_be_paid_out_under_a_second_address_of_the_token():
    second = b"\x22" * 20
    place = Place(codes={HOSTILE: hostile.one_holder_token(), second: hostile.second_address(HOSTILE)}, token=HOSTILE)
    place.execute(place.decide(1, second))
    assert place.world.reason(HOLDER, place.dao, "withdraw", address(HOLDER), second, address(HOLDER)) == "locked tokens cannot be paid out"


def test_tokens_that_are_being_locked_are_not_treasury():
    """The token executes a proposal after it has moved the tokens, and before the DAO has counted them as locked."""
    plan = Place(codes={HOSTILE: hostile.one_holder_token()}, token=HOSTILE).dao
    place = Place(codes={HOSTILE: hostile.one_holder_token(plan.at, plan.data("execute", 1))}, token=HOSTILE)
    assert place.dao.at == plan.at
    place.decide(100, HOSTILE)
    place.world.must(HOLDER, place.dao, "lock", 100)
    assert place.dao.ask("owedTotal", HOSTILE) == 0

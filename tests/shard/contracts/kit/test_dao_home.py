"""A DAO decides only on its home shard. Its twins forward their income there, or pay it as the home shard decides."""

import pytest

from tests.shard.contracts.kit.walks.assets import create_asset
from tests.shard.contracts.kit.walks.network import Account, Network, Remote
from tests.shard.contracts.kit.world import COINS, HOSTILE, World

HOME, AWAY = 0, 1
GRANTEE = b"\x6a" * 20


class Place:
    """A DAO on two shards, with one member."""

    def __init__(self, rules):
        self.network = Network(2, rules_version=rules)
        self.member = Account(self.network, "member")
        self.votes = create_asset(self.network, "cross-shard token")
        dao = self.network.deploy("dao_v3", self.votes.at, 0, 2, 0, 0, 1, HOME)
        self.home, self.away = self.network.twins[dao.at]
        self.votes.give(self.member.address, 1)
        self.votes.approve(self.member, dao)
        self.member.must(dao, "lock", 1)

    def connect(self):
        self.member.must(self.home, "connect", AWAY, value=10**16)
        self.network.deliver_all()

    def execute(self):
        self.member.must(self.home, "execute", 1, value=self.home.ask("executionFee", 1))


@pytest.mark.parametrize("rules", [1, 5])
def test_twin_forwards_coins_and_cross_shard_tokens_and_has_no_votes(rules):
    place = Place(rules)
    member, away = place.member, place.away
    place.connect()
    member.must(away, "fill", value=50)
    assert away.ask("treasury") == 0
    payment = away.world.pay(0, away, 20)
    assert (payment.status, payment.gas_used - 21_000 <= 2_300) == (1, True), "Solidity's transfer passes on only 2,300 gas"
    place.votes.give(away.at, 7, AWAY)
    member.must(away, "sendHome", COINS)
    member.must(away, "sendHome", place.votes.at, value=place.votes.contracts[AWAY].ask("quoteTo", HOME))
    place.network.deliver_all()
    assert (place.home.ask("treasury"), place.home.ask("treasury", place.votes.at)) == (70, 7)
    assert away.world.reason(0, away, "lock", 1) == away.world.reason(0, away, "propose", GRANTEE, 1, "") == "vote on the home shard"
    assert place.home.world.reason(0, place.home, "sendHome", COINS) == "this is the home shard"


@pytest.mark.parametrize("rules", [1, 5])
def test_twin_pays_a_plain_token_once_and_only_as_the_home_shard_decides(rules):
    place = Place(rules)
    dollar = create_asset(place.network, "plain token")
    place.member.must(place.home, "propose", GRANTEE, 60, "", dollar.at, AWAY)
    place.member.must(place.home, "vote", 1, 1, True)
    place.execute()
    place.network.deliver_all()
    assert place.away.ask("owed", GRANTEE, dollar.at) == 0, "the twin has no such tokens yet"
    dollar.give(place.away.at, 200, AWAY)
    for stranger in (place.member, Remote(place.network, "remote")):
        assert not stranger.call(place.away, "receiveGrant", 2, GRANTEE, dollar.at, 1)
    place.execute()
    place.execute()
    place.network.deliver_all()
    assert (place.away.ask("owed", GRANTEE, dollar.at), place.away.ask("treasury", dollar.at)) == (60, 140)


@pytest.mark.parametrize("rules", [1, 5])
def test_twin_without_a_home_neither_accepts_coins_nor_forwards_anything(rules):
    network = Network(1, rules_version=rules)
    world, token = network.home, create_asset(network, "cross-shard token")
    dao = network.deploy("dao_v3", HOSTILE, 0, 1, 0, 0, 1, AWAY)
    network.credit(world, dao, 5)
    token.give(dao.at, 5)
    for stranger in (Account(network, "local"), Remote(network, "remote")):
        assert not stranger.call(dao, "receiveConnection")
        assert not stranger.call(dao, "connect", AWAY, value=10**16)
        assert not stranger.pay(dao, 50)
    for call in (("fill",), ("sendHome", COINS), ("sendHome", token.at)):
        assert world.reason(0, dao, *call, value=10**16) == "call connect on the home shard first"


@pytest.mark.parametrize(
    ("shard", "home", "has_token", "is_twin"),
    [(0, 0, False, True), (1, 0, True, False), (2, 3, True, True), (0, 4, True, True)],
    ids=["no token at home", "CREATE away from home", "the beacon chain", "no such chain"],
)
def test_dao_that_could_not_spend_its_income_fails_to_deploy(shard, home, has_token, is_twin):
    world = World({HOSTILE: b"\0"} if has_token else {}, shard)
    with pytest.raises(AssertionError, match="not deployed"):
        world.deploy("kit/dao_v3", HOSTILE, 0, 1, 0, 0, 1, home, is_twin=is_twin)


@pytest.mark.parametrize(("shard", "home"), [(0, 2), (1, 0), (2, 1), (2, 2)])
def test_any_shard_can_be_the_home(shard, home):
    dao = World({HOSTILE: b"\0"}, shard).deploy("kit/dao_v3", HOSTILE, 0, 1, 0, 0, 1, home, is_twin=True)
    assert (dao.world.reason(0, dao, "propose", GRANTEE, 1, "") is None) == (shard == home)

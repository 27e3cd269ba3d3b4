"""Relayers between two in-process chains: crashes, repeats, races and committee changes."""

from types import SimpleNamespace

import pytest

from primitives.errors import InvalidConfig, UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.bridge import transfer
from shardnet.apps.bridge.light import creation_arguments
from shardnet.apps.bridge.relay import Route
from shardnet.apps.bridge.settings import Settings
from shardnet.apps.bridge.side import GATEWAY, LOCKBOX, MODEL, PROTECTING_LOCKBOX, Side, accumulator_slot
from shardnet.apps.bridge.transfer import Transfer, send_transfer
from shardnet.apps.bridge.witness import create_witness
from shardnet.client.sender import NotCompleted
from tests.shard.contracts.kit.test_beacon_light import Beacon
from tests.shard.engine.support import address
from tests.shardnet.apps.bridge.evm import KEYS, LOG_BLOCKS_MAX, LocalChain, finished

COINS = "0x" + "00" * 20
FRIEND = "0x" + "77" * 20
OWNER, RELAYER, USER = KEYS


class Local:
    """A bridge from shard 1 of one network to shard 0 of another, or to a chain whose consensus no contract can verify."""

    def __init__(self, holders=(1,), other=None, version=2, protects_aliases=True):
        chains = LocalChain(1, Beacon(8)), LocalChain(0, other)
        settings = Settings("", 1, "0x" + address(0).hex(), version=version, protects_aliases=protects_aliases)
        self.home, self.away = Side(chains[0], chains[1].id, settings), Side(chains[1], chains[0].id, settings)
        for side, other in ((self.home, self.away), (self.away, self.home)):
            side.create(OWNER)
            witness = create_witness(OWNER, other.chain, side.chain, ["0x" + address(i).hex() for i in holders], len(holders))
            side.chain.transact(OWNER, GATEWAY, side.gateway, "connect", side.peer, witness)

    @property
    def out(self):
        """Return a new outbound relayer without any state."""
        return Route(self.home, self.away)

    @property
    def back(self):
        return Route(self.away, self.home)

    def send(self, amount, to=FRIEND):
        self.home.chain.transact(USER, LOCKBOX, self.home.lockbox, "send", COINS, to, amount, value=amount)

    @property
    def token(self):
        return self.away.chain.read(LOCKBOX, self.away.lockbox, "tokenOf", COINS)

    def minted(self, to=FRIEND):
        return self.away.chain.read(MODEL, self.token, "balanceOf", to)


def relay(road, key=RELAYER):
    return list(road.step(key))


def test_coins_are_bridged_out_and_back():
    bridge = Local()
    assert relay(bridge.out) == relay(bridge.back) == []
    for _ in range(9):
        bridge.send(5, "0x" + address(2).hex())
    assert [relay(bridge.out)[0].split()[0] for _ in range(2)] == ["8", "1"]
    assert bridge.minted("0x" + address(2).hex()) == 45
    bridge.away.chain.transact(USER, LOCKBOX, bridge.away.lockbox, "send", bridge.token, FRIEND, 15)
    assert relay(bridge.back, USER) == [], "only the named account vouches"
    assert len(relay(bridge.back)) == 1
    assert bridge.home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 15
    assert bridge.home.chain.read(LOCKBOX, bridge.home.lockbox, "locked", COINS) == 30
    assert [road.counts() for road in (bridge.out, bridge.back)] == [(9, 9), (1, 1)]


def test_bridge_between_two_networks_needs_no_trusted_accounts():
    bridge = Local(holders=(), other=Beacon(5))
    bridge.send(5, "0x" + address(2).hex())
    assert len(relay(bridge.out)) == 1
    bridge.away.chain.transact(USER, LOCKBOX, bridge.away.lockbox, "send", bridge.token, FRIEND, 3)
    assert len(relay(bridge.back, USER)) == 1
    assert bridge.home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 3
    assert all(road.witness.trust().startswith("the validators") for road in (bridge.out, bridge.back))


def test_attesters_agree_although_new_messages_arrive_between_their_attestations():
    bridge = Local(holders=(1, 2))
    bridge.send(50, "0x" + address(2).hex())
    relay(bridge.out)

    def send_back(amount):
        bridge.away.chain.transact(USER, LOCKBOX, bridge.away.lockbox, "send", bridge.token, FRIEND, amount)

    send_back(10)
    assert relay(bridge.back) == relay(bridge.back) == []
    send_back(20)
    assert relay(bridge.back, USER) == []
    assert len(relay(bridge.back)) == 1
    assert bridge.home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 30
    assert bridge.back.witness.trust().startswith("2 of 2 named keys (0x")


@pytest.mark.parametrize("step", ["update", "prove", "receive"])
def test_second_relayer_finishes_the_work_of_a_crashed_one(step):
    bridge = Local()
    bridge.send(5)

    def die(what, data):
        if what == step:
            raise KeyboardInterrupt

    bridge.away.chain.before = die
    with pytest.raises(KeyboardInterrupt):
        relay(bridge.out)
    assert int(bridge.token, 16) == 0
    bridge.away.chain.before = lambda what, data: None
    assert len(relay(bridge.out, USER)) == 1
    assert relay(bridge.out) == []
    assert bridge.minted() == 5


def test_relayer_that_loses_a_race_to_another_relayer_mints_nothing_twice(monkeypatch):
    bridge = Local()
    bridge.send(5)
    late = bridge.out
    messages = bridge.home.messages

    def overtaken(first, last):
        monkeypatch.undo()
        assert len(relay(bridge.out, USER)) == 1
        return messages(first, last)

    monkeypatch.setattr(bridge.home, "messages", overtaken)
    assert relay(late) == []
    assert bridge.minted() == 5


def test_light_client_follows_committee_changes_and_warns_when_stale():
    bridge = Local()
    chain = bridge.home.chain
    chain.epoch = 3
    assert relay(bridge.out) == []
    assert bridge.out.witness.warning() is None
    chain.epoch = 5
    assert "5 epochs ago. After 8, members can have withdrawn" in bridge.out.witness.warning()
    chain.elect(4)
    chain.epoch = 9
    assert "9 epochs ago" in bridge.out.witness.warning()
    [told] = relay(bridge.out)
    assert told.endswith("the committee of epoch 4")
    assert bridge.out.witness.warning() is None
    bridge.send(5)
    assert len(relay(bridge.out)) == 1
    assert bridge.minted() == 5


def test_conflicting_finalized_blocks_freeze_the_bridge():
    bridge = Local()
    chain, light = bridge.home.chain, bridge.away.witness
    bridge.send(5)
    members = chain.beacon.members(4)
    one, other = (finished(chain.beacon.final(9, members, view=view)) for view in (1, 2))
    bridge.away.chain.transact(USER, "kit/beacon_light", light, "freeze", one.committee, one.final, other.final)
    assert "permanently frozen" in bridge.out.witness.warning()
    with pytest.raises(UserError, match=r"permanently frozen.*: create a new bridge with .* --name"):
        relay(bridge.out)
    [message] = bridge.home.messages(1, 1)
    with pytest.raises(NotCompleted, match="frozen"):
        bridge.away.chain.transact(USER, GATEWAY, bridge.away.gateway, "receive", [(message.sender, message.recipient, message.payload)])
    # Later senders are refused and keep their coins.
    with pytest.raises(UserError, match="permanently frozen"):
        list(send_transfer(bridge.home, bridge.away, USER, Transfer(COINS, FRIEND, 5, False), 5))
    # So are senders in the other direction, whose coins could never return.
    with pytest.raises(UserError, match="permanently frozen"):
        list(send_transfer(bridge.away, bridge.home, USER, Transfer(COINS, FRIEND, 5, False), 5))
    assert int(bridge.token, 16) == 0
    assert bridge.home.chain.read(LOCKBOX, bridge.home.lockbox, "locked", COINS) == 5


def test_reset_of_the_source_chain_is_detected():
    bridge = Local()
    bridge.send(5)
    relay(bridge.out)
    bridge.home.chain.world = LocalChain(1).world
    with pytest.raises(UserError, match=r"has no record of the 1 message that the bridge delivered from it: wait if"):
        bridge.out.counts()
    # Redeploy the same contracts and send as many messages, which differ from the first ones.
    chain = bridge.home.chain
    bridge.home.create(OWNER)
    holders = chain.create(OWNER, "kit/holders", (["0x" + address(1).hex()], 1))
    chain.transact(OWNER, GATEWAY, bridge.home.gateway, "connect", bridge.home.peer, holders)
    bridge.send(7)
    with pytest.raises(UserError, match="has no record of the 1 message"):
        relay(bridge.out)
    locked = chain.read(LOCKBOX, bridge.home.lockbox, "locked", COINS)
    with pytest.raises(UserError, match="has no record of the 1 message"):
        list(send_transfer(bridge.home, bridge.away, USER, Transfer(COINS, FRIEND, 5, False), 5))
    assert (bridge.minted(), chain.read(LOCKBOX, bridge.home.lockbox, "locked", COINS)) == (5, locked)


def test_light_client_updates_by_a_competing_relayer_do_not_block_relaying():
    bridge = Local()
    bridge.send(5)
    rival = bridge.out

    def overtake(what, data):
        bridge.away.chain.before = lambda what, data: None
        if what != "update":
            rival.witness._follow(USER)
        bridge.away.chain.before = overtake

    bridge.away.chain.before = overtake
    assert len(relay(bridge.out)) == 1
    assert bridge.minted() == 5


def test_messages_far_apart_in_block_height_are_all_relayed():
    bridge = Local()
    for _ in range(3):
        bridge.send(5)
        bridge.home.chain.world.shard.height += LOG_BLOCKS_MAX
    assert relay(bridge.out)[0].startswith("3 messages")
    assert bridge.minted() == 15


def test_failing_receiver_does_not_block_later_bridge_messages():
    bridge = Local()
    for _ in range(3):
        bridge.send(5)

    def fail(what, data):
        # as if the first receiver took all the gas or time
        if what == "receive" and len(artefact(GATEWAY).decode_arguments("receive", data)[0]) > 1 and bridge.out.counts()[1] == 0:
            raise NotCompleted("too little gas")

    bridge.away.chain.before = fail
    road = bridge.out
    with pytest.raises(NotCompleted):
        relay(road)
    assert [relay(road)[0].split()[0] for _ in range(2)] == ["1", "2"]
    assert bridge.minted() == 15


def test_bridge_recovers_after_attested_messages_are_reverted():
    bridge = Local()
    bridge.send(50, "0x" + address(2).hex())
    relay(bridge.out)
    away, home = bridge.away, bridge.home

    def send_back():
        away.chain.transact(USER, LOCKBOX, away.lockbox, "send", bridge.token, FRIEND, 10)

    send_back()
    home.chain.transact(RELAYER, "kit/holders", home.witness, "attest", away.chain.id, away.gateway, accumulator_slot(1), b"\1" * 32)
    with pytest.raises(UserError, match="vouched for messages that chain 735700 has since undone: send any new message"):
        relay(bridge.back)
    send_back()
    assert relay(bridge.back)[0].startswith("2 messages")
    assert home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 20


@pytest.mark.parametrize("is_forged", [(True, True), (True, False), (False, True)])
def test_bridge_with_an_owner_controlled_verifier_is_refused(is_forged):
    """The owner could mint coins that are not locked, and pay out coins that others locked."""
    bridge = Local()
    home, other = bridge.home.chain, bridge.away.chain
    forged = creation_arguments(home.parameters, 0, finished(home.beacon.final(1, home.beacon.members(1))).committee)
    lying = Settings("", 1, "0x" + address(0).hex(), "mine")
    sides = Side(home, other.id, lying), Side(other, home.id, lying)
    own, true = (bridge.home.lockbox, other.create(OWNER, "kit/beacon_light", forged)), (bridge.home.witness, bridge.away.witness)
    for i, side in enumerate(sides):
        witness = own[i] if is_forged[i] else true[i]
        side.create(OWNER)
        side.chain.transact(OWNER, GATEWAY, side.gateway, "connect", side.peer, witness)
    for source, destination in (sides, sides[::-1]):
        with pytest.raises(UserError, match=r"was reset, or the bridge's owner can forge messages.* --name NAME"):
            _ = Route(source, destination), Route(destination, source)
        with pytest.raises(UserError, match="the bridge's owner can forge messages"):
            list(send_transfer(source, destination, USER, Transfer(COINS, FRIEND, 5, False), 5))


def test_bridge_connected_to_a_different_chain_is_refused():
    """Coins locked for the expected chain could be paid out to the other."""
    bridge = Local()
    lying = Settings("", 1, "0x" + address(0).hex(), "mine")
    home, away = Side(bridge.home.chain, bridge.home.peer, lying), Side(bridge.away.chain, bridge.away.peer, lying)
    for side, witness in ((home, bridge.home.witness), (away, bridge.away.witness)):
        side.create(OWNER)
        side.chain.transact(OWNER, GATEWAY, side.gateway, "connect", 4242, witness)
    for source, destination in ((home, away), (away, home)):
        with pytest.raises(UserError, match=r"not set up with the expected verifier .* can forge messages"):
            Route(source, destination)


@pytest.fixture
def relayed(monkeypatch):
    """Return a bridge whose relayer runs whenever a sender waits for an arrival."""
    bridge = Local()
    monkeypatch.setattr("shardnet.client.tracker.time.sleep", lambda seconds: relay(bridge.out) + relay(bridge.back))
    return bridge


def test_sending_tokens_or_coins_over_the_bridge_reports_progress_until_they_arrive(relayed):
    home, away = relayed.home, relayed.away
    token = home.chain.world.deploy("token", "Gold", "GLD", 1000 * 10**18, address(2), 1, 735_700)
    gold, coins = "0x" + token.at.hex(), COINS
    me = "0x" + address(2).hex()
    for what in (gold, coins):
        with pytest.raises(UserError, match="has not been bridged to"):
            list(send_transfer(away, home, USER, Transfer(what, FRIEND, 1, True), 5))
        steps = list(send_transfer(home, away, USER, Transfer(what, me, 300, False), 5))
        steps += send_transfer(away, home, USER, Transfer(what, FRIEND, 100, True), 5)
        assert [step.name for step in steps] == ["sent", "arrived"] * 2
        assert home.chain.read(LOCKBOX, home.lockbox, "locked", what) == 200
    assert token.ask("balanceOf", bytes.fromhex(FRIEND[2:])) == home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 100
    with pytest.raises(NotCompleted, match=r"rejected the transfer .* the bridge will refund the sender"):
        list(send_transfer(away, home, USER, Transfer(coins, home.gateway, 5, True), 5))
    with pytest.raises(UserError, match=r"has only 0\.0{15}195 coins on .*: send less"):
        list(send_transfer(away, home, USER, Transfer(coins, FRIEND, 500, True), 5))
    wrongs = (
        (FRIEND, 5, "there is no contract"),
        (home.gateway, 5, "is not a token with decimals"),
        (gold, 10**60, "has only .* tokens .*send less"),
    )
    for what, amount, why in wrongs:
        with pytest.raises(UserError, match=why):
            list(send_transfer(home, away, USER, Transfer(what, me, amount, False), 5))
    assert home.chain.read(LOCKBOX, home.lockbox, "locked", gold) == 200


def test_sender_gets_one_hint_when_its_transfer_waits_for_a_relayer(relayed, monkeypatch):
    monkeypatch.setattr("shardnet.apps.bridge.transfer.SILENCE_SECONDS", 0)
    sent, advice, arrived = send_transfer(relayed.home, relayed.away, USER, Transfer(COINS, FRIEND, 5, False), 60)
    assert (sent.name, advice.name, arrived.name) == ("sent", "advice", "arrived")
    assert "bridge up --to URL" in advice.sentence
    with pytest.raises(NotCompleted, match=r"has not arrived on .* after 0 s"):
        list(send_transfer(relayed.home, relayed.away, USER, Transfer(COINS, FRIEND, 5, False), 0))


def test_amount_is_converted_to_the_tokens_smallest_unit():
    def units(decimals, amount):
        chain = SimpleNamespace(name="chain 1", has_code=lambda token: True, read=lambda contract, token, method: decimals)
        return transfer._to_units(SimpleNamespace(chain=chain), FRIEND, amount)

    assert units(6, 15 * 10**17) == 1_500_000
    with pytest.raises(InvalidConfig, match=r"too many decimal places \(the token has 6\)"):
        units(6, 10**11)
    with pytest.raises(InvalidConfig, match="overflows 256 bits: send less"):
        units(255, 10**18)


def test_bridge_does_not_remint_redeemed_tokens_after_the_destination_chain_reverts():
    bridge = Local()
    away = bridge.away.chain
    before = away.world.shard.root, dict(away.world.shard.nonces)
    bridge.send(5, "0x" + address(2).hex())
    relay(bridge.out)
    away.transact(USER, LOCKBOX, bridge.away.lockbox, "send", bridge.token, FRIEND, 3)
    relay(bridge.back)
    away.world.shard.root, away.world.shard.nonces = before
    with pytest.raises(UserError, match="has no record of the 1 message that the bridge delivered from it"):
        relay(bridge.out)
    assert int(bridge.token, 16) == 0


@pytest.mark.parametrize("missing", [PROTECTING_LOCKBOX, MODEL])
def test_nothing_is_sent_over_a_bridge_whose_owner_left_out_a_contract(monkeypatch, missing):
    create = LocalChain.create
    monkeypatch.setattr(LocalChain, "create", lambda self, key, name, values: name == missing or create(self, key, name, values))
    bridge = Local()
    with pytest.raises(UserError, match="lacks its lockbox or token model"):
        list(send_transfer(bridge.home, bridge.away, USER, Transfer(COINS, FRIEND, 5, False), 0))
    assert bridge.home.chain.world.balance(bytes.fromhex(bridge.home.lockbox[2:])) == 0

"""The bridge's gateways and lockboxes on two chains, with an untrusted relayer."""

import pytest
from eth_abi import decode
from hypothesis import given, settings
from hypothesis import strategies as st

from primitives.hashing import keccak256
from tests.shard.contracts.kit.world import COINS, World
from tests.shard.engine.support import address

SENT = keccak256(b"MessageSent(bytes32,bytes,bytes,bytes,uint256,bytes[])")
RECEIVED = keccak256(b"receiveMessage(bytes32,bytes,bytes)")[:4]
HOLDER = 1
FRIEND = b"\x77" * 20


class Side:
    """A chain with its gateway and lockbox. Sent messages wait in `queue`."""

    def __init__(self, shard, lockbox="kit/lockbox_v2", **parameters):
        self.world = World(shard=shard, **parameters)
        self.chain_id = self.world.shard.parameters.chain_id(shard)
        self.gateway = self.world.deploy("kit/gateway", address(0), bytes(32))
        self.holders = self.world.deploy("kit/holders", [address(HOLDER), address(2)], 1)
        self.lockbox = self.world.deploy(lockbox, self.gateway, self.world.deploy("kit/bridged"))
        self.queue = []

    def act(self, i, contract, method, *arguments, value=0):
        return self.note(self.world.must(i, contract, method, *arguments, value=value))

    def note(self, outcome):
        """Queue the messages that a transaction sent, and return its outcome."""
        for log in outcome.logs:
            if log.topics[0] == SENT:
                sender, recipient, payload, _, _ = decode(["bytes", "bytes", "bytes", "uint256", "bytes[]"], log.data)
                self.queue.append((sender[-20:], recipient[-20:], payload))
        return outcome

    def token(self, origin=COINS):
        """Return the bridged token that represents an asset of the other chain."""
        token = self.world.deploy("kit/bridged")
        token.at = bytes.fromhex(self.lockbox.ask("tokenOf", origin)[2:])
        return token


class Bridge:
    def __init__(self, lockbox="kit/lockbox_v2", **parameters):
        self.sides = Side(0, lockbox, **parameters), Side(1, lockbox, **parameters)
        for side, other in (self.sides, self.sides[::-1]):
            assert side.lockbox.at == other.lockbox.at
            side.act(0, side.gateway, "connect", other.chain_id, side.holders)

    def vouch(self, source):
        """Attest on the other chain to all messages sent so far."""
        here, there = self.sides[source], self.sides[1 - source]
        number = here.gateway.ask("sent")
        slot = keccak256(bytes(32) + number.to_bytes(32, "big"))
        there.act(HOLDER, there.holders, "attest", here.chain_id, here.gateway, slot, here.gateway.ask("accumulators", number))

    def deliver(self, source):
        here, there = self.sides[source], self.sides[1 - source]
        if here.queue:
            self.vouch(source)
            batch, here.queue = here.queue, []
            return there.act(2, there.gateway, "receive", batch)
        return None

    def settle(self):
        while any(side.queue for side in self.sides):
            self.deliver(0)
            self.deliver(1)


both_lockboxes = pytest.mark.parametrize("lockbox", ["kit/lockbox", "kit/lockbox_v2"])


@both_lockboxes
def test_coins_are_bridged_out_and_back(lockbox):
    bridge = Bridge(lockbox)
    home, away = bridge.sides
    home.act(0, home.lockbox, "send", COINS, address(1), 70, value=70)
    bridge.deliver(0)
    token = away.token()
    assert (token.ask("balanceOf", address(1)), token.ask("totalSupply"), token.ask("name")) == (70, 70, "Bridged COIN")
    assert away.world.reason(1, token, "crosschainMint", address(1), 5) == "only the lockbox"
    away.act(1, away.lockbox, "send", token, FRIEND, 30)
    bridge.deliver(1)
    assert home.world.balance(FRIEND) == 30
    assert (home.lockbox.ask("locked", COINS), home.world.balance(home.lockbox), token.ask("totalSupply")) == (40, 40, 40)


@both_lockboxes
def test_transfer_rejected_by_destination_is_refunded(lockbox):
    bridge = Bridge(lockbox)
    home, away = bridge.sides
    home.act(0, home.lockbox, "send", COINS, address(1), 70, value=70)
    bridge.deliver(0)
    token = away.token()
    before = home.world.balance(address(2))
    # tokens sent to the token contract itself would be lost
    home.act(2, home.lockbox, "send", COINS, token, 9 * 10**18, value=9 * 10**18)
    bridge.settle()
    assert before - home.world.balance(address(2)) < 10**18
    assert (home.world.balance(home.lockbox), token.ask("totalSupply")) == (70, 70)
    # the gateway accepts no coins, and coins sent to the zero address would be lost
    for to in (home.gateway, home.lockbox, COINS):
        away.act(1, away.lockbox, "send", token, to, 50)
        assert token.ask("balanceOf", address(1)) == 20
        bridge.settle()
        assert (home.world.balance(home.lockbox), token.ask("balanceOf", address(1))) == (70, 70)
    assert away.world.reason(1, token, "transfer", away.lockbox, 5) == "no receiver"


def test_erc20_tokens_are_bridged_out_and_back():
    bridge = Bridge()
    home, away = bridge.sides
    coin = home.world.deploy("token", "Gold", "GLD", 1000, address(0), 0, 735_700)
    home.act(0, coin, "approve", home.lockbox, 400)
    assert home.world.reason(0, home.lockbox, "send", coin, address(1), 401) == "the token refuses"
    home.act(0, home.lockbox, "send", coin, address(1), 400)
    bridge.deliver(0)
    token = away.token(coin.at)
    assert (token.ask("balanceOf", address(1)), token.ask("symbol")) == (400, "GLD")
    away.act(1, away.lockbox, "send", token, address(2), 150)
    bridge.deliver(1)
    assert (coin.ask("balanceOf", address(2)), home.lockbox.ask("locked", coin)) == (150, 250)
    for to in (coin, home.lockbox):
        away.act(1, away.lockbox, "send", token, to, 50)
        bridge.settle()
        assert (token.ask("balanceOf", address(1)), home.lockbox.ask("locked", coin)) == (250, 250)


def test_relayer_cannot_forge_alter_skip_or_replay_messages():
    bridge = Bridge()
    home, away = bridge.sides
    home.act(0, home.lockbox, "send", COINS, address(1), 70, value=70)
    home.act(0, home.lockbox, "send", COINS, address(2), 5, value=5)
    first, second = home.queue
    unvouched = "nobody vouches for these messages"
    assert away.world.reason(2, away.gateway, "receive", [first, second]) == unvouched
    bridge.vouch(0)
    sender, recipient, payload = first
    forged = sender, recipient, payload.replace((70).to_bytes(32, "big"), (71).to_bytes(32, "big"))
    assert forged != first
    for batch in ([forged, second], [second], [second, first], [first], [first, first], [first, second, second]):
        assert away.world.reason(2, away.gateway, "receive", batch) == unvouched
    assert away.world.reason(2, away.lockbox, "receiveMessage", bytes(32), b"", payload) == "only the gateway"
    assert away.world.act(2, away.gateway, "receive", [first, second], gas=700_000).status == 0
    away.act(2, away.gateway, "receive", [first, second])
    home.queue.clear()
    assert away.world.reason(2, away.gateway, "receive", [first, second]) == unvouched
    assert away.token().ask("totalSupply") == 75
    # a contract that is not a lockbox sends a fake coin transfer
    there = home.gateway.ask("addressThere", home.lockbox)
    home.act(2, home.gateway, "sendMessage", there, payload, [])
    bridge.deliver(0)
    assert away.token().ask("totalSupply") == 75


def test_only_designated_accounts_can_attest_and_an_attestation_cannot_be_changed():
    side = Side(0)
    holders = side.world.deploy("kit/holders", [address(1), address(2)], 2)
    told = 5, side.lockbox, bytes(32), b"\1" * 32
    assert side.world.reason(0, holders, "attest", *told) == "not a holder, or told before"
    side.act(1, holders, "attest", *told)
    assert side.world.reason(1, holders, "attest", *told) == "not a holder, or told before"
    side.act(1, holders, "attest", *told[:3], b"\2" * 32)
    assert holders.ask("word", *told[:3]) == bytes(32)
    side.act(2, holders, "attest", *told)
    assert holders.ask("word", *told[:3]) == b"\1" * 32
    assert side.world.reason(2, holders, "attest", *told[:3], b"\2" * 32) == "known"


def test_failed_bridge_call_is_stored_and_can_be_retried():
    bridge = Bridge()
    home, away = bridge.sides
    # an account without code cannot accept a call, so deploy a contract there that does
    code = b"\x63" + RECEIVED + bytes.fromhex("60e01b5f5260205ff3")
    creation = b"\x6d" + code + bytes.fromhex("5f52600e6012f3")
    made = away.world._run(1, None, 0, creation).contract_address
    nobody = address(2)
    for to in (nobody, made):
        home.act(0, home.gateway, "sendMessage", home.gateway.ask("addressThere", to), b"hello", [])
    messages = list(home.queue)
    bridge.deliver(0)
    assert away.world.reason(0, away.gateway, "retry", 1, messages[0]) == "it fails again"
    assert away.world.reason(0, away.gateway, "retry", 2, messages[1]) == "nothing to repeat"
    assert home.world.reason(0, home.gateway, "sendMessage", home.gateway.ask("addressThere", made)[:-1], b"", []) is not None


@pytest.mark.parametrize(("answer", "count"), [(RECEIVED.hex() + "00", 1), ("00", 0), (RECEIVED.hex() + "01", 0)])
def test_call_to_a_receiver_that_returns_the_wrong_value_has_no_effect(answer, count):
    """ERC-7786. The receiver emits a log and returns `answer`."""
    bridge = Bridge()
    home, away = bridge.sides
    code = bytes.fromhex("5f5f5fa17f") + bytes.fromhex(answer).ljust(32, b"\0") + bytes.fromhex("5f5260205ff3")
    receiver = away.world._run(1, None, 0, bytes([0x60, len(code)]) + bytes.fromhex("8060095f395ff3") + code).contract_address
    home.act(0, home.gateway, "sendMessage", home.gateway.ask("addressThere", receiver), b"", [])
    [message] = home.queue
    assert sum(log.address == receiver for log in bridge.deliver(0).logs) == count
    assert away.world.reason(0, away.gateway, "retry", 1, message) == ("nothing to repeat" if count else "it fails again")
    assert away.world.reason(0, away.gateway, "deliver", bytes(32), message) == "only the gateway"


STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("out"), st.integers(0, 2), st.sampled_from(["user", "refused"]), st.integers(1, 100)),
        st.tuples(st.just("back"), st.integers(0, 2), st.sampled_from(["user", "refused"]), st.integers(1, 100)),
        st.tuples(st.just("deliver"), st.integers(0, 1), st.none(), st.none()),
    ),
    max_size=12,
)


@settings(max_examples=6, deadline=None)
@given(STEPS)
def test_locked_coins_equal_minted_plus_in_flight_tokens(steps):
    bridge = Bridge()
    home, away = bridge.sides
    home.act(0, home.lockbox, "send", COINS, address(0), 100, value=100)
    bridge.deliver(0)
    token = away.token()
    for kind, i, to, amount in steps:
        if kind == "deliver":
            bridge.deliver(i)
        elif kind == "out":
            home.act(i, home.lockbox, "send", COINS, address(i) if to == "user" else token, amount, value=amount)
        elif token.ask("balanceOf", address(i)) >= amount:
            away.act(i, away.lockbox, "send", token, address(i) if to == "user" else home.gateway, amount)
        assert home.world.balance(home.lockbox) == home.lockbox.ask("locked", COINS) >= token.ask("totalSupply")
    bridge.settle()
    assert home.world.balance(home.lockbox) == token.ask("totalSupply") == sum(token.ask("balanceOf", address(i)) for i in range(3))

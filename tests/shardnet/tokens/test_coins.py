"""`sendAndCallWithCoins` gives the coins to a receiver that expects them, and returns them in every other case."""

import pytest

from shardnet.testing import Reverted, read_artifact, start_network
from tests.shardnet.tokens.world import FEE, SUPPLY, World, event, id_of

pytestmark = [pytest.mark.long, pytest.mark.e2e]

COINS = 10**18
REFUND_TO = "0x" + "66" * 20
NO_CODE = "0x" + "77" * 20


def deploy(world, name, shard=1):
    if name == NO_CODE:
        return name
    return world.network.deploy(name, args=[world.token.address] if name.endswith("Peer") else [], shard=shard).address


def send(token, to, data=b"", *, coins=COINS, value=COINS + FEE):
    return token.write.sendAndCallWithCoins(1, to, 5, coins, data, 100_000, 0, REFUND_TO, value=value)


def fees(messages):
    return sum(int(each.receipt["gasUsed"], 16) * int(each.receipt["effectiveGasPrice"], 16) for each in messages)


def assert_token_has_no_coins(world):
    assert [each.shard.balance(each.address) for each in world.token.on] == [0, 0, 0]


def test_hook_gets_the_coins_and_only_the_unused_fee_returns(world):
    here, there = world.network.shards[:2]
    receiver = deploy(world, "CoinPeer")
    messages = world.network.wait_for_messages(send(world.token.on[0], receiver))
    assert event(messages[0], "Received").args == {"shard": 0, "sender": world.network.accounts[0], "amount": 5, "coins": COINS}
    assert (world.held(1, receiver), there.balance(receiver)) == (5, COINS)
    assert here.balance(REFUND_TO) == FEE - fees(messages)
    assert_token_has_no_coins(world)
    world.assert_nothing_is_lost_or_doubled()


@pytest.mark.parametrize(
    ("name", "data", "error"),
    [
        ("CoinPeer", b"revert", "Unwanted"),
        ("CoinPeer", b"loop", "TokensRefused"),
        ("CoinPeer", b"reenter", "NotRemoteCall"),
        ("CoinPeer", b"pay the token", "TokensRefused"),
        ("CoinPeer", b"pay the origin", "HookPaidOrigin"),
        ("Peer", b"", "CoinsRefused"),
        ("Sponge", b"", "TokensRefused"),
        ("CoinSponge", b"", "TokensRefused"),
        (NO_CODE, b"", "TokensRefused"),
    ],
)
def test_rejected_coins_return_with_the_tokens(world, name, data, error):
    here, there = world.network.shards[:2]
    receiver = deploy(world, name)
    messages = world.network.wait_for_messages(send(world.token.on[0], receiver, data))
    assert messages[0].error.name == error
    assert (world.held(0, world.network.accounts[0]), there.balance(receiver)) == (SUPPLY, 0)
    assert here.balance(REFUND_TO) == COINS + FEE - fees(messages)
    assert_token_has_no_coins(world)


@pytest.mark.parametrize("call", ["0>1 skip", "0>1 out-of-gas"])
@pytest.mark.parametrize("callback", ["1>0", "1>0 skip", "1>0 out-of-gas"])
def test_coins_return_once_even_if_the_callback_fails(held, call, callback):
    home = held.token.on[0]
    id = id_of(send(home, deploy(held, "CoinPeer")))
    held.deliver(call, callback)
    refund = home.shard.balance(REFUND_TO)
    assert COINS < refund <= COINS + FEE
    if callback != "1>0":
        home.write.settle(id)
    assert (held.held(0, held.network.accounts[0]), home.shard.balance(REFUND_TO)) == (SUPPLY, refund)


def test_coins_return_from_a_shard_without_the_token(world):
    alice = world.network.accounts[0]
    token = world.network.deploy("Open", shard=0)
    token.write.mint(alice, 5)
    messages = world.network.wait_for_messages(send(token, world.receiver))
    assert (token.read.balanceOf(alice), token.shard.balance(REFUND_TO)) == (5, COINS + FEE - fees(messages))


def test_contract_without_receive_has_its_tokens_and_coins_back_before_the_notice(world):
    payer = world.network.deploy("CoinPeer", args=[world.token.address], shard=0)
    world.token.on[0].write.mint(payer, 5)
    _, result = world.network.wait_for_messages(payer.write.pay(deploy(world, "CoinPeer"), 5, COINS, b"revert", value=COINS + FEE))
    notice = event(result, "Noticed").args
    assert (notice["arrived"], notice["tokenBalance"]) == (False, 5)
    assert notice["coinBalance"] > COINS


def test_alias_can_send_coins(world, project):
    """An account of shard 2 sends the tokens that its alias holds on shard 0."""
    alice = world.network.accounts[0]
    outbox = world.network.contract_at("IOutbox", "0x" + "00" * 18 + "5a01")
    alias = world.network.contract_at("IInbox", "0x" + "00" * 18 + "5a02").on[0].read.aliasOf(2, alice)
    world.token.on[0].write.mint(alias, 5)
    receiver = deploy(world, "CoinPeer")

    def send_as_alias(refund_to):
        data = (
            read_artifact("Open", project).artefact().encode_call("sendAndCallWithCoins", 1, receiver, 5, COINS, b"", 10**5, 0, refund_to)
        )
        sent = outbox.on[2].write.send(0, world.token, COINS + FEE, 500_000, alice, data, value=COINS + 2 * FEE)
        return world.network.wait_for_messages(sent)

    assert send_as_alias(alias)[0].error.name == "NoRefundAddress"
    assert all(each.success for each in send_as_alias(REFUND_TO))
    assert (world.held(1, receiver), world.network.shards[1].balance(receiver)) == (5, COINS)


def test_hook_can_send_change_to_the_sender(world):
    payer = world.network.deploy("CoinPeer", args=[world.token.address], shard=0)
    world.token.on[0].write.mint(payer, 5)
    receiver = deploy(world, "CoinPeer")
    messages = world.network.wait_for_messages(payer.write.pay(receiver, 5, COINS, b"give change", value=COINS + FEE))
    paid = fees(each for each in messages if each.kind != "transfer")
    assert (world.held(1, receiver), payer.shard.balance(payer.address)) == (5, COINS + FEE - paid)


def test_coins_that_were_on_the_alias_before_do_not_block_a_transfer(world):
    alias = world.network.contract_at("IInbox", "0x" + "00" * 18 + "5a02").on[1].read.aliasOf(0, world.token.address)
    world.network.shards[1].rpc("anvil_setBalance", alias, "0x1")
    messages = world.network.wait_for_messages(send(world.token.on[0], deploy(world, "CoinPeer")))
    assert messages[0].success


def test_zero_coins_reach_the_hook_without_coins(world):
    call, _ = world.network.wait_for_messages(send(world.token.on[0], world.receiver, coins=0, value=FEE))
    assert call.success
    assert world.receiver.read.accepted() == 5


def test_sender_must_attach_the_coins_and_the_fee(world):
    home = world.token.on[0]
    for value in (FEE, COINS):
        with pytest.raises(Reverted, match="FeeShort"):
            send(home, world.receiver, value=value)


@pytest.mark.parametrize("coins", [0, COINS])
def test_transfer_within_a_shard_is_rejected(world, coins):
    with pytest.raises(Reverted, match="UnknownShard"):
        world.token.on[0].write.sendAndCallWithCoins(0, world.payer, 5, coins, b"accept", 100_000, 0, REFUND_TO, value=coins + FEE)


def test_only_a_trusted_token_can_call_the_hook(world):
    with pytest.raises(Reverted, match="UntrustedToken"):
        world.receiver.write.onTokensAndCoinsReceived(0, REFUND_TO, 5, b"", value=1)


@pytest.mark.release
@pytest.mark.parametrize("options", [("--rules", "3"), ("--rules", "4"), ("--hardfork", "amsterdam")], ids=" ".join)
def test_coins_arrive_and_return_on_other_networks(project, options):
    with start_network(args=["--quiet", *options], folder=project) as network:
        world = World.deploy(network, "Extended")
        receiver = deploy(world, "CoinPeer")
        for data in (b"", b"revert"):
            network.wait_for_messages(send(world.token.on[0], receiver, data))
        assert (world.held(1, receiver), network.shards[1].balance(receiver)) == (5, COINS)
        assert COINS < network.shards[0].balance(REFUND_TO) < COINS + 2 * FEE
        world.assert_nothing_is_lost_or_doubled()

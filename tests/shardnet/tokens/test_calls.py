"""`sendAndCall`, `sendWithNotice` and `settle` of the kit's token base, and the base of its applications."""

from contextlib import closing

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT
from shardnet.apps.placement.apply import ContractMove
from shardnet.client.rpc import Client
from shardnet.testing import Reverted, start_network
from tests.shardnet.tokens.world import FEE, SUPPLY, World, event, id_of
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]

NOTICE_GAS = 100_000
IDENTITY = "0x" + "00" * 19 + "04"


def pay(world, data, to=None, notice_gas=NOTICE_GAS):
    """Let the payer send 5 units to shard 1. Without `data`, the receiver is not called."""
    return world.payer.write.pay(1, to or world.receiver, 5, data, notice_gas, value=FEE)


def test_receiver_learns_the_true_sender_and_the_named_account_gets_the_unused_fee(world):
    alice, bob = world.network.accounts[:2]
    home = world.token.on[0]
    before = home.shard.balance(bob)
    data = b"\xff" * 3900
    fee = 2 * home.read.quoteCall(1, 200_000, 0)
    call, result = world.network.wait_for_messages(home.write.sendAndCall(1, world.receiver, 5, data, 200_000, 0, bob, value=fee))
    assert event(call, "Received").args == {"shard": 0, "sender": alice, "amount": 5, "data": data, "balance": 5}
    assert event(result, "Settled").args["arrived"]
    paid = sum(int(each.receipt["gasUsed"], 16) * int(each.receipt["effectiveGasPrice"], 16) for each in (call, result))
    assert home.shard.balance(bob) - before == fee - paid
    assert home.read.sentBy(1, alice) == 0
    world.assert_nothing_is_lost_or_doubled()


@pytest.mark.parametrize(
    ("to", "data", "error"),
    [
        (None, b"revert", "Unwanted"),
        (None, b"loop", "TokensRefused"),
        (None, b"forge", "NotRemoteCall"),
        (None, b"refund to caller", "NoRefundAddress"),
        (None, b"refund to origin", "NoRefundAddress"),
        ("Sponge", b"x", "TokensRefused"),
        ("OnlySender", b"x", "TokensRefused"),
        ("Open", b"x", "TokensRefused"),
        ("0x" + "77" * 20, b"x", "TokensRefused"),
        (IDENTITY, b"x", "TokensRefused"),
    ],
)
def test_refused_tokens_come_back_with_a_notice_of_the_reason(world, to, data, error):
    sent = pay(world, data, world.network.deploy(to, shard=1) if to and to.isalpha() else to)
    call, result = world.network.wait_for_messages(sent)
    assert call.error.name == error
    notice = event(result, "Noticed").args
    assert (notice["id"], notice["arrived"], notice["amount"], notice["balance"]) == (id_of(sent), False, 5, SUPPLY)
    assert notice["reason"][:4] == keccak256(f"{error}({'uint256' if error == 'Unwanted' else 'address'})".encode())[:4]
    world.assert_nothing_is_lost_or_doubled()


def test_receiver_can_send_the_tokens_on(world):
    assert all(each.success for each in world.network.wait_for_messages(pay(world, b"bounce")))
    assert (world.held(0, world.payer), world.payer.read.delivered()) == (SUPPLY, 5)


@pytest.mark.parametrize("data", [b"", b"x"])
@pytest.mark.parametrize("call", ["0>1", "0>1 skip", "0>1 out-of-gas"])
@pytest.mark.parametrize("callback", ["1>0", "1>0 skip", "1>0 out-of-gas"])
def test_each_transfer_settles_once_whatever_fails(held, data, call, callback):
    home = held.token.on[0]
    id = id_of(pay(held, data))
    held.deliver(call)
    with pytest.raises(Reverted, match="CallbackPending"):
        home.write.settle(id)
    held.deliver(callback)
    if callback != "1>0":
        assert home.read.unsettled(id) == (held.payer.address, 1, True, 5)
        home.write.settle(id, sender=held.network.accounts[3])
    with pytest.raises(Reverted, match="UnknownTransfer"):
        home.write.settle(id)
    arrived = 5 if call == "0>1" else 0
    assert (held.held(0, held.payer), held.held(1, held.receiver)) == (SUPPLY - arrived, arrived)
    assert (held.payer.read.pending(), held.payer.read.delivered()) == (0, arrived)
    assert held.receiver.read.accepted() == (arrived if data else 0)
    held.assert_nothing_is_lost_or_doubled()


@pytest.mark.parametrize("amount", [2**80 - 1, 2**80, 2**128 - 1])
def test_record_keeps_amounts_of_every_size(held, amount):
    bob = held.network.accounts[1]
    home = held.token.on[0]
    home.write.mint(bob, amount)
    id = id_of(home.write.sendWithNotice(2, bob, amount, 0, bob, value=FEE, sender=bob))
    assert home.read.unsettled(id) == (bob, 2, False, amount)
    held.deliver("0>2 skip", "2>0")
    assert (held.held(0, bob), home.read.returned(2)) == (amount, amount)
    assert home.read.unsettled(id) == ("0x" + "00" * 20, 0, False, 0)


def test_late_settlement_of_a_call_to_a_shard_without_the_token_returns_the_tokens(held):
    alice = held.network.accounts[0]
    token = held.network.deploy("Open", shard=0)
    token.write.mint(alice, 5)
    id = id_of(token.write.sendWithNotice(1, alice, 5, NOTICE_GAS, alice, value=FEE))
    assert held.deliver("0>1", "1>0 skip")[0].success
    token.write.settle(id)
    assert token.read.balanceOf(alice) == 5


def test_no_choice_of_gas_settles_without_the_notice(held):
    home = held.token.on[0]
    id = id_of(pay(held, b"revert"))
    held.deliver("0>1", "1>0 skip")
    for gas in range(60_000, 300_000, 10_000):
        try:
            home.write.settle(id, gas=gas)
            break
        except Reverted:
            assert held.held(0, held.payer) == SUPPLY - 5
    assert gas > 60_000
    assert (held.held(0, held.payer), held.payer.read.pending()) == (SUPPLY, 0)


def test_only_the_sender_can_do_without_a_notice_that_reverts(world):
    write = world.token.on[0].write
    world.payer.write.rejectNotices(True)
    pay(world, b"revert", notice_gas=0)
    assert world.held(0, world.payer) == SUPPLY
    id = id_of(pay(world, b"revert"))
    with pytest.raises(Reverted, match="no notices"):
        write.settle(id)
    with pytest.raises(Reverted, match="NotSender"):
        write.settleWithoutNotice(id)
    world.payer.write.giveUp(id)
    assert world.held(0, world.payer) == SUPPLY


def test_tokens_follow_a_sender_that_has_moved_but_the_token_itself_stays(world):
    network = world.network
    world.payer.write.rejectNotices(True)
    id = id_of(pay(world, b"revert"))
    with closing(Client(network.url)) as client:
        move = ContractMove(client, TEST_ACCOUNTS[0].key, HANG_TIMEOUT_SECONDS)
        assert list(move.steps([world.payer.address.lower()], 2, [world.token.address.lower()], finds_tokens=False))[-1].name == "opened"
    world.token.on[0].write.settleWithoutNotice(id)
    network.shards[0].send("0x" + MOVER.hex(), MOVER_CONTRACT.encode_call("follow", world.payer.address, world.token.address), value=FEE)
    assert world.held(2, world.payer) == SUPPLY
    assert not world.token.on[0].read.mayMove(1, network.accounts[0])


def test_application_rejects_other_callers_than_its_token(world):
    alice = world.network.accounts[0]
    with pytest.raises(Reverted, match="UntrustedToken"):
        world.receiver.write.onTokensReceived(0, alice, 5, b"")
    with pytest.raises(Reverted, match="UntrustedToken"):
        world.payer.write.onTokensSettled(bytes(32), False, 0, b"")


def test_refund_addresses_that_would_lose_the_fee_are_refused(world):
    for refund_to in ("0x" + "00" * 20, world.token):
        with pytest.raises(Reverted, match="NoRefundAddress"):
            world.token.on[0].write.sendWithNotice(1, world.receiver, 5, 0, refund_to, value=FEE)


@pytest.mark.release
def test_fixed_gas_suffices_under_amsterdam(project):
    with start_network(args=["--quiet", "--hardfork", "amsterdam"], folder=project) as network:
        world = World.deploy(network, "Extended")
        alice = network.accounts[0]
        network.hold_messages()
        world.token.on[0].write.sendTo(1, alice, 1, value=FEE)
        id = id_of(pay(world, b"revert"))
        world.token.on[0].write.reclaim(1, alice, value=FEE)
        world.deliver("0>1 skip", "0>1", "1>0", "1>0 skip")
        network.release_messages()
        world.token.on[0].write.settle(id)
        assert all(each.success for each in network.wait_for_messages(pay(world, b"x")))
        world.assert_nothing_is_lost_or_doubled()

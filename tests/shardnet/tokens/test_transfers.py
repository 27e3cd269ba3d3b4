"""`sendTo` and `reclaim` of the kit's token base."""

import pytest

from primitives.receipts import alias_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Reverted, read_artifact
from tests.shardnet.tokens.world import FEE, SUPPLY, event

pytestmark = [pytest.mark.long, pytest.mark.e2e]

ZERO = "0x" + "00" * 20


def call_from_afar(world, data):
    """Let Alice call the token on shard 1 through Outbox, and return the delivery."""
    alice = world.network.accounts[0]
    message = OUTBOX_CONTRACT.encode_call("send", 1, world.token.address, 0, 500_000, alice, data)
    return world.network.wait_for_messages(world.network.shards[0].send("0x" + OUTBOX.hex(), message, value=FEE))[0]


def test_transfer_is_one_message_and_its_quote_suffices(world):
    alice, bob = world.network.accounts[:2]
    home = world.token.on[0]
    with pytest.raises(Reverted, match="FeeShort"):
        home.write.sendTo(1, bob, 300, value=home.read.quoteTo(1) - 1)
    for shard in (1, 2, 1):
        (message,) = world.network.wait_for_messages(home.write.sendTo(shard, bob, 300, value=2 * home.read.quoteTo(shard)))
        assert message.success
    world.token.on[2].write.sendTo(1, alice, 7, value=FEE, sender=bob)
    assert [world.held(0, alice), world.held(1, bob), world.held(2, bob), world.held(1, alice)] == [100, 600, 293, 7]
    there = world.token.on[1].read
    assert [there.arrived(0), there.arrived(2), there.arrivedFrom(0, alice), there.arrivedFrom(2, bob)] == [600, 7, 600, 7]
    assert [shard.balance(world.token) for shard in world.network.shards] == [0, 0, 0]


@pytest.mark.parametrize("failure", ["skip", "out-of-gas"])
def test_reclaim_returns_exactly_what_failed_and_only_once(held, failure):
    alice, bob = held.network.accounts[:2]
    write = held.token.on[0].write
    for amount in (1, 20):
        write.sendTo(1, bob, amount, value=FEE)
    # Both requests leave before any outcome is known, and a later transfer is in flight when they return.
    write.reclaim(1, alice, value=FEE, sender=bob)
    write.reclaim(1, alice, value=FEE)
    write.sendTo(1, bob, 300, value=FEE)
    held.deliver("0>1", f"0>1 {failure}", "0>1", "0>1")
    results = []
    while len(results) < 2:
        results += [each for each in held.deliver("1>0") if each.kind == "result"]
    assert [event(each, "Reclaimed").args["amount"] for each in results] == [20, 0]
    held.network.release_messages()
    assert (held.held(0, alice), held.held(1, bob), held.held(0, bob)) == (SUPPLY - 301, 301, 0)
    held.assert_nothing_is_lost_or_doubled()


@pytest.mark.parametrize("moves", [("0>1 skip", "1>0"), ("0>1 out-of-gas", "1>0"), ("0>1", "1>0 skip"), ("0>1", "1>0 out-of-gas")])
def test_failed_reclaim_returns_nothing_and_can_be_repeated(held, moves):
    alice, bob = held.network.accounts[:2]
    write = held.token.on[0].write
    write.sendTo(1, bob, 1, value=FEE)
    write.sendTo(1, bob, 20, value=FEE)
    held.deliver("0>1", "0>1 skip", "1>0")
    write.reclaim(1, alice, value=FEE)
    held.deliver(*moves)
    assert held.held(0, alice) == SUPPLY - 21
    write.reclaim(1, alice, value=FEE)
    held.deliver("0>1", "1>0")
    assert held.held(0, alice) == SUPPLY - 1


def test_tokens_come_back_from_a_shard_without_the_token_also_after_its_deployment(world):
    network = world.network
    alice = network.accounts[0]
    token = network.deploy("Open", salt=7, shard=0)
    token.write.mint(alice, 100)
    token.write.sendTo(1, alice, 1, value=FEE)
    token.write.sendWithNotice(1, alice, 2, 0, alice, value=FEE)
    token.write.sendAndCall(1, world.receiver, 4, b"", 100_000, 0, alice, value=FEE)
    token.write.reclaim(1, alice, value=FEE)
    assert token.read.balanceOf(alice) == 100
    token.write.sendTo(1, alice, 8, value=FEE)
    twin = network.deploy("Open", salt=7, shard=1)
    token.write.sendTo(1, alice, 16, value=FEE)
    token.write.reclaim(1, alice, value=FEE)
    assert (token.read.balanceOf(alice), twin.read.balanceOf(alice)) == (84, 16)


def test_tokens_come_back_if_the_token_allows_too_little_gas_for_its_mint(world):
    alice = world.network.accounts[0]
    for twin in world.token.on[:2]:
        twin.write.wasteGas(500_000)
    home = world.token.on[0]
    assert not world.network.wait_for_messages(home.write.sendTo(1, alice, 5, value=FEE))[0].success
    home.write.reclaim(1, alice, value=2 * home.read.quoteReclaim(1))
    assert world.held(0, alice) == SUPPLY


def test_reclaim_from_within_the_burn_does_not_count_that_transfer(world):
    alice, bob = world.network.accounts[:2]
    world.token.on[0].write.reclaimWhileBurning(value=FEE)
    messages = world.network.wait_for_messages(world.token.on[0].write.sendTo(1, bob, 5, value=FEE))
    assert [each.success for each in messages] == [True] * 3
    assert (world.held(0, alice), world.held(1, bob)) == (SUPPLY - 5, 5)


def test_bad_transfers_are_refused_and_the_largest_ones_add_up(world):
    alice = world.network.accounts[0]
    write = world.token.on[0].write
    write.mint(alice, 2**130)
    refused = [(1, ZERO, 1, "ZeroReceiver"), (1, alice, 0, "AmountOutOfRange"), (1, alice, 2**128, "AmountOutOfRange")]
    for shard, to, amount, error in [*refused, (0, alice, 1, "UnknownShard")]:
        with pytest.raises(Reverted, match=error):
            write.sendTo(shard, to, amount, value=FEE)
    for _ in range(2):
        write.sendTo(1, alice, 2**128 - 1, value=FEE)
    assert world.token.on[1].read.arrived(0) == world.held(1, alice) == 2**129 - 2


@pytest.mark.parametrize("function", ["receiveTransfer", "receiveAndConfirm", "receiveAndCall"])
def test_only_the_twin_can_deliver(world, project, function):
    alice = world.network.accounts[0]
    world.token.on[0].write.sendTo(1, alice, 1, value=FEE)
    to = world.receiver.address
    arguments = {"receiveTransfer": (alice, to, 5), "receiveAndConfirm": (to, 5), "receiveAndCall": (alice, to, 5, b"")}[function]
    with pytest.raises(Reverted, match="NotRemoteCall"):
        world.token.on[1].write[function](*arguments)
    assert call_from_afar(world, read_artifact("Open", project).artefact().encode_call(function, *arguments)).error.name == "NotTwin"


def test_alias_cannot_be_its_own_refund_address(world, project):
    alice = world.network.accounts[0]
    world.token.on[1].write.mint("0x" + alias_of(0, bytes.fromhex(alice[2:])).hex(), 5)
    encode = read_artifact("Open", project).artefact().encode_call
    for data in (encode("sendTo", 0, alice, 5), encode("reclaim", 0, alice)):
        assert call_from_afar(world, data).error.name == "NoRefundAddress"


def test_token_gets_the_results_of_its_own_calls(world):
    world.token.on[1].write.querySupply(0, value=FEE)
    assert int.from_bytes(world.token.on[1].read.otherResult()) == 2 * SUPPLY


def test_dealt_tokens_leave_only_up_to_the_supply_of_their_shard(world):
    alice, bob = world.network.accounts[:2]
    world.token.on[0].write.sendTo(1, bob, 10, value=FEE)
    world.network.shards[1].rpc("anvil_dealERC20", alice, world.token.address, hex(50))
    with pytest.raises(Reverted, match=r"ShardSupplyTooLow\(10, 11\)"):
        world.token.on[1].write.sendTo(2, bob, 11, value=FEE)
    world.network.wait_for_messages(world.token.on[1].write.sendTo(2, bob, 10, value=FEE))
    assert [world.held(2, bob), world.token.on[1].read.totalSupply()] == [10, 0]

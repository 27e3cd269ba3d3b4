"""No order of messages and failures loses or doubles a token, and the same searches find faults that are planted in the base."""

import pytest

from shardnet.testing import OrderFailed, Step, start_network
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE, SUPPLY, World, settle_all

pytestmark = [pytest.mark.long, pytest.mark.e2e]

CORE = "lib/shardnet-kit/contracts/tokens/ShardERC20Core.sol"


def explore_transfers(world, **options):
    """Alice sends twice and reclaims in between, while Bob reclaims for her."""
    alice, bob = world.network.accounts[:2]
    write = world.token.on[0].write
    reclaims = Step("reclaims", lambda: write.reclaim(1, alice, value=FEE), shard=0)

    def sends(amount):
        return Step(f"sends {amount}", lambda: write.sendTo(1, bob, amount, value=FEE), shard=0)

    def invariant():
        assert world.held(0, alice) + world.held(1, bob) == SUPPLY
        world.assert_nothing_is_lost_or_doubled()

    users = {"alice": [sends(1), reclaims, sends(2)], "bob": [reclaims]}
    return world.network.explore(users, invariant, search="delays", failures_max=2, recover=[reclaims], **options)


def explore_calls(world, **options):
    """The payer sends with and without a call, and somebody settles at any time."""
    payer, receiver = world.payer, world.receiver
    settles = Step("settles", lambda: settle_all(world.token.on[0]), shard=0)

    def pays(amount, data):
        return Step(f"pays {amount}", lambda: payer.write.pay(1, receiver, amount, data, 100_000, value=FEE), shard=0)

    def invariant():
        there = world.held(1, receiver)
        assert (payer.read.pending(), payer.read.delivered(), world.held(0, payer)) == (0, there, SUPPLY - there)
        assert receiver.read.accepted() == there % 2
        world.assert_nothing_is_lost_or_doubled()

    users = {"payer": [pays(1, b"x"), pays(2, b"")], "carol": [settles]}
    return world.network.explore(users, invariant, search="delays", failures_max=2, recover=[settles], **options)


FAULTS = {
    "reclaim forgets what it returned": (explore_transfers, "returnedTo[ended.shard][ended.owner] = failed;", ""),
    "reclaim counts later transfers": (explore_transfers, "= ended.total -", "= sentBy[ended.shard][ended.owner] -"),
    "a failed reclaim counts as an empty response": (explore_transfers, "if (!success) return;", ""),
    "arrivals count for the receiver": (explore_transfers, "arrivedFrom[shard][sender]", "arrivedFrom[shard][to]"),
    "settle always returns the tokens": (explore_calls, "Packed(id, true,", "Packed(id, false,"),
    "settle keeps the record": (explore_calls, "delete records[id].packed;", ""),
    "settle gives no notice": (
        explore_calls,
        '_endTransfer(id, _lateOutcome(id), "");',
        'records[id].packed.wantsNotice = false; _endTransfer(id, _lateOutcome(id), "");',
    ),
}


@pytest.mark.parametrize("search", [explore_transfers, explore_calls])
@pytest.mark.parametrize("orders_max", [20, pytest.param(200, marks=pytest.mark.release)])
def test_no_token_is_lost_or_doubled(world, search, orders_max):
    search(world, orders_max=orders_max)


@pytest.mark.release
@pytest.mark.parametrize("fault", FAULTS)
def test_search_finds_a_planted_fault(tmp_path, fault):
    search, right, wrong = FAULTS[fault]
    create_project(tmp_path, "Tokens.sol")
    source = (tmp_path / CORE).read_text()
    assert source.count(right) == 1
    (tmp_path / CORE).write_text(source.replace(right, wrong))
    run(tmp_path, "forge", "build", "src/Tokens.sol")
    with start_network(args=["--quiet"], folder=tmp_path) as network, pytest.raises(OrderFailed):
        search(World.deploy(network), orders_max=200, fail_fast=True, shrink=False)

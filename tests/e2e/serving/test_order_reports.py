"""A failing order of eight steps shrinks to the four that matter."""

import pytest

from shardnet.testing import Network, OrderFailed, Step
from tests.shardnet.kit.test_orders import FEE, Case, network, project, shared

__all__ = ["network", "project", "shared"]
pytestmark = [pytest.mark.release, pytest.mark.e2e]


def eight_steps(network: Network) -> Case:
    """Return a case in which four steps race on the counter, and four do not matter."""
    counter = network.deploy_everywhere("out/Losing.sol/Counter.json", [100]).on
    auction = network.deploy_everywhere("Auction", [True, 2**64]).on
    bids = Step("bids", lambda: auction[0].write.bid(value=FEE), shard=0)
    pays = Step("pays", lambda: network.shards[1].send(network.accounts[1], value=1), shard=1)

    def adds(amount: int) -> Step:
        return Step(f"adds {amount}", lambda: counter[0].write.addOn(1, amount, value=FEE), shard=0)

    def invariant() -> bool:
        assert auction[1].read.counted() == auction[0].read.accepted()
        assert counter[1].read.total() == 10
        return True

    return {"alice": [adds(1), pays, adds(2)], "bob": [bids, adds(3), adds(4)], "carol": [pays, bids]}, invariant


def test_four_of_eight_steps_are_left_out_and_the_rest_replays(network: Network) -> None:
    case = eight_steps(network)

    def failure(**options: object) -> OrderFailed:
        with pytest.raises(OrderFailed) as found:
            network.explore(*case, **options)
        return found.value

    shrunk = failure(fail_fast=True)
    assert shrunk.left_out == ("alice pays", "bob bids", "carol pays", "carol bids")
    assert "\nLeft out 4 of 8 steps: alice pays, bob bids, carol pays, carol bids.\n" in str(shrunk)
    assert len(shrunk.lines) == 12
    replayed = failure(replay=shrunk.replay)
    assert (replayed.lines, replayed.exploration.summary) == (shrunk.lines, "Ran 1 order (a replay that skips 4 steps), and 1 failed.")
    sampled = failure(search="random", orders_max=10, seed=1, shrink=False)
    assert sampled.exploration.orders_estimate > 10

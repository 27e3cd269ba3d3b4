"""Python and viem shrink a case of eight steps alike, and give the same report of one order."""

import json
import re
from pathlib import Path

import pytest

from shardnet.testing import Network, OrderFailed, Step
from tests.shardnet.kit.test_orders import FEE, Case, network, project, shared
from tests.shardnet.kit.test_project import run

__all__ = ["network", "project", "shared"]
pytestmark = [pytest.mark.release, pytest.mark.e2e]


def eight_steps(network: Network) -> Case:
    """Return the case of tests/shardnet/kit/planted/reports.js. Four steps race on the counter, and four do not matter."""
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


def test_python_and_viem_leave_out_the_same_four_of_eight_steps_and_replay_alike(network: Network, project: Path) -> None:
    case = eight_steps(network)

    def failure(**options: object) -> OrderFailed:
        with pytest.raises(OrderFailed) as found:
            network.explore(*case, **options)
        return found.value

    def without_spelling(report: str) -> str:
        """Drop the error's text, and the spelling of options and strings, which belong to each language. Drop the trees' hashes."""
        report = re.sub(r"0x\S+|[\d.,…]+ (gas|coins)|block \d+", "", report)
        return re.sub(r"Then: .*?(?=\nLeft out|\nRepeat)|orders_?[mM]ax|=|: |['\"]", "", report, flags=re.DOTALL)

    shrunk = failure(fail_fast=True)
    assert shrunk.left_out == ("alice pays", "bob bids", "carol pays", "carol bids")
    assert "\nLeft out 4 of 8 steps: alice pays, bob bids, carol pays, carol bids.\n" in str(shrunk)
    assert len(shrunk.lines) == 12
    replayed = failure(replay=shrunk.replay)
    assert (replayed.lines, replayed.exploration.summary) == (shrunk.lines, "Ran 1 order (a replay that skips 4 steps), and 1 failed.")
    sampled = failure(orders_max=10, seed=1, shrink=False)
    assert "\nThere are roughly " in sampled.exploration.summary

    options = [{"failFast": True}, {"replay": shrunk.replay}, {"ordersMax": 10, "seed": 1, "shrink": False}]
    in_viem, replayed_in_viem, sampled_in_viem = json.loads(run(project, "node", "reports.js", json.dumps(options)))
    assert tuple(in_viem[1]) == shrunk.left_out
    assert without_spelling(replayed_in_viem[0]) == without_spelling(str(replayed))
    assert 1 / 100 < sampled_in_viem[2] / sampled.exploration.orders_estimate < 100

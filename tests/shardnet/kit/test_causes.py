"""From a failing test to its cause: call trees, the state of a failing order, idle steps and progress. causes.test.js does this in viem."""

import json
import re
import shutil
import sys
from pathlib import Path

import pytest

from primitives.errors import UserError
from shardnet.client.traces.mined import DEPTH_MAX
from shardnet.dev.exploring.report.trees import TREES_MAX
from shardnet.testing import Network, OrderFailed, Progress, Step
from tests.shardnet.kit.test_orders import DAY, FEE, lost_update, network, project, shared
from tests.shardnet.kit.test_project import run

__all__ = ["network", "project", "shared"]
pytestmark = [pytest.mark.long, pytest.mark.e2e]
COUNTER = "out/Counter.sol/Counter.json"


def report_of(network: Network, *case: object, **options: object) -> str:
    with pytest.raises(OrderFailed) as found:
        network.explore(*case, **options)
    return str(found.value)


def test_trace_returns_the_tree_of_the_command(network: Network, project: Path) -> None:
    sent = network.deploy_everywhere(COUNTER, [10]).on[0].write.addOn(1, 30, value=FEE)
    tree = network.trace(sent)
    command = (sys.executable, "-m", "shardnet", "trace", sent.hash, "--rpc", network.url)
    assert "Counter.add(30) ✗ reverted: OverLimit(30, 10) at src/Counter.sol:" in tree.text
    assert run(project, *command).startswith(f"{tree}\n\ntotal: ")
    assert tree.root == json.loads(run(project, *command, "--json"))
    assert network.trace(network.wait_for_messages(sent)[1]) == network.trace(bytes.fromhex(sent.hash[2:])) == tree
    assert "Inbox." not in tree.text
    assert "Inbox." in network.trace(sent, full=True).text
    assert network.trace(sent, full=True, fold_inbox=True) == tree
    with pytest.raises(UserError, match="no shard has a transaction"):
        network.trace("0x" + "00" * 32)
    with pytest.raises(ValueError, match="64 hex digits"):
        network.trace("0x12")


def test_endless_recursion_has_a_tree(network: Network, project: Path) -> None:
    shard = network.shards[0]
    calls_itself = shard.send(None, bytes.fromhex("60098060095f395ff35f5f5f5f5f305af100")).receipt["contractAddress"]
    sent = shard.send(calls_itself, b"", gas=30_000_000)
    # The command runs with Python's default recursion limit.
    text = run(project, sys.executable, "-m", "shardnet", "trace", sent.hash, "--rpc", network.url)
    assert text.startswith(f"{network.trace(sent)}\n\ntotal: ")
    assert len(text.splitlines()) > DEPTH_MAX


def test_report_has_the_trees_of_the_failing_order_and_keep_leaves_its_state(network: Network) -> None:
    users, invariant = lost_update(network, False)
    heights = [shard.rpc("eth_blockNumber") for shard in network.shards]
    report = report_of(network, users, invariant)
    assert re.findall(r"Call tree of line (.*):", report) == ["1 (alice adds 2)", "3 (bob adds 3)"]
    assert re.findall(r"Counter\.add\(\d+\)", report) == ["Counter.add(2)", "Counter.add(3)"]
    assert [shard.rpc("eth_blockNumber") for shard in network.shards] == heights
    assert network.explore(users, lambda: True, keep=True).is_complete
    assert [shard.rpc("eth_blockNumber") for shard in network.shards] == heights

    report = report_of(network, users, invariant, keep=True)
    assert network.explorer in report
    hashes = re.findall(r"transaction of .*: (0x\w{64})", report)
    assert [each.success for hash in hashes for each in network.wait_for_messages(hash)] == [True] * 4
    assert not invariant()


def test_keep_leaves_messages_held_and_an_earlier_message_has_a_tree(network: Network) -> None:
    on = network.deploy_everywhere(COUNTER, [10]).on
    network.hold_messages()
    sent = on[0].write.addOn(1, 3, value=FEE)
    report = report_of(network, {}, lambda: True, always=lambda: on[1].read.total() == 0, replay="0>1", keep=True)
    assert "Call tree of line 1 (shard 1 receives the call from shard 0):\n" in report
    assert sent.hash in report
    assert [each.kind for each in network.held_messages()] == ["result"]


def test_order_that_does_not_fail_again_is_reported_and_not_kept(network: Network) -> None:
    results = iter([False, True])
    before = network.shards[0].balance(network.accounts[1])
    users = {"alice": [Step("pays", lambda: network.shards[0].send(network.accounts[1], value=1))]}
    assert "did not fail when it ran again" in report_of(network, users, lambda: next(results), search="delays", keep=True)
    assert network.shards[0].balance(network.accounts[1]) == before


def test_report_bounds_its_trees_and_the_blocks_that_it_searches(network: Network) -> None:
    def pays() -> None:
        network.shards[0].rpc("anvil_mine", hex(10**6))
        for _ in range(TREES_MAX + 1):
            network.shards[0].send(network.accounts[1])

    report = report_of(network, {"alice": [Step("pays", pays)]}, lambda: False)
    assert report.count("Call tree of line 1") == TREES_MAX
    assert f"Only the first {TREES_MAX} call trees" in report


def test_only_a_step_that_never_sends_gets_a_caution(network: Network) -> None:
    home = network.shards[0]
    to = "0x" + "77" * 20
    users = {
        "alice": [Step("pays", lambda: None, shard=0)],
        "bob": [Step("pays first", lambda: home.balance(to) or home.send(to, value=1), shard=0)],
        "carol": [Step("pays", lambda: home.send(to, value=1), shard=0)],
        "clock": [Step("moves a day", lambda: home.rpc("evm_increaseTime", DAY))],
    }
    for search in ("states", "delays"):
        cautions = [line for line in network.explore(users, lambda: True, search=search).summary.splitlines() if "failed." not in line]
        assert cautions == ["In every order, alice pays, which sends no transaction: check that the step calls its function"]
    assert "  1. dave waits  [sent no transaction]\n" in report_of(network, {"dave": [Step("waits", lambda: None)]}, lambda: False)


def test_waiting_reports_a_message_before_and_after_its_delivery(network: Network) -> None:
    on = network.deploy_everywhere(COUNTER, [10]).on
    network.hold_messages()
    seen = []

    def deliver(progress: Progress) -> None:
        seen.append((progress.kind, progress.id, progress.message))
        if progress.message is None:
            network.deliver_message(progress.source, progress.destination)

    call, result = network.wait_for_messages(on[0].write.addOn(1, 3, value=FEE), on_progress=deliver)
    assert seen == [("call", call.id, None), ("call", call.id, call), ("result", result.id, None), ("result", result.id, result)]


@pytest.mark.release
def test_viem_finds_the_same_causes(project: Path) -> None:
    shutil.copy(Path(__file__).parent / "planted" / "causes.test.js", project / "test")
    assert "# pass 6\n" in run(project, "node", "--test", "--test-reporter=tap", "test/causes.test.js")

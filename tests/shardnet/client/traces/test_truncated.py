"""The clients of a node that checks only one message per outcome. Waits request the rest, and trees say what they leave out."""

import json
import subprocess
import sys
from collections.abc import Iterator

import pytest

from shardnet.testing import connect
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.traces.network import COUNTER, FEE, FORWARDER, REVERTER, TWICE, Network, buy, call, message
from tests.shardnet.client.traces.test_commands import flood
from tests.shardnet.dev.support import UNHURRIED_COMMAND, running
from tests.waiting import HANG_TIMEOUT_SECONDS

LIMITED = f"""
import runpy, sys
from node.rpc import limits
limits.OUTCOME_MESSAGES_MAX = limits.OUTCOME_ANCESTORS_MAX = 1
sys.argv[1:1] = [{UNHURRIED_COMMAND[-1]!r}]
runpy.run_path({UNHURRIED_COMMAND[-2]!r}, run_name="__main__")
"""
TWO_ROUND_TRIPS = call(TWICE, message(FORWARDER, 400_000, message(REVERTER, 50_000, shard=0), amount=FEE), 4 * FEE)
KINDS = [["call", True], ["call", True], ["call", False], ["call", False], ["refund", True], ["refund", True]]

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def network() -> Iterator[Network]:
    with running("--port", "0", command=(sys.executable, "-P", "-c", LIMITED)) as dev:
        network = Network(dev.url)
        network.deploy()
        yield network
        network.client.close()


@pytest.fixture
def command(network: Network, capsys: Captured):
    def run_command(*words: object, code: int = 0) -> str:
        assert run(*words, "--rpc", network.url) == code
        printed = capsys.readouterr()
        return printed.out + printed.err

    return run_command


def test_trace_marks_the_missing_messages_and_totals(network: Network, command) -> None:
    text = command("trace", network.send(call(TWICE, message(COUNTER, 150_000))))
    assert "trace that hash for this part" in text
    assert "total of the known part: " in text


def test_trace_names_the_parent_that_the_node_has_not_followed(network: Network, command) -> None:
    status = network.status(network.send(buy(1)))
    assert f"sent by {status['id']}: trace that hash" in command("trace", status["returned"]["id"])


def test_failure_that_the_tree_leaves_out_gets_its_own_command(network: Network, command) -> None:
    text = command(*flood(network, TWICE, 1), "--trace", code=1)
    hidden = text.partition("a message failed: the tree is incomplete, but ")[2].partition(" trace ")[2][:66]
    assert ("reverted" in text, "reverted" in command("trace", hidden)) == (False, True)


def test_send_warns_that_not_all_messages_were_checked(network: Network, command) -> None:
    assert "has not checked all messages" in command(*flood(network, TWICE, 0))


def test_pytest_waits_for_all_messages(network: Network) -> None:
    with connect(network.url) as connected:
        messages = connected.wait_for_messages(network.send(TWO_ROUND_TRIPS))
    assert [[each.kind, each.success] for each in messages] == KINDS


def test_kit_waits_for_all_messages(network: Network) -> None:
    require_installed("viem", PACKAGES / "viem")
    script = """
        import { connect } from "./shardnet/kit/src/index.js";
        const messages = await (await connect(process.argv[1])).waitForMessages(process.argv[2]);
        console.log(JSON.stringify(messages.map((one) => [one.kind, one.success])));
    """
    words = ["node", "--input-type=module", "-e", script, network.url, network.send(TWO_ROUND_TRIPS)]
    assert json.loads(subprocess.check_output(words, cwd=PACKAGES.parent, timeout=HANG_TIMEOUT_SECONDS)) == KINDS

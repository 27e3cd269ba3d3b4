"""`shardnet fault` on a live network: the fault is visible while it lasts, and every message arrives once afterwards."""

import json
import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest
from click.testing import CliRunner

from primitives.hashing import keccak256
from shardnet.cli.verify.fault import fault
from shardnet.client.rpc import Client
from shardnet.cluster.health import fetch_health
from tests.e2e.accounts import known_account, new_account, next_nonce, sign
from tests.e2e.background import Background
from tests.e2e.harness import NodeCluster, balance, wait_for

KINDS = ("hold", "corrupt", "duplicate")
"""One fault withholds pages, one corrupts them, and one loses nothing. The unit tests cover every kind."""
WHILE_LOOKED_AT = "10m"
"""Long enough for any test, which ends the fault itself."""
MESSAGES = 8
OUTBOX = "0x0000000000000000000000000000000000005a01"
TRANSFER = "0x" + keccak256(b"transfer(uint32,address)")[:4].hex()
pytestmark = pytest.mark.timeout(480)


Begin = Callable[..., Background]


@pytest.fixture
def begin(cluster: NodeCluster) -> Iterator[Begin]:
    """Return a function that starts `shardnet fault` and waits until the fault is active. Leftover commands are stopped after the test."""
    with ExitStack() as started:

        def start(*words: str) -> Background:
            command = started.enter_context(cluster.background("fault", *words, "--json"))
            assert command.next_event()["event"] == "began"
            return command

        yield start


def transfer(client: Client, to: str, count: int) -> None:
    """Send `count` transfers of one gwei each from shard 0 to shard 1."""
    sender = known_account(0)
    nonce, chain = next_nonce(client, sender), int(client.call("eth_chainId"), 16)
    data = TRANSFER + (1).to_bytes(32, "big").hex() + to[2:].lower().rjust(64, "0")
    for number in range(count):
        client.call("eth_sendRawTransaction", sign(sender, chain, nonce + number, to=OUTBOX, value=10**9, gas=200_000, data=data))


def met(cluster: NodeCluster, node: int, kind: str) -> dict[str, int]:
    health = wait_for(f"health of node {node}", lambda: fetch_health(cluster.options, node))
    return next((one["pages"] for one in health["faults"] if (one["kind"], one["channel"]) == (kind, "0:1")), {})


@pytest.mark.parametrize("kind", KINDS)
def test_every_message_arrives_once_and_supply_balances_after_any_channel_fault(cluster: NodeCluster, begin: Begin, kind: str) -> None:
    client, receiver = cluster.client(0, 0), new_account().address
    command = begin(kind, "--channel", "0:1", "--for", WHILE_LOOKED_AT)
    transfer(client, receiver, MESSAGES)
    wait_for(f"page that meets {kind}", lambda: met(cluster, 0, kind).get("own"))
    if kind != "duplicate":
        wait_for("a node that lacks the page", lambda: bool((fetch_health(cluster.options, 0) or {}).get("waiting")))
        assert cluster.scrape(0)["shardnet_bundle_missing_seconds", (("destination", "1"), ("source", "0"))] > 0
        status = cluster.command("status")
        assert f"active fault: {kind} on channel 0:1" in status.stdout
        assert "of channel 0:1, for " in status.stdout
        assert all(balance(cluster.client(node, 1), receiver) == 0 for node in range(cluster.options.nodes))
    pages = met(cluster, 0, kind)["own"]
    transfer(client, receiver, MESSAGES)
    wait_for(f"another page that meets {kind}", lambda: met(cluster, 0, kind).get("own", 0) > pages)
    assert command.stop() == 0
    events = command.unread_events()
    assert [event["event"] for event in events] == ["interrupted", "met", "ended"] + ["went_on"] * 3
    assert events[1]["pages"]["own"] >= 1
    sent = 2 * MESSAGES * 10**9
    for node in range(cluster.options.nodes):
        there = cluster.client(node, 1)
        wait_for(f"every message at node {node}", lambda there=there: balance(there, receiver, "finalized") == sent)
        assert met(cluster, node, kind) == {}
    assert cluster.scrape(0)["shardnet_bundles_altered_total", (("channel", "0:1"), ("fault", kind), ("way", "own"))] >= 1
    cluster.wait_growth(0, 2)
    assert balance(cluster.client(0, 1), receiver) == sent, "no message comes again"
    audit = cluster.command("audit", "--json")
    assert audit.returncode == 0, audit.stdout + audit.stderr
    assert json.loads(audit.stdout)["ok"] is True


def test_message_is_delivered_although_one_node_drops_its_receipt_bundles(cluster: NodeCluster, begin: Begin) -> None:
    client, receiver = cluster.client(0, 0), new_account().address
    command = begin("drop", "--channel", "0:1", "--node", "2", "--for", WHILE_LOOKED_AT)
    transfer(client, receiver, 1)
    wait_for("the message, at the node that drops it too", lambda: balance(cluster.client(2, 1), receiver, "finalized") == 10**9)
    assert met(cluster, 2, "drop").get("own")
    assert not met(cluster, 1, "drop")
    command.stop(signal.SIGKILL)
    assert met(cluster, 2, "drop"), "a command that is gone ends nothing"
    assert cluster.command("fault", "drop", "--channel", "0:1", "--node", "2", "--for", "100ms").returncode == 0
    assert not met(cluster, 2, "drop")


def test_injected_fault_ends_when_it_expires_or_its_command_gets_sigterm(cluster: NodeCluster, begin: Begin) -> None:
    command = begin("hold", "--channel", "1:0", "--for", "100ms", "--match", "nonce=5-9")
    assert command.wait() == 0, command.log_tail()
    command = begin("hold", "--channel", "1:0", "--for", WHILE_LOOKED_AT)
    command.stop()
    assert [event["event"] for event in command.unread_events()][:2] == ["interrupted", "ended"]
    assert all(fetch_health(cluster.options, node)["faults"] == [] for node in range(cluster.options.nodes))


def test_fault_command_rejects_invalid_arguments_with_advice(cluster: NodeCluster) -> None:
    for words, sentence in (
        (("drop", "--channel", "0:7"), "write A:B with two different shards from 0 to 1"),
        (("drop", "--channel", "0:0"), "write A:B with two different shards from 0 to 1"),
        (("drop", "--channel", "0:1", "--node", "9"), "has nodes 0 to 3"),
        (("drop", "--channel", "0:1", "--match", "nonce=9-5"), "write nonce=7, nonce=5-9, or id="),
        (("drop", "--channel", "0:1", "--delay", "1s"), "has no delay, so remove this option"),
        (("delay", "--channel", "0:1", "--delay", "2m"), "for longer, use shardnet fault hold"),
        (("burn", "--channel", "0:1"), "'hold', 'drop'"),
        (("drop",), "--channel"),
    ):
        refused = CliRunner().invoke(fault, [*words, "--data-dir", str(cluster.layout.folder)])
        assert refused.exit_code != 0
        assert sentence in f"{refused.output}{refused.exception}"

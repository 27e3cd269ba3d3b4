"""The clients never pass off a message as pending or successful if the node does not tell its status."""

import subprocess
from collections.abc import Callable
from typing import Any

import pytest

from shardnet.client.api.outcomes import OutdatedNode
from shardnet.client.rpc import CallRefused, Client
from shardnet.testing import connect
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.traces.network import REVERTER, TWICE, Network, message, send
from tests.waiting import HANG_TIMEOUT_SECONDS

UPGRADE = "the node lacks the method shard_getOutcome, so upgrade it to this client's release"
WARNING = "warning: the transaction's messages were not checked, and may have failed: "
DIRECT = ("send", "--from", 0, "--to", REVERTER, "--to-shard", 1, "--data", "0x01", "--gas", 50_000)
THROUGH_CONTRACT = ("send", "--from", 0, "--to", TWICE, "--value", 1, "--data", message(REVERTER, 50_000).hex())


def replace_outcomes(monkeypatch: pytest.MonkeyPatch, change: Callable[[Any], Any]) -> None:
    """Pass each result of shard_getOutcome through `change`."""
    batch = Client.batch_unguarded

    def changed(client: Client, calls: Any, path: str | None) -> list[Any]:
        results = zip(calls, batch(client, calls, path), strict=True)
        return [change(result) if method == "shard_getOutcome" else result for (method, _), result in results]

    monkeypatch.setattr(Client, "batch_unguarded", changed)


def refuse(monkeypatch: pytest.MonkeyPatch, code: int = -32601, text: str = "the method does not exist") -> None:
    def refusal(_: object) -> None:
        raise CallRefused("shard_getOutcome", code, text)

    replace_outcomes(monkeypatch, refusal)


@pytest.fixture
def last_line(network: Network, capsys: Captured):
    def run_command(*words: object, code: int = 0) -> str:
        assert run(*words, "--rpc", network.url) == code
        printed = capsys.readouterr()
        return (printed.out + printed.err).splitlines()[-1]

    return run_command


@pytest.mark.parametrize("words", [DIRECT, THROUGH_CONTRACT], ids=["direct", "through a contract"])
def test_send_asks_for_an_upgrade_of_an_old_node(last_line, monkeypatch: pytest.MonkeyPatch, words: tuple[object, ...]) -> None:
    refuse(monkeypatch)
    assert last_line(*words) == WARNING + UPGRADE
    for option in (("--trace",), ("--wait", "finalized")):
        error = last_line(*words, *option, code=1)
        assert error.startswith(f"error: {UPGRADE}; ")
        assert "do not repeat the command" in error


def test_warning_about_a_busy_node_does_not_invite_a_second_transaction(last_line, monkeypatch: pytest.MonkeyPatch) -> None:
    refuse(monkeypatch, -32005, "busy")
    assert last_line(*DIRECT) == WARNING + "shard_getOutcome was refused: busy (-32005): the node is busy"


def test_send_does_not_call_an_unknown_message_undelivered(last_line, monkeypatch: pytest.MonkeyPatch) -> None:
    unknown = {"status": "unknown", "state": "crosslinked", "delivery": None}
    replace_outcomes(monkeypatch, lambda outcome: outcome | {"messages": [outcome["messages"][0] | unknown]})
    assert "has not checked all messages" in last_line(*DIRECT)


def test_trace_and_pytest_ask_for_an_upgrade(network: Network, last_line, monkeypatch: pytest.MonkeyPatch) -> None:
    hash = network.send(send(REVERTER, 50_000))
    refuse(monkeypatch)
    assert last_line("trace", hash, code=1) == f"error: {UPGRADE}"
    with connect(network.url) as connected, pytest.raises(OutdatedNode, match=f"^{UPGRADE}$"):
        connected.wait_for_messages(hash)


@pytest.mark.long
def test_kit_asks_for_an_upgrade(network: Network) -> None:
    require_installed("viem", PACKAGES / "viem")
    script = """
        import { connect } from "./shardnet/kit/src/index.js";
        const plain = fetch;
        globalThis.fetch = (url, options) => plain(url, { ...options, body: options.body.replace("shard_getOutcome", "shard_missing") });
        await (await connect(process.argv[1])).waitForMessages(process.argv[2]).catch((error) => console.log(error.message));
    """
    words = ["node", "--input-type=module", "-e", script, network.url, network.send(send(REVERTER, 50_000))]
    printed = subprocess.check_output(words, cwd=PACKAGES.parent, timeout=HANG_TIMEOUT_SECONDS, text=True)
    assert printed == "The node lacks the method shard_getOutcome: upgrade it to this kit's release.\n"

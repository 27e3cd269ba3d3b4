"""`shardnet rollup` without a rollup."""

import socket
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from node.rpc.transport.server import require_free
from shardnet.cli.apps import rollup as command
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import Unreachable
from shardnet.dev.discovery import announced


def test_unreachable_sequencer_error_mentions_the_sequencer_option(monkeypatch):
    monkeypatch.setattr(command, "_settlement", lambda *_: SimpleNamespace(client=SimpleNamespace(place=CommandTarget())))
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))  # and does not listen
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        done = CliRunner().invoke(command.rollup, ["withdraw", "0x" + "11" * 20, "--amount", "1", "--sequencer", url])
    assert "give the URL that it prints as --sequencer" in str(done.exception)


def test_rollup_start_refuses_a_busy_port_before_contacting_the_network(monkeypatch):
    monkeypatch.setattr(command, "open_client", None)
    with socket.create_server(("127.0.0.1", 0)) as busy:
        port = busy.getsockname()[1]
        done = CliRunner().invoke(command.rollup, ["start", "--port", str(port)])
    assert str(done.exception).endswith("the port is in use; stop the process using it, or choose another with --port")
    for _ in range(2):  # a free port passes, and stays free
        require_free("127.0.0.1", port, "--port")


@pytest.mark.parametrize("is_running", [False, True])
@pytest.mark.parametrize("response", ["0x7", "0x8", None, Unreachable("refused")])
def test_withdraw_uses_the_folders_sequencer_or_else_port_8600_if_it_serves_the_rollup(monkeypatch, tmp_path, is_running, response):
    contract = "0x" + "11" * 20
    url = "http://127.0.0.1:1"
    client = Mock()
    client.return_value.batch.side_effect = [response if isinstance(response, Exception) else [response]]
    withdraw = Mock(return_value=[])
    monkeypatch.setattr(command, "_settlement", lambda *_: Mock(terms=Mock(chain_id=7)))
    monkeypatch.setattr(command, "Client", client)
    monkeypatch.setattr("shardnet.apps.rollup.transfers.withdraw", withdraw)
    monkeypatch.setattr("shardnet.apps.rollup.transfers.shares_history", lambda *_: True)
    path = tmp_path / "rollups" / f"{contract}.url"
    with announced(url, path):
        pass  # a sequencer that has stopped
    with announced(url, path) if is_running else nullcontext():
        done = CliRunner().invoke(command.rollup, ["withdraw", contract, "--amount", "1", "--data-dir", str(tmp_path)])
    assert [call.args for call in client.call_args_list] == [(url if is_running else "http://127.0.0.1:8600",)]
    assert withdraw.called == (done.exception is None) == (response == "0x7")
    if not withdraw.called and not is_running:
        assert (done.exception.exit_code, "no sequencer of rollup" in str(done.exception)) == (2, True)

"""The harness survives a program that takes a port, and its waits end when a process exits."""

import signal
import socket
import sys
from pathlib import Path

import pytest

from tests.e2e.background import background
from tests.e2e.harness import NodeCluster, make_options, ports_of, running
from tests.e2e.joining.guest import joining
from tests.e2e.watching import ProcessExited, wait_for


def python(script: str) -> list[str]:
    return [sys.executable, "-c", script]


def wait_in_vain() -> None:
    wait_for("miracle", lambda: None)


def test_network_moves_to_other_ports_if_a_squatter_takes_one(tmp_path: Path) -> None:
    options = make_options(nodes=1, shards=1)
    with socket.create_server(("127.0.0.1", options.p2p_port)), running(tmp_path / "network", options) as cluster:
        assert options.p2p_port not in ports_of(cluster.options)
        assert cluster.client().call("eth_chainId") == hex(options.chain_id_base)


def test_wait_reports_a_node_that_has_exited(tmp_path: Path) -> None:
    cluster = NodeCluster(tmp_path / "network", make_options(nodes=1))
    cluster.layout.config(0).write_text("")
    cluster.start()
    try:
        with pytest.raises(ProcessExited, match=r"(?s)no miracle: node 0 exited with code 2.*genesis"):
            wait_in_vain()
    finally:
        cluster.stop()


def test_wait_reports_a_guest_that_has_exited(tmp_path: Path) -> None:
    cluster = NodeCluster(tmp_path / "network", make_options(nodes=1))
    expected = r"(?s)guest .* exited with code 2.*log_level"
    with joining(cluster, tmp_path / "guest", log_level="loud"), pytest.raises(ProcessExited, match=expected):
        wait_in_vain()


def test_wait_reports_a_command_that_has_exited() -> None:
    expected = r"(?s)the server exited with code 1.*last words"
    with background("the server", python("raise SystemExit('last words')")), pytest.raises(ProcessExited, match=expected):
        wait_in_vain()


def test_error_of_a_poll_is_explained_by_the_exit() -> None:
    with background("the server", python("raise SystemExit(3)")) as server, pytest.raises(ProcessExited, match="exited with code 3"):
        wait_for("response", lambda: server.process.wait() / 0)


def test_output_is_read_to_its_end_before_the_exit_is_reported() -> None:
    with background("the printer", python("print(0); print(1)")) as printer:
        printer.process.wait()
        assert [printer.next_event(), printer.next_event()] == [0, 1]
        with pytest.raises(ProcessExited, match="exited with code 0"):
            printer.next_event()


def test_process_that_was_stopped_on_purpose_fails_no_wait() -> None:
    polls = iter([None, "result"])
    with background("the server", python("import signal; signal.pause()")) as server:
        assert server.stop(signal.SIGKILL) == -signal.SIGKILL
        assert wait_for("result", lambda: next(polls)) == "result"


def test_failing_test_stops_its_command() -> None:
    with pytest.raises(ZeroDivisionError), background("the server", python("import signal; signal.pause()")) as server:
        raise ZeroDivisionError
    assert server.process.returncode == -signal.SIGTERM

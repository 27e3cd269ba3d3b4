"""Reserved ports are usable by nodes and withheld from other programs."""

import errno
import socket
import subprocess
import sys
from collections import deque
from pathlib import Path

import pytest

from benchmarks.cluster import PORTS as BENCHMARK_PORTS
from p2p.adapter.transport import bind_exclusively
from tests import ports
from tests.ports import PORTS, UnreservedPort, is_free, reserve_port, reserve_ports
from tests.waiting import HANG_TIMEOUT_SECONDS

NEEDS_SHARED_PORTS = pytest.mark.skipif(not ports.CAN_SHARE_PORTS, reason="only Linux lets a server share a reserved port")


def assert_withheld(port: int) -> None:
    with socket.socket() as squatter, pytest.raises(OSError, check=lambda error: error.errno == errno.EADDRINUSE):
        squatter.bind(("127.0.0.1", port))


@NEEDS_SHARED_PORTS
def test_port_stays_reserved_before_and_between_the_runs_of_a_server() -> None:
    port = reserve_port()
    for _ in range(2):
        assert_withheld(port)
        assert is_free(port)
        with bind_exclusively(["127.0.0.1"], port)[0]:
            assert not is_free(port)


def test_connection_to_a_reserved_port_is_refused() -> None:
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", reserve_port()), HANG_TIMEOUT_SECONDS)


@NEEDS_SHARED_PORTS
def test_every_offset_is_reserved() -> None:
    base = reserve_ports([0, 1, 900])
    for offset in (0, 1, 900):
        assert_withheld(base + offset)


def test_binding_a_port_that_was_not_reserved_fails_the_test() -> None:
    with socket.socket() as server, pytest.raises(UnreservedPort, match=f"port {PORTS[-1]} is not reserved"):
        server.bind(("127.0.0.1", PORTS[-1]))


def test_another_test_process_gets_other_ports() -> None:
    ours = {reserve_port() for _ in range(5)}
    script = "from tests.ports import reserve_port; print(*(reserve_port() for _ in range(200)))"
    output = subprocess.check_output([sys.executable, "-c", script], cwd=Path(__file__).parents[1], timeout=HANG_TIMEOUT_SECONDS)
    assert len(ours) == 5
    assert ours.isdisjoint(map(int, output.split()))


def test_port_of_a_squatter_is_not_reserved(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as squatter:
        taken = squatter.getsockname()[1]
        monkeypatch.setattr(ports, "PORTS", range(taken, taken + 1))
        with pytest.raises(AssertionError, match="no free ports"):
            reserve_port()


def test_ports_differ_where_a_server_cannot_share_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "CAN_SHARE_PORTS", False)
    monkeypatch.setattr(ports, "PORTS", PORTS[-100:])  # On Linux, other workers would not notice these reservations.
    first = reserve_port()
    assert reserve_port() != first
    with socket.socket() as server:
        server.bind(("127.0.0.1", first))


def test_oldest_reservation_is_released_at_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "_holders", deque())
    monkeypatch.setattr(ports, "RESERVED_MAX", 2)
    try:
        reserved = [reserve_port() for _ in range(3)]
        assert [holder.getsockname()[1] for holder in ports._holders] == reserved[1:]
    finally:
        ports._release_oldest(0)


def test_benchmarks_choose_other_ports() -> None:
    assert max(BENCHMARK_PORTS) < PORTS.start

"""Skips a test if the machine lacks what it needs, and names the remedy. `tests/skips.toml` says where a skip is allowed."""

import shutil
import socket
import sys

import pytest

from tests.conformance.cases import EXPECTS_VECTORS, NO_VECTORS

NEEDS_VECTORS = pytest.mark.skipif(not EXPECTS_VECTORS, reason=NO_VECTORS)


def need_program(names: tuple[str, ...], debian: str, macos: str) -> str:
    """Return the path of the first of `names` that is installed."""
    for name in names:
        if found := shutil.which(name):
            return found
    pytest.skip(f"{names[0]} is not on the PATH: run {macos if sys.platform == 'darwin' else f'sudo apt-get install {debian}'}")


def need_linux(what: str) -> None:
    if sys.platform != "linux":
        pytest.skip(f"{what} needs Linux: run this test in a Linux machine or container")


def need_ipv6() -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6: enable it on the loopback interface")


def need_loopback_address(address: str) -> None:
    with socket.socket() as probe:
        try:
            probe.bind((address, 0))
        except OSError:
            pytest.skip(f"{address} is not a local address: run sudo ifconfig lo0 alias {address}")

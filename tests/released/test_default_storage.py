"""A new network is compact by default. 0.7.0 continues it, and a program's `up --storage full` still starts it."""

import subprocess
import sys
from contextlib import closing, contextmanager

import pytest

from shardnet.client.rpc import Client
from shardnet.cluster.layout import Layout
from tests.e2e.accounts import new_account
from tests.e2e.harness import balance, make_options
from tests.released.test_compact_store import is_compact
from tests.released.test_upgrade import RELEASE_0_7, released  # noqa: F401 - a fixture
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.timeout(900)]


class Network:
    def __init__(self, folder):
        self.layout = Layout(folder)
        self.options = make_options()

    def command(self, environment, *arguments):
        command = [sys.executable, "-P", "-m", "shardnet", *map(str, arguments), "--data-dir", str(self.layout.folder)]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=2 * HANG_TIMEOUT_SECONDS, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stderr

    @contextmanager
    def running(self, environment, *arguments):
        options = self.options
        ports = ("--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port)
        try:
            yield self.command(environment, "up", "--detach", *ports, *arguments)
        finally:
            self.command(environment, "down")


@pytest.mark.parametrize("release", [RELEASE_0_7])
def test_0_7_continues_a_new_default_network_and_hands_it_back(released, tmp_path):  # noqa: F811
    network = Network(tmp_path / "network")
    receiver = new_account().address
    for count, (environment, arguments) in enumerate([(None, ()), (released, ()), (None, ("--storage", "full"))], 1):
        with network.running(environment, *arguments) as notes, closing(Client(network.options.url(0, 0), HANG_TIMEOUT_SECONDS)) as client:
            assert ("stays compact" in notes) == bool(arguments)
            network.command(environment, "send", "--from", 0, "--to", receiver, "--value", 1)
            assert balance(client, receiver) == count * 10**18
        assert all(is_compact(network, node) for node in network.options.here)

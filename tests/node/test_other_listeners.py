"""Every server warns of another program on its port. One on ::1 can listen beside 127.0.0.1 on every system."""

import socket
from functools import partial

import pytest

from node.monitoring.http_metrics import serve_metrics
from node.monitoring.metrics import NodeMetrics
from node.rpc.transport import server
from p2p import other_listeners
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from primitives.errors import UserError
from shardnet.apps.http import Server
from tests.needs import need_ipv6
from tests.node.monitoring.test_http_metrics import Backend, make_site
from tests.node.rpc.fake import FakeNode, Observer
from tests.node.support import make_core
from tests.p2p.adapter.harness import echo
from tests.ports import reserve_port
from tests.shardnet.cli.operate.test_keep import start as start

pytestmark = pytest.mark.network
HOST = "127.0.0.1"


@pytest.fixture
def shared_port():
    need_ipv6()
    port = reserve_port()
    with socket.create_server(("::1", port), family=socket.AF_INET6):
        yield port


@pytest.mark.parametrize("option", ["--p2p-port", "--rpc-port", "--metrics-port", "--port"])
async def test_server_warns_only_if_it_starts_beside_another_listener(option, shared_port, nursery, tmp_path, caplog):
    async def listen(port):
        if option == "--p2p-port":
            await nursery.start(Network(tmp_path / "node.key", HOST, port, lambda *_: None).run, Handlers(echo))
        elif option == "--rpc-port":
            await nursery.start(partial(server.serve, version="t", allowed_hosts=[], observe=Observer()), FakeNode(), [(HOST, port, "/")])
        elif option == "--metrics-port":
            await nursery.start(serve_metrics, Backend(), NodeMetrics(make_core()), make_site(), HOST, port, dict)
        else:
            Server(HOST, port, {}).server_close()

    await listen(reserve_port())
    with socket.create_server((HOST, 0)) as taken, pytest.raises(UserError):
        await listen(taken.getsockname()[1])
    await listen(shared_port)
    (warning,) = (record.getMessage() for record in caplog.records if record.levelname == "WARNING")
    assert f"port {shared_port} of ::1" in warning
    assert warning.endswith(option)


def test_up_warns_on_the_terminal(start, shared_port, capsys):
    assert start("--nodes", 1, "--metrics-port", shared_port) == 0
    (warning,) = (line for line in capsys.readouterr().err.splitlines() if "another program" in line)
    assert warning.startswith(f"warning: another program listens on port {shared_port} of ::1")
    assert warning.endswith("--metrics-port")


@pytest.mark.parametrize(
    ("address", "expected"),
    [*((each, [HOST, "::1"]) for each in (HOST, "::1", "0.0.0.0", "::")), ("127.0.0.2", ["127.0.0.2"]), ("203.0.113.1", [])],
)
def test_only_competing_loopback_addresses_are_probed(address, expected, monkeypatch):
    probed = []
    monkeypatch.setattr(other_listeners, "_is_listening", lambda address, port: probed.append(address))
    assert other_listeners.check_other_listener([address], 8545, "--port") is None
    assert probed == expected

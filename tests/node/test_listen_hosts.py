"""Every server understands a listen host in the same way. A table replaces the resolver."""

import socket
from functools import partial

import pytest
import trio

from node.config import NodeConfig
from node.monitoring.http_metrics import serve_metrics
from node.monitoring.metrics import NodeMetrics
from node.rpc.transport import server
from node.rpc.transport.hosts import HostGuard
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from p2p.hosts import UnresolvedHost, bind_all
from primitives.errors import StartupRefused
from shardnet.apps.http import Server
from shardnet.cluster.layout import Options
from shardnet.cluster.processes import require_free_ports
from tests.needs import need_ipv6
from tests.node.monitoring.test_http_metrics import Backend, make_site
from tests.node.rpc.fake import FakeNode, Observer
from tests.node.support import make_core
from tests.p2p.adapter.harness import echo

pytestmark = pytest.mark.network
NAMES = {
    "both.test": ["::1", "127.0.0.1", "127.0.0.1"],
    "partly.test": ["203.0.113.1", "127.0.0.1"],
    "elsewhere.test": ["203.0.113.1", "203.0.113.2"],
    "unknown.test": [],
}
HELLO = b"\x13/multistream/1.0.0\n"
REQUEST = b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
UNRESOLVED = r"^the listen host 'unknown.test' does not resolve \(not known\): correct it, or use an address such as 127.0.0.1$"


@pytest.fixture(autouse=True)
def _resolver(monkeypatch):
    resolve = socket.getaddrinfo

    def from_table(host, *arguments, **options):
        found = [each for address in NAMES.get(host, [host]) for each in resolve(address, *arguments, **options)]
        if not found:
            raise socket.gaierror(socket.EAI_NONAME, "not known")
        return found

    monkeypatch.setattr(socket, "getaddrinfo", from_table)


@pytest.fixture(params=["p2p", "rpc", "metrics"])
def start(request, tmp_path, nursery):
    """Return a function that starts one kind of server on a host, and returns its port."""

    async def p2p(host):
        network = Network(tmp_path / "node.key", host, 0, lambda *_: None)
        await nursery.start(network.run, Handlers(echo))
        return network.port

    async def rpc(host):
        serve = partial(server.serve, version="t", allowed_hosts=[], observe=Observer())
        (port,) = await nursery.start(serve, FakeNode(), [(host, 0, "/shard/0")])
        return port

    async def metrics(host):
        return await nursery.start(serve_metrics, Backend(), NodeMetrics(make_core()), make_site(), host, 0, dict)

    return {"p2p": p2p, "rpc": rpc, "metrics": metrics}[request.param]


@pytest.mark.parametrize(
    ("host", "addresses"), [("both.test", ["::1", "127.0.0.1"]), ("::", ["::1", "127.0.0.1"]), ("partly.test", ["127.0.0.1"])]
)
async def test_server_responds_on_each_local_address_of_its_host(start, host, addresses):
    if "::1" in addresses:
        need_ipv6()
    port = await start(host)
    for address in addresses:
        async with await trio.open_tcp_stream(address, port) as stream:
            await stream.send_all(HELLO if start.__name__ == "p2p" else REQUEST)
            assert await stream.receive_some()


async def test_name_that_does_not_resolve_gets_one_sentence(start):
    with pytest.raises(StartupRefused, match=UNRESOLVED):
        await start("unknown.test")


async def test_malformed_name_gets_one_sentence(start):
    with pytest.raises(StartupRefused, match=r"'a\.\.b' is not a host name or address"):
        await start("a..b")


async def test_name_of_another_machine_is_refused(start):
    with pytest.raises(StartupRefused, match="assign requested address"):
        await start("elsewhere.test")


def test_commands_give_the_same_sentence():
    with pytest.raises(UnresolvedHost, match=UNRESOLVED):
        require_free_ports(Options(listen_host="unknown.test"))
    with pytest.raises(UnresolvedHost, match=UNRESOLVED):
        Server("unknown.test", 0, {})


def test_port_that_is_taken_on_one_address_leaves_none_open():
    need_ipv6()
    with socket.create_server(("127.0.0.1", 0)) as taken, pytest.raises(OSError, match="in use"):
        bind_all(["::1", "127.0.0.1"], taken.getsockname()[1], 1)


@pytest.mark.parametrize(("host", "header", "is_accepted"), [("box.test", b"box.test:8545", True), ("*", b"other.test", False)])
def test_listen_host_is_a_valid_host_header(host, header, is_accepted):
    config = NodeConfig(genesis="genesis.json", data_dir="data", node_key="node.key", listen_host=host)
    assert HostGuard(config.host_names()).accepts(header) == is_accepted

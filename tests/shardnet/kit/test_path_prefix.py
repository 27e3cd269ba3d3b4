"""The clients reach a node that a proxy serves only under a path, as in docs/guide/hosting.md."""

import json
import subprocess
import sys
import threading
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import Client
from shardnet.testing import connect, start_network
from tests.e2e.clients import PACKAGES, ROOT, require_installed
from tests.waiting import HANG_TIMEOUT_SECONDS

SCRIPT = """import { connect } from "./shardnet/kit/src/network.js";
const [command, ...urls] = process.argv.slice(1);
const networks = await Promise.all(urls.map((url) => connect(url, { command })));
const [first] = networks;
await first.trace(await first.shards[1].sendTransaction({ to: first.accounts[1].address, value: 1n }));
console.log(JSON.stringify(await Promise.all(networks.map(async (each) => [each.url, await each.shards[1].getChainId()]))));"""
ENDINGS = ("", "/", "/shard/1", "/beacon")


class Proxy(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if not self.path.startswith("/team/"):
            self.send_error(404)
            return
        with closing(HTTPConnection(self.server.node, timeout=HANG_TIMEOUT_SECONDS)) as node:
            node.request(self.command, self.path.removeprefix("/team"), body, {"Content-Type": "application/json"})
            response = node.getresponse()
            self.send_response(response.status)
            self.send_header("Content-Type", response.headers["Content-Type"])
            self.end_headers()
            self.wfile.write(response.read())

    def do_GET(self):
        self.do_POST()


@pytest.fixture(scope="module")
def urls(tmp_path_factory):
    with start_network(shards=2, folder=tmp_path_factory.mktemp("empty")) as network, ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.node = network.url.removeprefix("http://")
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield network.url, f"http://127.0.0.1:{proxy.server_port}/team"
        proxy.shutdown()


def test_kit_keeps_a_path_only_if_a_node_responds_there(urls):
    require_installed("viem", PACKAGES / "viem")
    direct, proxied = urls
    given = [*(proxied + each for each in ENDINGS), f"{direct}/rpc", f"{direct}/explorer/"]
    command = ["node", "--input-type=module", "-e", SCRIPT, Path(sys.executable).with_name("shardnet"), *given]
    found = json.loads(subprocess.check_output(command, cwd=ROOT, timeout=HANG_TIMEOUT_SECONDS))
    assert found == [[proxied, 735701]] * len(ENDINGS) + [[direct, 735701]] * 2


@pytest.mark.parametrize("ending", ENDINGS)
def test_python_keeps_the_path(urls, ending, tmp_path):
    _, proxied = urls
    with connect(proxied + ending, tmp_path) as network, closing(Client(proxied + ending)) as client:
        assert (network.url, network.shards[1].url) == (proxied, f"{proxied}/shard/1")
        assert client.get("/shard/0/api", "module=contract&action=getabi", HANG_TIMEOUT_SECONDS, 10_000)[0] == 200
    assert CommandTarget(url=proxied + ending).growth.startswith(f"{proxied}/health ")

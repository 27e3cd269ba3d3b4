"""In Chromium, a page on localhost and the explorer can call JSON-RPC by default, and a page of another website cannot."""

import json
import re
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

import pytest

from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.explorer.forwarding import forwarded, self_signed
from tests.e2e.harness import make_options, running, wait_for
from tests.shardnet.dev.output.support import running_dev

LOCAL = "localhost:5173"
WEBSITE = "news.example:80"
DOMAIN = "testnet.example.org"
CALL = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"})
CHAIN_ID = hex(735_700)
CALLS = """Promise.all([
  fetch(URL, { method: "POST", headers: { "content-type": "application/json" }, body: CALL })
    .then((response) => response.json(), () => null),
  new Promise((resolve) => {
    const socket = new WebSocket(URL.replace("http", "ws"));
    socket.onopen = () => socket.send(CALL);
    socket.onmessage = (event) => resolve(JSON.parse(event.data));
    socket.onerror = () => resolve(null);
  }),
]).then((responses) => responses.map((response) => response?.result ?? null))"""


class Ports(NamedTuple):
    rpc: int
    metrics: int


@contextmanager
def dev_ports(folder: Path, *options: str) -> Iterator[Ports]:
    with running_dev(folder, subprocess.DEVNULL, options=options) as dev:
        yield Ports(urlsplit(dev.description["url"]).port, urlsplit(dev.description["explorer"]).port)


@pytest.fixture(params=["node", "dev"])
def ports(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Ports]:
    """Start a server whose only setting is the host name of docs/guide/hosting.md."""
    if request.param == "dev":
        with dev_ports(tmp_path, "--allowed-hosts", DOMAIN) as found:
            yield found
        return
    monkeypatch.setenv("SHARDNET_ALLOWED_HOSTS", DOMAIN)
    with running(tmp_path / "network", make_options(nodes=1)) as cluster:
        yield Ports(cluster.options.rpc_port, cluster.options.metrics_port)


@pytest.fixture
def pages(tmp_path: Path) -> Iterator[dict[str, int]]:
    """Serve an empty page on loopback. Provide the browser's routes to it, as a local application and as a website."""
    folder = tmp_path / "site"
    folder.mkdir()
    (folder / "index.html").write_text("<!doctype html><title>Application</title>")
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=folder)) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield dict.fromkeys((LOCAL, WEBSITE), server.server_port)
        server.shutdown()
        thread.join()


def call_from(page: Page, url: str) -> list[str | None]:
    """Return the chain id that the open page gets from `url` over HTTP and over WebSocket, or None for each that fails."""
    return list(page.evaluate(f"((URL, CALL) => {CALLS})({json.dumps(url)}, {json.dumps(CALL)})"))


def results(page: Page, address: str, port: int) -> list[str | None]:
    page.open(f"http://{address}/")
    page.wait(f"document.title === 'Application' && location.hostname === '{address.partition(':')[0]}'")
    return call_from(page, f"http://127.0.0.1:{port}/shard/0")


def use_explorer(page: Page, url: str) -> None:
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    page.problems.clear()
    page.sockets.clear()
    page.open(url)
    page.wait_text("Shard 0", "Add shard 0 to wallet")
    wait_for("a WebSocket of the explorer", lambda: page.evaluate("true") and page.sockets)
    assert call_from(page, page.sockets[0].replace("ws", "http", 1)) == [CHAIN_ID, CHAIN_ID]
    # Over plain HTTP to another machine, Chromium reports that it ignores one of the explorer's headers.
    assert [problem for problem in page.problems if "Cross-Origin-Opener-Policy" not in problem] == []


def test_local_page_and_explorer_work_but_a_website_is_rejected(ports: Ports, pages: dict[str, int], tmp_path: Path) -> None:
    def without_secret(data: bytes) -> bytes:
        return re.sub(rb"^(GET|POST) /secret/", rb"\1 /", data)

    with forwarded(ports.rpc, self_signed(tmp_path), without_secret) as proxy:
        with browsing(tmp_path, pages | {f"{DOMAIN}:443": urlsplit(proxy).port, f"{DOMAIN}:9999": ports.rpc}) as page:
            page.send("Security.setIgnoreCertificateErrors", ignore=True)
            assert results(page, LOCAL, ports.rpc) == [CHAIN_ID, CHAIN_ID]
            assert results(page, WEBSITE, ports.rpc) == [None, None]
            use_explorer(page, f"http://127.0.0.1:{ports.metrics}/")
            use_explorer(page, f"http://127.0.0.1:{ports.rpc}/explorer/")
            use_explorer(page, f"http://{DOMAIN}:9999/explorer/")
            use_explorer(page, f"https://{DOMAIN}/secret/explorer/")


def test_website_works_once_it_is_allowed(pages: dict[str, int], tmp_path: Path) -> None:
    options = ("--allow-origin", f"http://{WEBSITE}", "--allow-origin", "localhost")
    with dev_ports(tmp_path, *options) as ports, browsing(tmp_path, pages) as page:
        for address in (WEBSITE, LOCAL):
            assert results(page, address, ports.rpc) == [CHAIN_ID, CHAIN_ID]

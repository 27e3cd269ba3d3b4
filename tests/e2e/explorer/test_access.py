"""The explorer through other ports, on a node that has no ABI setting and no faucet, and allows no other web page."""

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from eth_utils import to_checksum_address

from tests.e2e.accounts import known_account, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.forwarding import forwarded, self_signed
from tests.e2e.explorer.sending import CHAIN_IDS, creation_of, send
from tests.e2e.harness import NodeCluster, make_options, running, wait_for
from tests.shardnet.dev.output.support import TICKETS_FILE, running_dev

Forward = Callable[..., str]
WALLET = "window.ethereum = { request: async ({ params }) => { window.added = params[0]?.rpcUrls ?? window.added; } }"
DECODED = ("Tickets.buy(2)", "Tickets.sell(", "Sold(", "Tickets.onCrossShardResult(")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("access") / "network", make_options(nodes=1, allow_origin=(), faucet=False)) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def purchase(cluster: NodeCluster) -> str:
    """Run the README's commands, and return the hash of the purchase."""
    shop = cluster.command("deploy", "--quiet", str(TICKETS_FILE)).stdout.strip()
    done = cluster.send("--from", "0", "--to", shop, "--value", "2.01", "buy", "2", "--trace", "--abi", str(TICKETS_FILE))
    assert done.returncode == 0, done.stdout + done.stderr
    return re.findall(r"0x[0-9a-f]{64}", done.stdout)[0]


@pytest.fixture
def forward(page: Page) -> Iterator[Forward]:
    """Provide `forwarded` as a function. Its ports close after the browser has left the page."""
    page.send("Security.setIgnoreCertificateErrors", ignore=True)
    with ExitStack() as ports:
        yield lambda *arguments, **options: ports.enter_context(forwarded(*arguments, **options))
        page.open("about:blank")
    page.send("Security.setIgnoreCertificateErrors", ignore=False)


def wallet_urls(page: Page, shard: int) -> list[str]:
    page.evaluate(WALLET)
    page.click("button", f"Add shard {shard} to wallet")
    return list(page.wait("window.added"))


def leave_refused_page(page: Page) -> None:
    """Leave the page, and drop the browser's complaints about its failed requests."""
    page.open("about:blank")
    page.problems[:] = [each for each in page.problems if not re.search("CORS policy|Failed to load resource", each)]


def test_purchase_is_decoded_through_one_remapped_port(
    page: Page, cluster: NodeCluster, forward: Forward, purchase: str, tmp_path: Path
) -> None:
    url = forward(cluster.options.rpc_port)
    page.resize(1280, 1400)
    page.open(f"{url}/explorer")
    page.wait_text("Latest transactions", "buy", "sell", "Tickets")
    page.picture(tmp_path / "overview.png")
    assert wallet_urls(page, 1) == [f"{url}/shard/1"]
    page.click(f".transactions a[title='{purchase}']")
    page.wait_text(*DECODED)
    page.picture(tmp_path / "purchase.png")
    assert "--abi" not in page.text()
    assert {urlsplit(each).port for each in page.requests} == {urlsplit(url).port}


def test_https_proxy_with_a_path_prefix(page: Page, cluster: NodeCluster, forward: Forward, purchase: str, tmp_path: Path) -> None:
    def without_prefix(data: bytes) -> bytes:
        return re.sub(rb"^(GET|POST) /net/", rb"\1 /", data)

    url = forward(cluster.options.rpc_port + 1, self_signed(tmp_path), without_prefix, lambda data: re.sub(rb"etag: .*\n", b"", data))
    page.open(f"{url}/net/explorer#/tx/{purchase}")
    page.wait_text(*DECODED)
    page.click("#nav a", "Overview")
    assert wallet_urls(page, 0) == [f"{url}/net/shard/0"]
    wait_for("a new head over WebSocket", lambda: page.evaluate("true") and page.heads)
    assert all(each.startswith((f"{url}/net/", f"{url.replace('https', 'wss')}/net/")) for each in page.requests)


def test_wallets_links_open_behind_a_path_prefix(page: Page, cluster: NodeCluster, forward: Forward, purchase: str) -> None:
    url = forward(cluster.options.rpc_port, requests=lambda data: re.sub(rb"^(GET|POST) /net/", rb"\1 /", data))
    page.open(f"{url}/net/explorer/")
    page.wait_text("Shard 0")
    page.evaluate(WALLET.replace("rpcUrls", "blockExplorerUrls"))
    page.click("button", "Add shard 0 to wallet")
    (base,) = page.wait("window.added")
    remote = "import('./wallet/chains.js').then(({ chainOf }) => Object.keys(chainOf({ chainId: 1, url: 'http://example.org/shard/0' })))"
    assert "blockExplorerUrls" not in page.evaluate(remote)
    receipt = cluster.client().call("eth_getTransactionReceipt", purchase)
    shop = to_checksum_address(receipt["to"])
    for link, text in (
        (f"/tx/{purchase}", "Tickets.buy(2)"),
        (f"/address/{shop}", "Read and write"),
        (f"/block/{int(receipt['blockNumber'], 16)}", receipt["blockHash"]),
        (f"/token/{shop}?a={receipt['from']}", "Read and write"),
        (f"/block/{receipt['blockHash']}", "State root"),
        (f"/address/{shop}#code", "buy(uint256)"),
        ("", "Add shard 0 to wallet"),
    ):
        page.open(base + link)
        page.wait_text(text)
        assert page.evaluate("location.href").startswith(f"{url}/net/explorer/#/")


def test_proxy_that_changes_the_host_fails_the_origin_check(page: Page, cluster: NodeCluster, forward: Forward) -> None:
    url = forward(cluster.options.rpc_port, requests=lambda data: data.replace(b"Host: 127.0.0.1", b"Host: localhost"))
    page.open(f"{url}/explorer/")
    page.wait_text("The node rejected this page", "--allow-origin")
    leave_refused_page(page)


def test_metrics_port_without_json_rpc_names_the_remedy(page: Page, cluster: NodeCluster, forward: Forward) -> None:
    page.open(forward(cluster.options.metrics_port))
    page.wait_text("no response from JSON-RPC", "/explorer/", f"port {cluster.options.rpc_port}")
    assert page.evaluate("fetch('/shard/0', { method: 'POST', body: '{}' }).then((response) => response.status)") == 405
    assert page.sockets == []
    leave_refused_page(page)


def test_metrics_port_does_not_show_another_network(page: Page, home: str, tmp_path: Path) -> None:
    with running_dev(tmp_path, subprocess.DEVNULL) as dev:
        page.open(f"{dev.description['url']}/explorer/")
        page.wait_text("Development", "Get coins")
        other = json.dumps({"result": dev.shards[0].call("shard_getNetwork")})
        page.open("about:blank")
    source = f"""const read = Response.prototype.json; Response.prototype.json = async function () {{ const body = await read.call(this);
      return body.map?.((one) => (one.result?.genesisRoot ? {{ ...one, ...{other} }} : one)) ?? body; }};"""
    script = page.send("Page.addScriptToEvaluateOnNewDocument", source=source)["identifier"]
    try:
        page.open(home)
        page.wait_text("serves a different network", "/explorer/")
    finally:
        page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)


def test_faucet_that_is_off_has_no_form_and_no_links(page: Page, home: str) -> None:
    for route in ("", "shard/0", "faucet"):
        page.open(f"{home}#/{route}")
        page.wait_text("Add shard 0 to wallet")
        assert not re.search("Faucet|Get coins|Request 100", page.evaluate("document.body.innerText"))
    assert "faucet is turned off" in page.text()


def test_undecoded_call_says_how_to_add_its_abi(page: Page, cluster: NodeCluster, home: str) -> None:
    contract = send(cluster, 1, data=creation_of(b"\0"), gas=500_000)["contractAddress"]
    for to, hints in ((contract, 2), (known_account(2).address, 0)):
        sent = send(cluster, 1, to=to_checksum_address(to), data="0x12345678", gas=100_000)["transactionHash"]
        page.open(f"{home}#/shard/0/tx/{sent}")
        page.wait_text(".0x12345678")
        assert page.text().count("--abi PATH") == hints


def test_nonce_gap_is_explained_until_it_closes(page: Page, cluster: NodeCluster, home: str) -> None:
    account = known_account(3)
    sent = cluster.client(0, 1).call("eth_sendRawTransaction", sign(account, CHAIN_IDS[1], 2, to=account.address))
    views = {"": "on shard 1", f"address/{account.address}": "1 pending", f"shard/1/tx/{sent}": "Its nonce is 2, but shard 1 expects 0"}
    for route, text in views.items():
        page.open(f"{home}#/{route}")
        page.wait_text(text, "behind a nonce gap", "Developer tools", "the box that also resets the nonce")
    send(cluster, 3, 1, to=account.address)
    page.wait_text("expects 1")
    send(cluster, 3, 1, to=account.address)
    page.wait_text("Success")
    assert "nonce gap" not in page.text()


def test_no_shard_has_the_colour_of_a_failure(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    hues = page.evaluate("import('/lib/parts.js').then(({ hueOf }) => [...Array(32).keys()].map(hueOf))")
    colour = page.evaluate("document.body.style.color = 'oklch(from var(--bad) l c h)', getComputedStyle(document.body).color")
    failure = float(colour.removesuffix(")").split()[2])
    assert len(set(hues)) == 32
    assert [hue for hue in hues if not 45 < (hue - failure) % 360 < 315] == []

"""The explorer on a JSON-RPC port: its files, and the checks and limits that apply to them."""

import json
from functools import partial
from urllib.parse import urljoin

import pytest
import trio

from node.explorer.mount import explorer_response
from node.explorer.site import Site
from node.rpc.limits import BYTES_PER_CALL
from node.rpc.rate_limits import Clients, Rates
from node.rpc.transport import app
from node.rpc.transport.exchange import Request
from p2p.limits import Rate
from tests.node.rpc.fake import GENESIS, Client, FakeConnection

ABIS = b"{}".ljust(10 * BYTES_PER_CALL)
HASH = "0x" + "aB" * 32
ADDRESS = HASH[:42]


@pytest.fixture
def site():
    return Site(GENESIS, {0: 8545, 1: 8546}, "1.2.3", [], abis=lambda: ABIS)


@pytest.fixture
def client(site):
    client = Client()
    client.app.explorer = partial(explorer_response, site)
    return client


async def test_page_may_call_only_its_own_origin(client, site):
    page = await client.http("GET", "/explorer/")
    assert (page.status, page.body) == (200, site.answer("/", "localhost", "").body)
    assert b"connect-src 'self';" in page.headers[b"content-security-policy"]
    on_metrics_port = json.loads(site.answer("/config.json", "localhost", "").body)
    assert "rpcPath" not in on_metrics_port
    assert (await client.http("GET", "/explorer/config.json")).json == on_metrics_port | {"rpcPath": "../"}


async def test_missing_slash_redirects_relatively(client):
    response = await client.http("GET", "/explorer")
    assert (response.status, response.headers[b"location"]) == (302, b"./explorer/")


@pytest.mark.parametrize("end", ["", "/"])
@pytest.mark.parametrize("link", ["", f"/tx/{HASH}", "/block/0", f"/block/{HASH}", f"/address/{ADDRESS}", f"/token/{ADDRESS}"])
async def test_standard_link_redirects_within_a_proxys_prefix(client, link, end):
    path = f"/explorer/shard/1{link}{end}"
    response = await client.http("GET", path)
    view = f"?shard=1&address={ADDRESS}" if link.endswith(ADDRESS) else f"#/shard/1{link}"
    assert response.status == 302
    assert urljoin(f"https://example.org/net{path}", response.headers[b"location"].decode()) == f"https://example.org/net/explorer/{view}"


@pytest.mark.parametrize(
    ("link", "view"), [(f"tx/{HASH[2:]}", f"#/shard/1/tx/{HASH[2:]}"), (f"address/{ADDRESS[2:]}", f"?shard=1&address={ADDRESS}")]
)
async def test_standard_link_may_lack_the_prefix_0x(client, link, view):
    response = await client.http("GET", f"/explorer/shard/1/{link}")
    assert response.headers[b"location"].decode() == f"../../../{view}"


@pytest.mark.parametrize(
    "link", ["", "x", "1/tx", f"1/tx/{ADDRESS}", f"1/address/{HASH}", "1/block/1\n", "1/block/\u0661", "1//example.org"]
)
async def test_malformed_link_names_the_valid_forms(client, link):
    response = await client.http("GET", f"/explorer/shard/{link}")
    assert response.status == 404
    assert b"/tx/HASH" in response.body


async def test_unchanged_file_has_no_body(client):
    etag = (await client.http("GET", "/explorer/app.js")).headers[b"etag"]
    response = await client.http("GET", "/explorer/app.js", headers={b"if-none-match": etag})
    assert (response.status, response.body) == (304, b"")
    assert b"content-length" not in response.headers


async def test_other_pages_and_host_names_cannot_read_the_abis(client):
    response = await client.http("GET", "/explorer/abis.json", headers={b"origin": b"https://other.example"})
    assert response.body == ABIS
    assert b"access-control-allow-origin" not in response.headers
    assert (await client.http("GET", "/explorer/abis.json", headers={b"host": b"other.example"})).status == 403


@pytest.mark.parametrize("request_line", ["GET /", "HEAD /", "GET /shard/1", "GET /config.json", "GET /explorers", "POST /explorer/"])
async def test_other_responses_are_those_of_a_server_without_an_explorer(client, request_line):
    assert await client.http(*request_line.split()) == await Client().http(*request_line.split())


async def test_browser_is_told_the_path(client):
    response = await client.http("GET", "/", headers={b"accept": b"text/html,*/*"})
    assert response.status == 405
    assert b"/explorer/" in response.body


@pytest.mark.parametrize("name", ["metrics", "health", "../site.py"])
async def test_only_the_explorers_files_are_served(client, name):
    assert (await client.http("GET", f"/explorer/{name}")).status == 404


@pytest.mark.parametrize("limit", ["ANSWERS_BYTES_MAX", "REQUESTS_IN_FLIGHT_MAX"])
async def test_busy_error_is_not_cached_as_the_file(client, monkeypatch, limit):
    monkeypatch.setattr(app, limit, 0)
    response = await client.http("GET", "/explorer/app.js")
    assert response.status == 503
    assert b"etag" not in response.headers


@pytest.mark.parametrize(("name", "served"), [("icon.svg", 7), ("abis.json", 1)])
async def test_files_count_against_the_clients_rate_by_size(client, name, served):
    quota = Clients(Rates(*[Rate(1e-6, 8)] * 4)).enter("192.0.2.1", trio.current_time())
    for expected in [200] * served + [429]:
        connection = FakeConnection("/shard/0", [b""])
        connection.quota = quota
        await client.app.serve(Request("GET", f"/explorer/{name}", {}), connection)
        assert connection.answered[0] == expected

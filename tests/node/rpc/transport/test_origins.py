"""A node that limits origins serves the named page, its explorer and clients that are no web pages."""

import pytest

from node.rpc.transport.app import RpcRouter
from node.rpc.transport.exchange import HttpError
from node.rpc.transport.origins import OriginGuard
from tests.node.rpc.fake import Client

CALL = {"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}
APP = "https://app.example"
EXPLORER = "http://node.example:9100"


def make_client(allowed):
    client = Client()
    origins = OriginGuard(allowed, 9100)
    client.app = RpcRouter(client.node, version="t", allowed_hosts=["node.example"], observe=client.observer, origins=origins)
    return client


def headers(origin):
    return {b"host": b"node.example:8545", b"origin": origin.encode()}


@pytest.mark.parametrize(("allowed", "origin"), [("", EXPLORER), (APP, EXPLORER), (APP, APP), ("*", APP), ("*", EXPLORER)])
async def test_allowed_page_passes_preflight_request_and_websocket(allowed, origin):
    client = make_client(allowed)
    for answer in (await client.http("OPTIONS", headers=headers(origin)), await client.post(CALL, headers=headers(origin))):
        assert answer.status in (200, 204)
        assert answer.headers[b"access-control-allow-origin"].decode() == ("*" if allowed == "*" else origin)
    client.app.websocket(headers(origin), "/", client.connection)


@pytest.mark.parametrize("allowed", ["", APP])
@pytest.mark.parametrize("origin", ["http://other.example:9100", "http://node.example:9101", "http://localhost:3000", "null"])
async def test_other_page_is_refused_even_after_a_cached_preflight(allowed, origin):
    client = make_client(allowed)
    assert (await client.http("OPTIONS", headers=headers(origin))).headers.get(b"access-control-allow-origin", b"").decode() == allowed
    assert (await client.post(CALL, headers=headers(origin))).status == 403
    with pytest.raises(HttpError):
        client.app.websocket(headers(origin), "/", client.connection)


@pytest.mark.parametrize("given", [{}, headers("chrome-extension://wallet")])
async def test_programs_and_wallet_extensions_are_served(given):
    assert (await make_client("").post(CALL, headers=given)).status == 200

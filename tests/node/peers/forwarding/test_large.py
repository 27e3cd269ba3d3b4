"""A result that does not fit into one response between peers arrives in pages."""

import base64
import json
import zlib
from random import Random

import pytest

from node.peers.forwarding import forwarder, large
from node.rpc.forwarding import large_results
from node.rpc.transport import app
from p2p.messages import decode_request
from tests.node.peers.test_forwarding import ADDRESS, Guest, call, host, saying
from tests.node.rpc.fake import FakeNode

WORD = Random(1).randbytes(5000)
STORAGE = ("eth_getStorageAt", ADDRESS, "0x0", "latest")


@pytest.fixture
def peer(monkeypatch):
    """A peer whose storage word needs six pages."""
    monkeypatch.setattr(app, "RPC_RESPONSE_BYTES_MAX", 4000)
    monkeypatch.setattr(large_results, "PAGE_BYTES", 1000)
    node = FakeNode()
    node.shards[1].word = WORD
    return host(node)


def with_pages(peer, paging):
    async def respond(payload):
        return await (paging if b"Page" in decode_request(payload).body else peer)(payload)

    return respond


async def test_each_large_result_of_a_batch_arrives_whole(peer):
    responses = await Guest(a=peer).ask(*(call(i, *STORAGE) for i in range(3)))
    assert [response.get("result") for response in responses] == ["0x" + WORD.hex()] * 3


async def test_evicted_page_gives_an_error_that_says_to_retry(peer, monkeypatch):
    monkeypatch.setattr(large_results, "HELD_PAGES_MAX", 2)
    monkeypatch.setattr(forwarder, "BUSY_WAIT_SECONDS_MAX", 0)
    assert (await Guest(a=peer).ask(call(1, *STORAGE)))[0]["error"]["code"] == -32005


def page(content: bytes, following=None):
    return {"data": base64.b64encode(content).decode(), "next": following}


BOMB = zlib.compress(json.dumps([{"jsonrpc": "2.0", "id": 0, "result": "0" * 100_000}]).encode())


@pytest.mark.parametrize("result", [7, page(b"?"), page(zlib.compress(b"[]")), page(BOMB), page(b"", "again")], ids=range(5))
async def test_peer_with_bad_or_endless_pages_is_penalized(peer, result, monkeypatch):
    monkeypatch.setattr(large, "PAGE_BYTES", 1000)
    monkeypatch.setattr(large, "_BODY_BYTES_MAX", 20_000)
    guest = Guest(a=with_pages(peer, saying(result=result)), b=peer)
    assert (await guest.ask(call(1, *STORAGE)))[0]["result"] == "0x" + WORD.hex()
    assert [name for name, _ in guest.blamed] == ["a"]

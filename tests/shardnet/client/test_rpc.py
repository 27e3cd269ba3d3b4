"""How the client handles a node's responses, and responses from other kinds of server."""

import json

import pytest

from shardnet.client.rpc import CallRefused, Client, Unreachable


@pytest.fixture
def client() -> Client:
    return Client("http://127.0.0.1:1")


def answering(client: Client, monkeypatch: pytest.MonkeyPatch, body: bytes) -> Client:
    monkeypatch.setattr(client, "_exchange", lambda path, sent: body)
    return client


@pytest.mark.parametrize(
    ("path", "advice"),
    [
        ("/key/explorer/", "remove /explorer"),
        ("/explorer/shard/1", "remove /explorer"),
        ("/shard/1/api", "remove /api"),
        ("/explorer/rpc", "another of the node's ports"),
    ],
)
def test_url_of_the_explorer_or_of_verification_is_pointed_out(path: str, advice: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(Unreachable, match=advice):
        answering(Client(f"http://127.0.0.1:1{path}"), monkeypatch, b"Not Found").call("one")


def test_batch_results_are_returned_in_call_order(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    body = json.dumps([{"id": 1, "result": "b"}, {"id": 0, "result": None}]).encode()
    assert answering(client, monkeypatch, body).batch([("one", ()), ("two", ())]) == [None, "b"]


@pytest.mark.parametrize(
    ("code", "told"), [(-32005, r"\(-32005\): the node is busy, try again in a moment$"), (-32000, r"why not \(-32000\)$")]
)
def test_rpc_error_gets_advice_based_on_its_code(code: int, told: str, client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    body = json.dumps([{"id": 0, "error": {"code": code, "message": "why not"}}]).encode()
    with pytest.raises(CallRefused, match=told) as refused:
        answering(client, monkeypatch, body).call("one")
    assert (refused.value.method, refused.value.code) == ("one", code)


def test_client_raises_an_error_if_the_node_rejects_a_whole_batch(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    body = json.dumps({"jsonrpc": "2.0", "id": None, "error": {"code": -32005, "message": "busy"}}).encode()
    with pytest.raises(CallRefused, match="one was refused: busy") as refused:
        answering(client, monkeypatch, body).batch([("one", ()), ("two", ())])
    assert refused.value.code == -32005


@pytest.mark.parametrize(
    "body",
    [
        b"Not Found",
        b"[]",
        b"7",
        b"[7]",
        b"null",
        b'{"error": 7}',
        b'[{"id": 0}]',
        b'[{"id": 1, "result": 7}]',
        b'[{"id": 0, "error": 7}]',
        b'[{"id": 0, "error": {}}]',
        b'[{"id": 0, "error": {"code": null, "message": ""}}]',
        b"\xff",
    ],
)
def test_response_that_is_not_json_rpc_suggests_another_port(body: bytes, client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(Unreachable, match="another of the node's ports; the status command shows the addresses"):
        answering(client, monkeypatch, body).call("one")

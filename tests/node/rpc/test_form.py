"""The request format rules of docs/reference/json-rpc.md, each row by name."""

import json
from dataclasses import replace

import pytest
import trio
import trio.testing

from node.rpc import limits
from node.rpc.transport.exchange import Request
from tests.node.rpc.fake import Client
from tests.node.rpc.fake_connection import FakeConnection

POST = Request("POST", "/", {b"content-type": b"application/json"})


def envelope(**fields) -> dict:
    return {"jsonrpc": "2.0", "id": 1, "method": "eth_chainId", **fields}


@pytest.mark.parametrize(
    "identity", ['"a\\u00e9b"', '""', "0", "-7", "123456789012345678901234567890123456789", "1.50", "null", '"' + "x" * 5000 + '"']
)
async def test_request_id_is_echoed_verbatim(identity):
    answer = await Client().post(b'{"jsonrpc":"2.0","method":"eth_chainId","id": ' + identity.encode() + b" }")
    assert b'"id":' + identity.encode() + b"," in answer.body
    assert answer.json["result"] == "0xb39d4"


@pytest.mark.parametrize("params", [{}, {"params": []}, {"params": None}])
async def test_absent_empty_and_null_params_are_equivalent(params):
    assert (await Client().post(envelope(**params))).json["result"] == "0xb39d4"


PARSE = [
    b"", b" ", b"{", b"[", b"]", b"{]", b"\xff\xfe", b'{"a":1}x', b"[1,]", b"nul", b'{"method":"\xff"}', b"{'a':1}",
    b'{"params":' + b"[" * 100_000, b"[" * 100_000, b'{"id":"\\ud800"}', b"5 6", b'{"params":[1e999]}',
]  # fmt: skip


@pytest.mark.parametrize("body", PARSE, ids=range(len(PARSE)))
async def test_parse_error_has_id_null(body):
    answer = await Client().post(body)
    assert answer.status == 200
    assert answer.json["error"]["code"] == -32700
    assert answer.json["error"]["message"].startswith("parse error: ")
    assert answer.json["id"] is None


@pytest.mark.parametrize(
    ("body", "identity"),
    [
        (b"5", None),
        (b'"x"', None),
        (b"null", None),
        (b"true", None),
        (b"[]", None),
        (b"{}", None),
        (b'{"id":3}', 3),
        (b'{"jsonrpc":"1.0","id":3,"method":"eth_chainId"}', 3),
        (b'{"id":3,"method":"eth_chainId"}', 3),
        (b'{"jsonrpc":"2.0","id":3,"method":7}', 3),
        (b'{"jsonrpc":"2.0","id":[3],"method":"eth_chainId"}', None),
        (b'{"jsonrpc":"2.0","id":{},"method":"eth_chainId"}', None),
        (b'{"jsonrpc":"2.0","id":true,"method":"eth_chainId"}', None),
    ],
)
async def test_invalid_request_object_returns_code_32600(body, identity):
    answer = (await Client().post(body)).json
    assert answer["error"]["code"] == -32600
    assert answer["id"] == identity


async def test_unknown_method_gets_geths_error_message():
    client = Client()
    assert await client.error("eth_nonsense") == (-32601, "the method eth_nonsense does not exist/is not available")
    assert client.observer.requests == [("unknown", "-32601")]


async def test_last_duplicate_json_key_wins():
    assert (await Client().post(b'{"jsonrpc":"2.0","id":1,"id":2,"method":"x","method":"eth_chainId"}')).json["id"] == 2


@pytest.mark.parametrize("body", [{"jsonrpc": "2.0", "method": "eth_sendRawTransaction", "params": ["0x"]}, [envelope(id=None)]])
async def test_request_with_null_id_gets_a_response_but_request_without_id_does_not(body):
    answer = await Client().post(body)
    assert answer.status == 200
    if isinstance(body, list):
        assert answer.json == [{"jsonrpc": "2.0", "id": None, "result": "0xb39d4"}]
    else:
        assert answer.body == b""


async def test_notifications_are_executed_without_a_response():
    client = Client()
    note = {"jsonrpc": "2.0", "method": "eth_chainId"}
    assert (await client.post(note)).body == b""
    assert (await client.post([note, note])).body == b""
    assert client.observer.requests == [("eth_chainId", "ok")] * 3


async def test_batch_keeps_its_order_and_reports_errors_in_place():
    body = [
        envelope(id=9),
        5,
        {"jsonrpc": "2.0", "method": "eth_chainId"},
        envelope(id="b", method="nope"),
        envelope(id=7, method="net_version"),
    ]
    answers = (await Client().post(body)).json
    assert [a["id"] for a in answers] == [9, None, "b", 7]
    assert [a.get("error", {}).get("code") for a in answers] == [None, -32600, -32601, None]
    assert answers[3]["result"] == "735700"


async def test_batch_over_the_call_limit_is_rejected():
    client = Client()
    most = [envelope(id=i) for i in range(limits.BATCH_CALLS_MAX)]
    assert [a["id"] for a in (await client.post(most)).json] == list(range(limits.BATCH_CALLS_MAX))
    refused = (await client.post([*most, envelope()])).json
    assert refused["error"] == {"code": -32600, "message": "batch too large: 1001 calls, at most 1000"}
    assert refused["id"] is None
    assert client.observer.limits == ["batch_calls_max"]


@pytest.mark.parametrize(
    ("chunks", "least"),
    [([json.dumps([envelope(id=i) for i in range(1000)]).encode()], 1000 // limits.BATCH_CALLS_PER_TURN), ([b" "] * 1000, 998)],
    ids=["batch", "body in many parts"],
)
async def test_large_request_yields_to_the_event_loop(chunks, least):
    client, turns = Client(), []

    async def count():
        while True:
            turns.append(1)
            await trio.lowlevel.checkpoint()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(count)
        await client.http(chunks=chunks)
        nursery.cancel_scope.cancel()
    assert len(turns) >= least


async def test_response_over_the_size_limit_is_replaced_by_an_error(monkeypatch):
    monkeypatch.setattr("node.rpc.dispatch.RESPONSE_BYTES_MAX", 5000)
    client = Client()
    full = envelope(method="eth_getBlockByNumber", params=["0x5", True])
    assert (await client.post(full)).json["result"]["number"] == "0x5", "a call by itself may be answered at more length"
    monkeypatch.setattr("node.rpc.dispatch.SINGLE_RESPONSE_BYTES_MAX", 5001)
    client = Client()
    assert (await client.post(full)).json["error"] == {"code": -32003, "message": "response too large: over 5001 bytes"}
    answers = (await client.post([envelope(id=1), full | {"id": 2}, envelope(id=3), {"jsonrpc": "2.0", "method": "eth_chainId"}])).json
    assert [(a["id"], a.get("error", {}).get("code")) for a in answers] == [(1, None), (2, -32003), (3, -32003)]
    assert client.observer.limits == ["response_bytes_max"] * 3


@pytest.mark.parametrize("content_type", [None, b"text/plain", b"application/x-www-form-urlencoded", b"application/jsonx"])
async def test_wrong_content_type_gets_415(content_type):
    assert (await Client().post(envelope(), headers={b"content-type": content_type})).status == 415


@pytest.mark.parametrize("content_type", [b"application/json; charset=utf-8", b"Application/JSON", b"application/json-rpc"])
async def test_json_content_types_are_accepted(content_type):
    assert (await Client().post(envelope(), headers={b"content-type": content_type})).status == 200


async def test_compressed_body_gets_415():
    assert (await Client().post(envelope(), headers={b"content-encoding": b"gzip"})).status == 415


@pytest.mark.parametrize("declared", [True, False])
async def test_oversized_body_gets_413_and_keeps_the_connection(declared):
    client = Client()
    size = limits.BODY_BYTES_MAX + 1
    chunks = [bytes(65536)] * (size // 65536) + [b"x" * (size % 65536)]
    answer = await client.http(chunks=chunks, headers={b"content-length": str(size).encode()} if declared else {})
    assert answer.status == 413
    assert not client.connection.is_last
    assert client.observer.limits == ["body_bytes_max"]


@pytest.mark.parametrize("declared", [limits.BODY_DRAINED_BYTES_MAX + 1, 10**20 - 1])
async def test_hugely_oversized_body_gets_413_and_closes_the_connection(declared):
    client = Client()
    answer = await client.http(headers={b"content-length": str(declared).encode()})
    assert answer.status == 413
    assert client.connection.is_last


async def test_endless_body_is_read_only_up_to_the_drain_limit(monkeypatch):
    for name, value in (("BODY_BYTES_MAX", 100), ("BODY_DRAINED_BYTES_MAX", 1000)):
        monkeypatch.setattr(f"node.rpc.transport.app.{name}", value)
    client, events = Client(), []

    class Endless(FakeConnection):
        async def receive_body(self):
            events.append(100)
            return bytes(100)

        async def send_response(self, status, headers, body, *, is_last):
            events.append((status, is_last))

    await client.app.serve(POST, Endless("/shard/0"))
    assert events == [100] * 13 + [(413, True)] + [100] * 11
    assert client.observer.limits == ["body_bytes_max", "body_drained_bytes_max"]


async def test_server_stops_draining_a_stalled_oversized_body_after_a_timeout(monkeypatch, autojump_clock):
    client, began = Client(), trio.current_time()
    connection = FakeConnection("/shard/0")
    connection.receive_body = trio.sleep_forever
    await client.app.serve(replace(POST, headers=POST.headers | {b"content-length": b"99999999999999999999"}), connection)
    assert trio.current_time() - began == limits.DISCARD_TIMEOUT_SECONDS
    assert connection.is_last
    assert client.observer.limits[-1] == "unread_seconds_max"


async def test_body_at_the_size_limit_is_accepted():
    body = json.dumps(envelope()).encode()
    assert (await Client().post(body + b" " * (limits.BODY_BYTES_MAX - len(body)))).json["result"] == "0xb39d4"


@pytest.mark.parametrize(
    "host",
    [b"localhost", b"LOCALHOST:8545", b"127.0.0.1", b"10.1.2.3:1", b"[::1]:8545", b"[::1]", b"node.example:8545", b"Node.Example.", None],
)
async def test_allowed_host_header_is_accepted(host):
    assert (await Client().post(envelope(), headers={b"host": host})).status == 200


@pytest.mark.parametrize(
    "host",
    [
        b"evil.example",
        b"localhost.evil.example",
        b"127.0.0.1.evil.example:8545",
        b"node.example:x",
        b"",
        b"[::1]evil",
        b"[evil]:1",
        b"\xff",
    ],
)
async def test_unknown_host_header_gets_403(host):
    for method in ("POST", "GET", "OPTIONS"):
        answer = await Client().http(method, body=b"{}", headers={b"host": host})
        assert answer.status == 403
        assert answer.body.startswith(b"invalid host")


async def test_cors_allows_a_page_on_localhost():
    client = Client()
    page = {b"origin": b"http://localhost:5173"}
    answer = await client.http("OPTIONS", "/shard/1", headers=page)
    assert answer.status == 204
    assert b"content-length" not in answer.headers
    assert answer.headers[b"access-control-allow-origin"] == page[b"origin"]
    assert b"POST" in answer.headers[b"access-control-allow-methods"]
    assert answer.headers[b"access-control-allow-headers"] == b"*"
    reads = [await client.http("GET", path, headers=page) for path in ("/nowhere", "/health")]
    for served in (await client.post(envelope(), headers=page), *reads):
        assert served.headers[b"access-control-allow-origin"] == page[b"origin"]


@pytest.mark.parametrize(
    ("default", "path", "chain_id"),
    [("/shard/0", "/", 735_700), ("/shard/1", "/", 735_701), ("/shard/0", "/shard/1", 735_701), ("/shard/1", "/shard/0/", 735_700)],
)
async def test_url_path_selects_the_shard_and_the_root_path_uses_the_default(default, path, chain_id):
    client = Client(default)
    assert await client.result("eth_chainId", path=path) == hex(chain_id)
    assert await client.result("net_version", path=path) == str(chain_id)


async def test_beacon_endpoint_serves_beacon_methods_but_not_eth_methods():
    client = Client()
    assert (await client.result("beacon_getHead", path="/beacon"))["number"] == "0xc"
    assert await client.result("net_version", path="/beacon") == "735702"
    assert (await client.error("eth_blockNumber", path="/beacon"))[0] == -32601


@pytest.mark.parametrize(
    "path", ["/shard/2", "/shard/01", "/shard/99999999999", "/shard/", "/shard/-1", "/shards", "//", "/beacon/x", "/Health"]
)
async def test_unknown_path_gets_404_with_a_message(path):
    for method in ("POST", "GET"):
        answer = await Client().http(method, path, body=b"{}")
        assert answer.status == 404
        assert answer.body.startswith(b"no such ")


@pytest.mark.parametrize("method", ["GET", "HEAD", "PUT", "DELETE"])
async def test_unsupported_http_method_gets_405(method):
    answer = await Client().http(method)
    assert answer.status == 405
    assert answer.headers[b"allow"] == b"POST, OPTIONS"


async def test_health_and_ready_endpoints_reflect_the_node_state():
    client = Client()
    assert (await client.http("GET", "/ready")).json == {"ready": True}
    assert (await client.http("GET", "/health")).json == {"status": "ok", "problems": [], "peers": 3}
    client.node.ready, client.node.problems = False, ["no peers"]
    for path in ("/ready", "/health"):
        assert (await client.http("GET", path)).status == 503
        assert (await client.http("POST", path)).status == 405
    assert (await client.http("GET", "/health")).json["problems"] == ["no peers"]


async def test_unhosted_shard_rejects_calls_but_appears_in_the_network_info():
    client = Client()
    client.node.shards[1] = None
    assert await client.error("eth_blockNumber", path="/shard/1") == (
        -32000,
        "shard 1 is not hosted by this node: use a node that hosts it",
    )
    network = await client.result("shard_getNetwork", path="/shard/1")
    assert [s["hosted"] for s in network["shards"]] == [True, False]
    assert network["shards"][1]["finalized"] == {"number": "0x14", "hash": "0x" + "0d" * 32}


async def test_requests_over_the_in_flight_limit_get_a_busy_error():
    client = Client()
    client.shard.gate = trio.Event()
    codes = []

    async def ask():
        answer = await client.post(envelope(method="eth_getBalance", params=["0x" + "00" * 20]))
        codes.append(answer.json.get("error", {}).get("code"))

    async with trio.open_nursery() as nursery:
        for _ in range(limits.REQUESTS_IN_FLIGHT_MAX + 3):
            nursery.start_soon(ask)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == [-32005] * 3
        client.shard.gate.set()
    assert codes[3:] == [None] * limits.REQUESTS_IN_FLIGHT_MAX
    assert client.observer.limits == ["requests_in_flight_max"] * 3


async def test_request_over_the_total_body_buffer_limit_gets_a_busy_error(monkeypatch):
    monkeypatch.setattr("node.rpc.transport.app.BODIES_BYTES_MAX", 1000)
    client = Client()
    refused = await client.http(chunks=[b" " * 600, b" " * 600])
    assert refused.json["error"]["code"] == -32005
    assert (await client.post(envelope())).json["result"] == "0xb39d4"
    assert client.observer.limits == ["bodies_bytes_max"]


@pytest.mark.parametrize(
    "body",
    [
        b'{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":' + b"[" * 2000 + b"]" * 2000 + b"}",
        b"[" * 2_000_000,
        b'{"x":' * 500_000,
        b'["' + b'\\"' * 1_000_000 + b"[" * 1000,
        b'[{"a":' * 300_000 + b"0" + b"}]" * 300_000,
    ],
    ids=["closed", "open arrays", "open objects", "open string", "mixed"],
)
async def test_deeply_nested_json_is_a_parse_error(body):
    assert (await Client().post(body)).json["error"]["code"] == -32700


async def test_id_with_invalid_utf8_is_a_parse_error():
    body = b'{"jsonrpc":"2.0","id":"\xff","method":"eth_chainId"}'
    for sent in (body, b"[" + body + b"]"):
        answer = (await Client().http(chunks=[sent])).json
        (answer,) = answer if isinstance(answer, list) else [answer]
        assert (answer["id"], answer["error"]["code"]) == (None, -32700)


async def test_many_shallow_or_quoted_brackets_do_not_count_as_nesting():
    topics = [["0x" + "00" * 32]] * 4
    calls = [envelope(id=i, method="eth_getLogs", params=[{"topics": topics}]) for i in range(300)]
    assert all("result" in answer for answer in (await Client().post(calls)).json)
    quoted = envelope(method="eth_getLogs", params=['[{\\"' * 2000])
    assert (await Client().post(quoted)).json["error"]["code"] == -32602

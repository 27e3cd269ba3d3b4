"""Requests for verified ABIs are bounded, and a record decodes only its own code."""

import json
import socket
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from primitives.hashing import keccak256
from shard.contracts import OUTBOX
from shardnet.client.abis import Abis, Contract, verified
from shardnet.client.abis.functions import find_with_records
from shardnet.client.abis.token_base import TOKEN_BASE
from shardnet.client.abis.tokens import token_contract
from shardnet.client.abis.verified import VerifiedAbis
from shardnet.client.rpc import Client
from tests.shardnet.client.test_decoding import COLLIDING

CODE = b"\x60\x01"
BURN = bytes.fromhex("42966c68") + bytes(32)


def entry(name="f", kind="uint256", label="a", **more):
    return {"type": "function", "name": name, "inputs": [{"name": label, "type": kind, **more}], "outputs": []}


def response(abi=COLLIDING[:1], **about):
    contract = {"name": "Vault", "match": "exact", "codeHash": "0x" + keccak256(CODE).hex()} | about
    return 200, json.dumps({"status": "1", "result": json.dumps(abi), "contract": contract})


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        status, body = self.server.response
        with suppress(ConnectionError):
            self.wfile.write(f"HTTP/1.0 {status} X\r\nLocation: /elsewhere\r\n\r\n{body}".encode())


@pytest.fixture
def node():
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests = []
        server.warnings = []
        server.response = response()
        server.records = VerifiedAbis(Client(f"http://a:b@127.0.0.1:{server.server_port}/net/shard/1?key=k"), server.warnings.append)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def test_code_is_requested_once_with_the_credentials_of_the_url(node):
    assert node.records.record(CODE).label == node.records.record(CODE).label == "verified:Vault"
    assert node.requests == [(f"/net/shard/0/api?key=k&module=contract&action=getabi&codehash=0x{keccak256(CODE).hex()}", "Basic YTpi")]


def test_each_address_is_requested_once_and_copies_beyond_the_limit_are_marked(node, monkeypatch):
    monkeypatch.setattr(verified, "REQUESTS_MAX", 2)
    assert node.records.record_at(1, b"a", CODE).label == node.records.record_at(1, b"a", CODE).label == "verified:Vault"
    assert node.requests[1][0].startswith("/net/shard/1/api?")
    assert node.requests[1][0].endswith("&address=0x61")
    node.response = 200, '{"status": "0", "result": "Contract source code not verified"}'
    assert node.records.record_at(0, b"a", CODE) is None
    assert node.records.record_at(0, b"b", CODE).label == "similar:verified:Vault"
    assert node.records.record_at(0, b"a", b"other") is node.records.record_at(0, b"b", b"other") is None
    assert (len(node.requests), node.warnings) == (4, [])


JUNK = [
    *((status, "") for status in (302, 404, 405, 500)),
    *((200, body) for body in ("<html>", "[]", "[" * 100_000, '{"jsonrpc": "2.0"}', response()[1] + " " * verified.RESPONSE_BYTES_MAX)),
    response(name="A\x1b[2J"),
    response(match=""),
    response(codeHash="0x00"),
    response(7),
]


@pytest.mark.parametrize("junk", JUNK, ids=range(len(JUNK)))
def test_node_without_the_api_gets_one_request_and_causes_no_warning(node, junk):
    node.response = junk
    assert [node.records.record(code) for code in (CODE, b"1")] == [None, None]
    assert (len(node.requests), node.warnings) == (1, [])


def test_silent_node_times_out(monkeypatch):
    monkeypatch.setattr(verified, "REQUEST_TIMEOUT_SECONDS", 0.01)  # expires: the server never responds
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert VerifiedAbis(Client(f"http://127.0.0.1:{server.getsockname()[1]}"), pytest.fail).record(CODE) is None


@pytest.mark.parametrize(("limit", "value", "count"), [("REQUESTS_MAX", 3, 3), ("TOTAL_BYTES_MAX", 1, 1), ("TOTAL_SECONDS_MAX", 1e-9, 1)])
def test_requests_end_at_a_limit_with_one_warning(node, monkeypatch, limit, value, count):
    monkeypatch.setattr(verified, limit, value)
    record = node.records.record(CODE)
    node.response = 200, '{"status": "0", "result": "Contract source code not verified"}'
    assert not any(node.records.record(bytes([number])) for number in range(9))
    assert (len(node.requests), len(node.warnings)) == (count, 1)
    assert node.records.record(CODE) is record is not None


def test_rate_limit_is_reported(node):
    node.response = 429, ""
    assert node.records.record(CODE) is None
    assert "limits the rate" in node.warnings[0]


def test_unprintable_malformed_and_expensive_entries_are_dropped(node):
    bad = [entry("a\x1b[2J"), entry("Outbox.send"), entry(label="\u202e"), entry(kind="uint8\n"), entry(kind="Lib.Kind"), 7, {}]
    bad += [entry(kind="uint8[99999][99999]"), entry(kind="uint8[0][]"), entry(kind="tuple[]", components=[])]
    bad += [entry(kind="tuple", components=[{"type": "uint256"}] * 1000)]
    node.response = response([*bad, *[entry("good", "tuple[2][]", components=[{"type": "bytes32"}])] * 9])
    assert [each["name"] for each in node.records.record(CODE).abi] == ["good"] * verified.SELECTOR_ENTRIES_MAX


def test_known_contracts_are_not_requested(node):
    twins = [Contract(name, (), deployed=CODE.hex()) for name in "AB"]
    for contracts, address, code in (([], OUTBOX, CODE), (twins, b"", CODE), ([], b"", token_contract("token").runtime_code)):
        assert Abis(contracts, verified=node.records).record(0, address, code) is None
    assert node.requests == []


def test_record_decodes_no_other_code(node):
    abis = Abis(verified=node.records)
    assert abis.call(BURN, [abis.record(0, b"", CODE)]).text == "verified:burn(0)"
    assert abis.call(BURN, [None]) is abis.identify(b"", CODE) is None


def test_only_an_exact_match_comes_before_the_abis_of_other_code():
    mine = Contract("Mine", (COLLIDING[0],))
    exact, partial = (Contract("Mine", (COLLIDING[1],), match=match) for match in ("exact", "partial"))
    names = [Abis([mine]).call(BURN, owners).label for owners in ([exact, mine], [partial], [exact])]
    assert names == ["burn", "burn", "verified:collate_propagate_storage"]


def test_record_does_not_take_over_a_system_error():
    record = Contract("A", (entry("FeeShort") | {"type": "error"},), match="exact")
    assert Abis().reason(keccak256(b"FeeShort(uint256)")[:4] + bytes(32), [record]) == "FeeShort(0)"


@pytest.mark.parametrize("match", ["", "exact"])
def test_partial_record_of_a_proxy_hides_no_function_of_its_implementation(match):
    proxy = Contract("Proxy", (entry(kind="uint8"),), match="partial")
    own = Contract("Vault", (entry(),), match=match)
    owners, records = ([None], [proxy, own]) if match else ([None, own], [proxy])
    assert find_with_records("f", 1, owners, Abis(), lambda: records, needs_outputs=False).contract is own


def test_token_base_decodes_only_what_no_other_abi_does():
    call = TOKEN_BASE.artefact().encode_call("reclaim", 1, OUTBOX)
    inputs = [{"name": "round", "type": "uint32"}, {"name": "winner", "type": "address"}]
    own = {"type": "function", "name": "reclaim", "inputs": inputs, "outputs": [{"name": "prize", "type": "uint256"}]}
    assert Abis().call(call).arguments[0].name == "shard"
    assert Abis().call(call, [Contract("Lottery", (own,), match="partial")]).arguments[0].name == "round"
    assert not Abis([Contract("Lottery", (own,))]).result(call, bytes(32)).is_ambiguous

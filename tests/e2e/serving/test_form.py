"""Input that is not JSON-RPC gets the right error, and the connection stays open."""

import http.client
import json

import pytest

from tests.e2e.harness import NodeCluster
from tests.waiting import HANG_TIMEOUT_SECONDS

CALL = b'{"jsonrpc":"2.0","id":7,"method":"eth_chainId","params":[]}'
GARBAGE = [
    (b"{", -32700),
    (b"\xff\xfe\x00", -32700),
    (b"[]", -32600),
    (b"42", -32600),
    (b'{"jsonrpc":"2.0","id":1}', -32600),
    (b'{"jsonrpc":"2.0","id":1,"method":17}', -32600),
    (b'{"jsonrpc":"2.0","id":1,"method":"eth_nothing"}', -32601),
    (b'{"jsonrpc":"2.0","id":1,"method":"eth_getBalance","params":["0x12","latest"]}', -32602),
    (b'{"jsonrpc":"2.0","id":1,"method":"eth_getBalance","params":{"a":1}}', -32602),
    (b'{"jsonrpc":"2.0","id":1,"method":"eth_sendRawTransaction","params":["0x00"]}', None),
    (b"[" * 100_000, -32700),
]


def ask(connection: http.client.HTTPConnection, body: bytes, kind: str = "application/json") -> tuple[int, bytes]:
    connection.request("POST", "/", body, {"Content-Type": kind})
    response = connection.getresponse()
    return response.status, response.read()


@pytest.mark.parametrize(("body", "code"), GARBAGE, ids=range(len(GARBAGE)))
def test_invalid_json_rpc_gets_its_error_and_the_connection_stays_open(cluster: NodeCluster, body: bytes, code: int | None) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", cluster.options.rpc_port_of(0), timeout=HANG_TIMEOUT_SECONDS)
    try:
        connection.connect()
        socket = connection.sock
        status, answer = ask(connection, body)
        assert status == 200
        error = json.loads(answer)["error"]
        assert code is None or error["code"] == code, error
        assert error["message"]
        status, answer = ask(connection, CALL)
        assert connection.sock is socket, "the connection was closed"
        assert (status, json.loads(answer)) == (200, {"jsonrpc": "2.0", "id": 7, "result": hex(735_700)})
    finally:
        connection.close()


def test_wrong_content_type_and_host_get_415_and_403(cluster: NodeCluster) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", cluster.options.rpc_port_of(0), timeout=HANG_TIMEOUT_SECONDS)
    try:
        assert ask(connection, CALL, "text/plain")[0] == 415
        connection.request("POST", "/", CALL, {"Content-Type": "application/json", "Host": "rebound.example"})
        response = connection.getresponse()
        response.read()
        assert response.status == 403
        assert ask(connection, CALL)[0] == 200
    finally:
        connection.close()


def test_non_http_bytes_close_only_their_own_connection(cluster: NodeCluster) -> None:
    import socket

    with socket.create_connection(("127.0.0.1", cluster.options.rpc_port_of(0)), timeout=HANG_TIMEOUT_SECONDS) as stream:
        stream.sendall(b"\x16\x03\x01\x00\xff garbage\r\n\r\n")
        while stream.recv(4096):
            pass
    client = cluster.client()
    assert client.call("eth_chainId") == hex(735_700)
    client.close()

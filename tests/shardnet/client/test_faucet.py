"""The client waits for a grant until its own deadline, and repeats only a request that the node will resume."""

import json
import time

import pytest

from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.client.sender import request_grant

NOT_MINED = {"error": {"code": 4, "message": "in no block"}}
PAID = {"result": {"transactionHash": "0xaa", "nonce": "0x7"}}


def request(monkeypatch, seconds, *outcomes):
    left = list(outcomes)

    def post(client, path, body):
        assert client._connection.timeout > seconds / 2
        if isinstance(outcome := left.pop(0), Exception):
            raise outcome
        return json.dumps([{"id": 0} | outcome]).encode()

    monkeypatch.setattr(Client, "_post", post)
    return request_grant(Client("http://127.0.0.1:1"), "0x" + "11" * 20, 0, time.monotonic() + seconds)


def test_wait_outlasts_the_nodes_limit(monkeypatch):
    assert request(monkeypatch, 3600, NOT_MINED, NOT_MINED, PAID) == ("0xaa", 7)


@pytest.mark.parametrize("outcome", [NOT_MINED, TimeoutError()])
def test_wait_ends_at_the_deadline(monkeypatch, outcome):
    assert request(monkeypatch, 0, outcome, PAID) is None


@pytest.mark.parametrize(
    ("outcome", "raised"), [(ConnectionResetError(), Unreachable), ({"error": {"code": -32000, "message": "empty"}}, CallRefused)]
)
def test_other_failures_are_not_repeated(monkeypatch, outcome, raised):
    with pytest.raises(raised):
        request(monkeypatch, 3600, outcome, PAID)

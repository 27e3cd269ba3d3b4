"""The client waits for a grant until its own deadline, and repeats only a request that the node will resume."""

import json
import time

import pytest

from shardnet.client import tracker
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.client.sender import request_grant
from tests.shardnet.client.test_tracker import client, wanted
from tests.shardnet.network_results import dropped_result
from tests.waiting import HANG_TIMEOUT_SECONDS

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


@pytest.mark.parametrize("reason", ["nonce_used", "replaced"])
@pytest.mark.parametrize(("mined", "sent"), [("0xaa", ["0xaa"]), ("0xbb", ["0xaa", "0xbb"])])
def test_command_repeats_its_request_only_after_the_transfer_has_lost_its_nonce(monkeypatch, reason, mined, sent):
    hashes = iter(["0xaa", "0xbb"])
    nonces = ["0x7", "0x8"]

    def grant(*arguments):
        assert len(nonces) != 1, "the nonce is still unused"
        return next(hashes), 7

    monkeypatch.setattr(tracker, "request_grant", grant)
    receipt = {"blockNumber": "0x5", "blockHash": "0xcc", "status": "0x1", "gasUsed": "0x5208"}
    fake = client(
        shard_getDroppedTransaction=lambda hash: dropped_result(nonce="0x7", reason=reason, message="of a rival"),
        eth_getTransactionCount=lambda *arguments: nonces.pop(0),
        eth_getTransactionReceipt=lambda hash: receipt if hash == mined and not nonces else None,
    )
    steps = list(tracker.TransactionTracker(fake, wanted(key=None, wait="included"), HANG_TIMEOUT_SECONDS).steps())
    assert [step.details.get("hash", step.name) for step in steps] == [*sent, "included"]


@pytest.mark.parametrize("grant", [None, ("0xaa", 7)])
def test_timeout_says_that_the_coins_may_still_arrive(monkeypatch, grant):
    monkeypatch.setattr(tracker, "request_grant", lambda *arguments: grant)
    fake = client(eth_getTransactionReceipt=lambda hash: None)
    with pytest.raises(tracker.NotCompleted, match="after 0 s: the coins will probably still arrive, so check the balance"):
        list(tracker.TransactionTracker(fake, wanted(key=None), 0.0).steps())

"""A provider's invalid results and a website's requests do no harm, and held messages work on a fork."""

import json
import os
import select
import threading
import urllib.request
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest
from websockets.sync.client import connect

from shardnet.client.rpc import CallRefused
from shardnet.dev.fork.remote import CODE_BYTES_MAX
from tests.shardnet.dev.fork.support import RICH, STORE, calls_of, each, load, message, word
from tests.shardnet.dev.support import running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long
LOGS = ("eth_getLogs", {"fromBlock": "0x0"})
BLOCK = ("eth_getBlockByNumber", "0x1", False)


def only(live, method, **fields):
    """Return a fault that replaces the responses to one method."""

    def respond(request):
        responses = [
            {"id": call["id"], **fields} if call["method"] == method else json.loads(live.proxy.pass_on(call)) for call in calls_of(request)
        ]
        return 200, json.dumps(responses if isinstance(request, list) else responses[0]).encode()

    return respond


@pytest.mark.parametrize(
    ("call", "result"),
    [
        (LOGS, 5),
        (LOGS, [{"blockNumber": "0xffff"}]),
        (LOGS, [{"blockNumber": "0x1", "data": "\ud800"}]),
        (BLOCK, {"number": "0x2"}),
        (("eth_getBalance", RICH, "0x1"), "many"),
        (("ots_searchTransactionsBefore", RICH, 0, 5), {"txs": 1}),
        (("eth_getCode", STORE, "latest"), "0x" + "00" * (CODE_BYTES_MAX + 1)),
    ],
    ids=lambda value: str(value)[:30].encode(errors="replace").decode(),
)
def test_invalid_provider_response_fails_the_request_and_is_not_cached(fork, live, call, result):
    live.proxy.intercept = only(live, call[0], result=result)
    with pytest.raises(CallRefused, match=r"sent .*invalid.*-32005"):
        fork(*call)
    live.proxy.intercept = lambda request: None
    assert fork(*call) != result


def test_otterscan_search_finds_transactions_from_before_the_fork_block(fork, live):
    page = fork("ots_searchTransactionsBefore", STORE, 0, 5)
    assert (len(page["txs"]), page["txs"][1]["hash"], page["firstPage"]) == (2, live.earlier["transactionHash"], True)


def test_log_query_fails_if_the_provider_lacks_the_fork_block(fork, live):
    live.proxy.intercept = only(live, "eth_getBlockByNumber", result=None)
    with pytest.raises(CallRefused, match="no longer has fork block"):
        fork(*LOGS)


def test_long_error_message_from_the_provider_is_truncated(fork, live):
    live.proxy.intercept = each(error={"code": 1, "message": "x" * 100_000})
    with pytest.raises(CallRefused) as refusal:
        load(fork, 1)
    assert len(refusal.value.message) < 2000


def test_cached_values_of_one_provider_are_not_used_with_another(live, tmp_path):
    faulty = f"{live.proxy.url}/faulty"
    with running(env=os.environ | {"XDG_CACHE_HOME": str(tmp_path)}) as fork:

        def reset(url):
            fork("anvil_reset", {"forking": {"jsonRpcUrl": url, "blockNumber": live.number}})

        live.proxy.intercept = only(live, "eth_getStorageAt", result=word(666))
        reset(faulty)
        assert load(fork, 1) == 666
        reset(live.url)
        fork("anvil_setRpcUrl", faulty)
        assert load(fork, 2) == 666
        live.proxy.intercept = lambda request: None
        reset(live.url)
        assert (load(fork, 1), load(fork, 2)) == (11, 22)


def test_only_local_or_allowed_origins_may_set_a_fork_url(fork, live):
    def body(method, argument):
        return json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": [argument]})

    def post(dev, origin, text):
        request = urllib.request.Request(dev.url, text.encode(), {"Content-Type": "application/json", "Origin": origin})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.read().decode()

    reset = body("anvil_reset", {"forking": {"jsonRpcUrl": live.url}})
    with running("--allow-origin", "*", "--fork-url", live.url, "--no-storage-caching") as wide:
        live.proxy.requests.clear()
        for origin in ("https://example.com", "http://localhost.example.com", "null", "chrome-extension://wallet"):
            for text in (reset, body("anvil_setRpcUrl", live.url)):
                assert "may not set the fork URL" in post(wide, origin, text)
        with connect(wide.info["shards"][0]["ws"], origin="https://example.com", proxy=None, open_timeout=HANG_TIMEOUT_SECONDS) as stream:
            stream.send(reset)
            assert "may not set the fork URL" in stream.recv(HANG_TIMEOUT_SECONDS)
    assert live.proxy.requests == []
    assert '"result"' in post(fork, "http://localhost:3000", reset)
    with running("--allow-origin", "https://example.com") as named:
        assert '"result"' in post(named, "https://example.com", reset)


@pytest.mark.parametrize("scheme", ["http", "ws"])
def test_network_refuses_to_fork_itself(fork, scheme):
    url = fork.url.replace("http", scheme)
    for call in (("anvil_reset", {"forking": {"jsonRpcUrl": url}}), ("anvil_setRpcUrl", url)):
        with pytest.raises(CallRefused, match="cannot fork itself"):
            fork(*call)
    assert load(fork, 1) == 11


def test_many_reads_from_an_unresponsive_provider_leave_threads_free_for_other_work(fork, live):
    release, dump = threading.Event(), fork("anvil_dumpState")

    def hold_block_reads(request):
        if "eth_getBlockByNumber" in str(request):
            release.wait(HANG_TIMEOUT_SECONDS)

    live.proxy.intercept = hold_block_reads
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": BLOCK[0], "params": BLOCK[1:]})
    with ExitStack() as stack:
        stack.callback(release.set)
        reads = [stack.enter_context(closing(HTTPConnection(fork.url.removeprefix("http://")))) for _ in range(48)]
        for read in reads:
            read.request("POST", "/", body, {"Content-Type": "application/json"})
            fork("eth_chainId")  # Lets the server start the read.
        fork("anvil_loadState", dump)
        assert select.select([read.sock for read in reads], [], [], 0)[0] == []
        release.set()
        for read in reads:  # A read that is still queued would reach the proxy during the next test.
            read.getresponse().read()


def test_delivery_of_a_held_message_survives_one_provider_fault(fork, live):
    fork("dev_holdMessages", True)
    first, second = (message(fork, STORE, word(1) + word(value)[2:]) for value in (5, 6))
    snapshot, faults = fork("evm_snapshot"), [each(result=None)]
    live.proxy.intercept = lambda request: faults.pop()(request) if faults else None
    assert (fork("dev_deliverMessage", 1, 0)["id"], faults, load(fork, 1)) == (first, [], 5)
    assert [held["id"] for held in fork("dev_heldMessages")] == [second]
    assert fork("evm_revert", snapshot)
    assert (len(fork("dev_heldMessages")), load(fork, 1)) == (2, 11)
    fork("dev_holdMessages", False)
    fork("dev_settle")
    assert load(fork, 1) == 6

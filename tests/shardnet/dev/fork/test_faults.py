"""A provider's limits and faults cost time or give an error, but never change a result."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from node.executors.gate import CALL_DEADLINE_MS
from primitives.dev_accounts import COIN
from shardnet.client.rpc import CallRefused, Client
from tests.shardnet.dev.fork.support import KEY, RICH, STORE, SUM, calls_of, each, load, message, store, transact, word
from tests.shardnet.dev.support import COMMAND, SENDER, running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long
PRUNED = each(error={"code": -32000, "message": f"missing trie node, key {KEY}"})


def total(fork) -> int:
    return int(fork("eth_call", {"to": SUM}, "latest"), 16)


@pytest.mark.parametrize(
    "fault", [PRUNED, each(result=None), each(result="0xzz"), each(error={"code": 3, "message": "execution reverted"})]
)
def test_provider_error_fails_the_request_and_leaves_chain_and_cache_unchanged(fork, live, fault):
    before = fork("eth_getBalance", SENDER, "latest"), fork("eth_blockNumber")
    live.proxy.intercept = fault
    for action in (lambda: fork("eth_getBalance", RICH, "latest"), lambda: total(fork), lambda: store(fork, 1, 5)):
        with pytest.raises(CallRefused) as refusal:
            action()
        assert refusal.value.code == -32005
        assert KEY not in str(refusal.value)
    assert (fork("eth_getBalance", SENDER, "latest"), fork("eth_blockNumber")) == before
    live.proxy.intercept = lambda request: None
    assert (fork("eth_getBalance", RICH, "latest"), total(fork), load(fork, 1)) == (hex(5 * COIN), 28, 11)


def test_transaction_hit_by_a_provider_fault_is_dropped_without_a_fee(fork, live):
    before = fork("eth_getBalance", SENDER, "latest")
    live.proxy.intercept = PRUNED
    raws = [fork.signed(bytes.fromhex(SUM[2:]), ahead=ahead) for ahead in (0, 1)]
    with pytest.raises(CallRefused, match="was dropped because the forked chain"):
        fork.client.batch([("eth_sendRawTransaction", (raw,)) for raw in raws])
    assert fork("eth_getBalance", SENDER, "latest") == before


def test_snapshot_can_be_reverted_while_provider_errors_block_a_message_delivery(fork, live):
    snapshot, live.proxy.intercept = fork("evm_snapshot"), PRUNED
    assert fork("eth_getTransactionReceipt", message(fork, STORE, word(1) + word(5)[2:])) is None
    assert fork("evm_revert", snapshot)
    sent = message(fork, STORE, word(2) + word(6)[2:])
    live.proxy.intercept = lambda request: None
    fork("dev_settle")
    assert (fork("eth_getTransactionReceipt", sent)["status"], load(fork, 1), load(fork, 2)) == ("0x1", 11, 6)


def test_hanging_provider_blocks_neither_other_calls_nor_a_revert(fork, live):
    fork("eth_call", {"from": SENDER, "to": SENDER}, "latest")
    snapshot, asked, release = fork("evm_snapshot"), threading.Event(), threading.Event()
    live.proxy.intercept = lambda request: (asked.set(), release.wait(HANG_TIMEOUT_SECONDS), None)[2]
    with closing(Client(fork.url, timeout=HANG_TIMEOUT_SECONDS)) as other, ThreadPoolExecutor() as threads:
        waiting = threads.submit(other.call, "eth_call", {"to": SUM}, "latest")
        try:
            assert asked.wait(HANG_TIMEOUT_SECONDS)
            assert fork("eth_call", {"from": SENDER, "to": SENDER}, "latest") == "0x"
            assert transact(fork, SENDER)["status"] == "0x1"
            assert not waiting.done()
            assert fork("evm_revert", snapshot)
            assert "reverted" in str(waiting.exception(HANG_TIMEOUT_SECONDS))
        finally:
            release.set()


@pytest.mark.real_time
def test_waiting_for_the_provider_does_not_count_against_a_timeout(live):
    """A trace has the plain timeout. That of `eth_call` on `dev` is longer than the timeout of a request to the provider."""
    pauses = [CALL_DEADLINE_MS / 1000 + 0.5]
    with running("--fork-url", f"{live.url}@{live.number}", "--no-storage-caching", command=COMMAND) as fork:
        fork("eth_call", {"to": SENDER}, "latest")
        live.proxy.intercept = lambda request: time.sleep(pauses.pop()) if pauses and "eth_getStorageAt" in str(request) else None
        trace = fork("debug_traceCall", {"to": SUM}, "latest", {"tracer": "callTracer"})
    assert (int(trace["output"], 16), pauses) == (28, [])


def test_fork_prefetches_state_by_access_list_unless_the_provider_lacks_support(live):
    with running("--fork-url", f"{live.url}@{live.number}", "--no-storage-caching", "--fork-prefetch") as fork:
        assert total(fork) == 28
        assert "eth_createAccessList" in live.methods()
        fork("anvil_reset", {"forking": {"blockNumber": live.number}})
        unknown = each(error={"code": -32601, "message": "no such method"})
        live.proxy.intercept = lambda request: unknown(request) if calls_of(request)[0]["method"] == "eth_createAccessList" else None
        live.proxy.requests.clear()
        assert total(fork) == 28
        assert int(fork("eth_call", {"from": RICH, "to": STORE, "data": word(100)}, "latest"), 16) == 0
        assert live.methods().count("eth_createAccessList") == 1


def test_fork_detects_a_reorg_even_if_the_provider_cannot_query_by_block_hash(fork, live):
    is_replaced = False

    def respond(request):
        if "blockHash" in json.dumps(request):
            return each(error={"code": -32602, "message": "invalid argument"})(request)
        body = live.proxy.pass_on(request)
        return 200, body.replace(live.block["hash"].encode(), word(1).encode()) if is_replaced else body

    live.proxy.intercept = respond
    assert load(fork, 1) == 11
    is_replaced = True
    with pytest.raises(CallRefused, match="has replaced block"):
        load(fork, 100)

"""A forked shard continues the other chain's state, blocks and history."""

import json
import subprocess

import pytest

from benchmarks.paired.fork_market import call_data
from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import BLOCK_HASHES, MOVER, OUTBOX
from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.fork.support import KEY, PROBE, RICH, STORE, WHALE, calls_of, load, message, store, transact, word
from tests.shardnet.dev.support import COMMAND, SENDER, wait_until
from tests.shardnet.dev.test_time import HOUR

pytestmark = pytest.mark.long


def test_head_is_the_forked_block_and_the_next_block_is_its_child(fork, live):
    assert [fork("eth_chainId", shard=shard) for shard in (0, 1)] == ["0x1", "0x2"]
    assert fork("eth_blockNumber") == live.block["number"]
    assert fork("eth_getBlockByNumber", "latest", False) == live.block == fork("eth_getBlockByHash", live.block["hash"], False)
    assert fork("eth_simulateV1", {"blockStateCalls": [{}]})[0]["parentHash"] == live.block["hash"]
    assert fork("eth_config")
    assert fork("eth_getBlockByNumber", "pending", False)
    fork("evm_mine")
    child = fork("eth_getBlockByNumber", "latest", False)
    assert (child["parentHash"], int(child["number"], 16)) == (live.block["hash"], live.number + 1)
    assert 0 < int(child["timestamp"], 16) - int(live.block["timestamp"], 16) < HOUR
    assert child["baseFeePerGas"] == live.dev("eth_getBlockByNumber", child["number"], False)["baseFeePerGas"]
    assert live.methods() == []


@pytest.mark.parametrize("blocks", [0, 2])
def test_contracts_read_hashes_of_blocks_before_the_fork(fork, live, blocks):
    for _ in range(blocks):
        fork("evm_mine")
    for number in range(live.number - 3, live.number + blocks):
        expected = fork("eth_getBlockByNumber", hex(number), False)["hash"]
        assert fork("eth_call", {"to": PROBE, "data": word(number)}, "latest").endswith(expected[2:])
        assert fork("eth_call", {"to": "0x" + BLOCK_HASHES.hex(), "data": word(number)}, "latest") == expected


def test_slot_or_balance_set_to_zero_on_a_fork_reads_as_zero_until_a_snapshot_revert(fork, live):
    snapshot = fork("evm_snapshot")
    store(fork, 1, 0)
    fork("anvil_setBalance", RICH, "0x0")
    fork("evm_mine")
    assert (load(fork, 1), load(fork, 2), fork("eth_getBalance", RICH, "latest")) == (0, 22, "0x0")
    assert int(fork("eth_call", {"to": STORE, "data": word(2)}, "latest", {STORE: {"state": {}}}), 16) == 0
    live.proxy.requests.clear()
    assert fork("evm_revert", snapshot)
    assert (load(fork, 1), fork("eth_getBalance", RICH, "latest"), live.methods()) == (11, hex(5 * COIN), [])


def test_rollback_returns_to_the_forked_block(fork, live):
    store(fork, 1, 5)
    fork("anvil_rollback", 1)
    assert (fork("eth_blockNumber"), load(fork, 1)) == (live.block["number"], 11)
    assert store(fork, 1, 6)["status"] == "0x1"


def test_new_contract_address_does_not_collide_with_a_forked_contract(fork, live):
    receipt = transact(fork, None, "0x60016000f3")
    assert receipt["status"] == "0x1"
    assert receipt["contractAddress"] != live.created["contractAddress"]


def test_forked_coins_and_messages_cross_shards_and_the_audit_passes(fork):
    fork("anvil_impersonateAccount", WHALE)
    transact(fork, "0x" + OUTBOX.hex(), call_data("transfer", "uint32 address", 1, RICH), 10**26, **{"from": WHALE})
    assert fork("eth_getBalance", RICH, "latest", shard=1) == hex(10**26)
    assert 8 * 10**26 < int(fork("eth_getBalance", WHALE, "latest"), 16) < 9 * 10**26  # It was cut to 10**27.
    sent = message(fork, STORE, word(2) + word(7)[2:])
    assert (fork("eth_getTransactionReceipt", sent)["status"], load(fork, 2)) == ("0x1", 7)
    assert fork("shard_getCrossShardTransaction", sent, shard=1)
    assert json.loads(subprocess.run([*COMMAND, "audit", "--rpc", fork.url, "--json"], capture_output=True, check=False).stdout)["ok"]


def test_moving_a_forked_contract_preserves_unfetched_and_zeroed_storage_slots(fork, live):
    mover, shop = "0x" + MOVER.hex(), live.shop
    fork("anvil_setStorageAt", shop, "0x" + keccak256(bytes.fromhex(word(1)[2:] + word(8)[2:])).hex(), word(0))
    plan = fork("shard_buildMove", [shop], [], "0x1")
    transact(fork, mover, plan["invitations"][0]["transaction"]["data"], shard=1)
    move = bytes.fromhex(transact(fork, mover, plan["request"]["data"], COIN)["logs"][-1]["topics"][1][2:])
    fork("anvil_mine", int(fork("eth_call", {"to": mover, "data": call_data("notice", "")}, "latest"), 16))
    transact(fork, mover, call_data("leave", "bytes32", move))
    opening = {"from": SENDER, "to": mover, "data": call_data("open", "bytes32", move), "gas": hex(10**6)}
    sent = fork("eth_sendTransaction", opening, shard=1)
    wait_until("the receipt", lambda: fork("eth_getTransactionReceipt", sent, shard=1), fork.process)
    sales = [fork("eth_call", {"to": shop, "data": call_data("sales", "uint256", item)}, "latest", shard=1) for item in (7, 8)]
    assert sales == [word(77), word(0)]


def test_remote_history_is_served_only_up_to_the_fork_block_and_cached(fork, live):
    def earlier():
        wanted = live.earlier["transactionHash"]
        return [
            fork("eth_getTransactionReceipt", wanted),
            fork("eth_getBlockByHash", live.earlier["blockHash"], False)["number"],
            load(fork, 2, live.earlier["blockNumber"]),
            fork("debug_traceTransaction", wanted, {"tracer": "callTracer"})["to"],
        ]

    assert earlier() == [live.earlier, live.earlier["blockNumber"], 0, STORE]
    live.proxy.requests.clear()
    assert earlier()
    assert live.methods() == []
    assert load(fork, 3) == 0
    assert fork("eth_getTransactionReceipt", live.later["transactionHash"]) is None
    assert fork("eth_getBlockByHash", live.later["blockHash"], False) is None
    assert fork("eth_getBlockByNumber", live.later["blockNumber"], False) is None
    fork("evm_mine")
    with pytest.raises(CallRefused, match="not available for blocks after the fork block"):
        fork("eth_getProof", STORE, [], "latest")


def test_log_and_trace_searches_cover_blocks_before_and_after_the_fork(fork, live):
    query, own = {"address": STORE, "fromBlock": "earliest"}, store(fork, 4, 44)
    expected = [live.earlier["transactionHash"], live.block["transactions"][0], own["transactionHash"]]
    installed = fork("eth_newFilter", query)
    traces = fork("trace_filter", {"toAddress": [STORE]})
    for found in (fork("eth_getLogs", query), fork("eth_getFilterLogs", installed), fork("eth_getFilterChanges", installed), traces):
        assert [each["transactionHash"] for each in found] == expected
    assert fork("eth_getFilterChanges", installed) == []
    assert fork("trace_filter", {"toAddress": [STORE], "after": 1, "count": 1}) == traces[1:2]
    for method in ("ots_searchTransactionsBefore", "ots_searchTransactionsAfter"):
        assert [each["hash"] for each in fork(method, STORE, 0, 25)["txs"]] == expected[::-1]
    created = live.created["transactionHash"]
    assert fork("ots_getContractCreator", live.created["contractAddress"]) == {"hash": created, "creator": SENDER.lower()}
    assert fork("ots_getTransactionBySenderAndNonce", SENDER, 0) == created
    assert fork("shard_buildMove", [live.created["contractAddress"]], [], "0x1")["invitations"][0]["transaction"]["from"] == SENDER.lower()


def test_metadata_describes_the_fork_without_its_api_key(fork, live):
    assert fork("hardhat_metadata")["forkedNetwork"] == {"chainId": 1, "forkBlockNumber": live.number, "forkBlockHash": live.block["hash"]}
    assert fork("anvil_nodeInfo")["forkConfig"]["forkUrl"] == f"{live.proxy.url}/***"
    assert fork.info["forks"][0]["block"] == live.number
    assert KEY not in json.dumps(fork.info)


def test_failed_reset_to_another_fork_block_changes_nothing(fork, live):
    store(fork, 1, 5)
    for forking, cause in (({"blockNumber": 10**6}, "has no block"), ({"jsonRpcUrl": f"ftp://x/{KEY}"}, "begins with http")):
        with pytest.raises(CallRefused, match=cause):
            fork("hardhat_reset", {"forking": forking})
    assert load(fork, 1) == 5
    fork("hardhat_reset", {"forking": {"blockNumber": live.number - 1}})
    assert (load(fork, 1), load(fork, 2), store(fork, 1, 5)["blockNumber"]) == (11, 0, hex(live.number))
    fork("anvil_reset")
    assert (load(fork, 1), fork("eth_blockNumber")) == (11, hex(live.number - 1))


def test_new_rpc_url_is_accepted_only_if_it_has_the_same_fork_block(fork, live):
    live.dev("anvil_mine", live.number, shard=1)
    with pytest.raises(CallRefused, match="has a different block"):
        fork("anvil_setRpcUrl", f"{live.dev.url}/shard/1")
    fork("anvil_setRpcUrl", live.dev.url)
    assert (load(fork, 1), live.methods()) == (11, [])


@pytest.mark.parametrize("notation", [int, "0x{:04x}".format])
def test_provider_gets_numbers_in_standard_notation(fork, live, notation):
    old = int(live.earlier["blockNumber"], 16)
    assert fork("eth_getBlockByNumber", notation(old), False)["hash"] == live.earlier["blockHash"]
    assert fork("eth_getTransactionByBlockNumberAndIndex", notation(old), notation(0))["hash"] == live.earlier["transactionHash"]
    assert fork("eth_getBalance", RICH, {"blockNumber": notation(old)}) == hex(5 * COIN)
    sent = [call["params"] for request in live.proxy.requests for call in calls_of(request)]
    for expected in ([hex(old), False], [hex(old), "0x0"], [RICH, {"blockNumber": hex(old)}]):
        assert expected in sent

"""A reset can end a fork, and a fork's dump holds what its transactions have used."""

import gzip
import json
from contextlib import closing

import pytest

from primitives.dev_accounts import COIN
from shardnet.client.rpc import Client
from tests.shardnet.dev.fork.support import PROBE, RICH, STORE, STORE_CODE, SUM, WHALE, load, message, store, transact, word
from tests.shardnet.dev.support import SENDER, running_anvil

pytestmark = pytest.mark.long


def accounts_in(dump):
    return json.loads(gzip.decompress(bytes.fromhex(dump[2:])))["accounts"]


def dump_of(accounts):
    return "0x" + json.dumps({"accounts": accounts}).encode().hex()


@pytest.mark.parametrize("arguments", [(), ({},)])
def test_hardhat_reset_without_forking_ends_the_fork(fork, live, arguments):
    assert load(fork, 1) == 11
    fork("hardhat_reset", *arguments)
    live.proxy.requests.clear()
    assert not fork("hardhat_metadata").get("forkedNetwork")
    assert (fork.heights(), fork("eth_getCode", STORE, "latest"), fork("eth_getTransactionCount", SENDER)) == ([1, 1], "0x", "0x0")
    fork.send_across(5)
    assert (fork.balance(b"\x77" * 20, shard=1), live.methods()) == (5, [])
    assert int(fork("eth_getBlockByNumber", "latest", False)["timestamp"], 16) > int(live.block["timestamp"], 16) + 10**6


def test_other_resets_return_to_the_forked_block(fork, live):
    viem = {"forking": {"blockNumber": None}}
    for call, shard in ((["anvil_reset"], 0), (["dev_reset"], 0), (["hardhat_reset", viem], 0), (["hardhat_reset"], 1)):
        store(fork, 1, 5)
        fork(*call, shard=shard)
        assert (fork("eth_blockNumber"), load(fork, 1)) == (live.block["number"], 11)


def test_shardnet_anvil_ends_the_fork_only_at_a_reset_without_arguments(live):
    with running_anvil("-f", live.url) as url, closing(Client(url)) as client:
        for arguments, code in ((({},), STORE_CODE), ((), "0x")):
            client.call("anvil_reset", *arguments)
            assert client.call("eth_getCode", STORE, "latest") == code
        assert client.call("eth_sendTransaction", {"from": SENDER, "to": RICH})


def test_dump_holds_what_transactions_and_messages_have_used_and_runs_without_the_fork(fork):
    assert (fork("eth_getBalance", WHALE, "latest") != "0x0", fork("eth_call", {"to": PROBE}, "latest") != "0x") == (True, True)
    transact(fork, None, f"0x73{RICH[2:]}31")  # Reads a balance.
    transact(fork, STORE, word(1))
    store(fork, 2, 0)
    snapshot = fork("evm_snapshot")
    transact(fork, PROBE, word(0))
    fork("evm_revert", snapshot)
    message(fork, SUM, "0x")
    dump = fork("anvil_dumpState")
    accounts = accounts_in(dump)
    assert not {WHALE, PROBE} & accounts.keys()
    assert accounts[STORE]["storage"] == {word(1): word(11), word(2): word(0)}

    # Loading changes nothing that the fork already has, but the next dump must still hold it.
    fork("anvil_reset")
    fork("anvil_loadState", dump)
    assert accounts_in(fork("anvil_dumpState")) == accounts

    fork("hardhat_reset")
    fork("anvil_loadState", dump)
    assert (load(fork, 1), fork("eth_call", {"to": SUM}, "latest"), fork("eth_getBalance", RICH)) == (11, word(28), hex(5 * COIN))


def test_removed_code_and_coins_stay_removed_when_a_dump_is_loaded(fork):
    fork("anvil_setCode", STORE, "0x")
    fork("anvil_setBalance", RICH, "0x0")
    dump = fork("anvil_dumpState")
    fork("anvil_reset")
    fork("anvil_loadState", dump_of({STORE: {"nonce": 0, "balance": "0x1"}}))
    assert fork("eth_getCode", STORE, "latest") == STORE_CODE
    fork("anvil_loadState", dump)
    assert (fork("eth_getCode", STORE, "latest"), fork("eth_getBalance", RICH)) == ("0x", "0x0")


def test_filters_continue_from_the_block_of_a_reset(fork, live):
    fork("anvil_reset", {"forking": {"blockNumber": live.number - 3}})
    blocks, logs = fork("eth_newBlockFilter"), fork("eth_newFilter", {})
    fork("anvil_reset", {"forking": {"blockNumber": live.number}})
    receipt = store(fork, 1, 5)
    assert fork("eth_getFilterChanges", blocks) == [receipt["blockHash"]]
    assert fork("eth_getFilterChanges", logs) == receipt["logs"]

"""Whole accounts, transactions by nonce and filled transactions on a fork."""

import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.fork.support import RICH, STORE, calls_of, change_results, each, store, word
from tests.shardnet.dev.support import SENDER

BY_NONCE = "eth_getTransactionBySenderAndNonce"


def test_accounts_are_read_before_at_and_after_the_fork_block(fork, live):
    old = live.earlier["blockNumber"]
    for method in ("eth_getAccount", "eth_getAccountInfo"):
        for address in (STORE, SENDER):
            assert fork(method, address, old) == live.dev(method, address, old)
        assert method not in live.methods()
    for address in (STORE, RICH):
        assert fork("eth_getAccountInfo", address, "latest") == live.dev("eth_getAccountInfo", address, hex(live.number))
    before = fork("eth_getAccount", STORE)
    store(fork, 4, 44)
    after = fork("eth_getAccount", STORE)
    assert before["codeHash"] == after["codeHash"] == live.dev("eth_getAccount", STORE)["codeHash"]
    assert before["storageRoot"] != after["storageRoot"]


@pytest.mark.parametrize("method", ["eth_getBalance", "eth_getAccount", "eth_getAccountInfo"])
def test_hash_of_a_replaced_block_does_not_show_the_state_of_its_successor(fork, live, method):
    old = live.earlier["blockHash"]
    assert fork(method, STORE, old) == live.dev(method, STORE, old)
    change_results(live.proxy, "eth_getBlockByHash", lambda _: {"number": live.earlier["blockNumber"], "hash": word(1)})
    with pytest.raises(CallRefused, match=r"lacks the block|had a reorg"):
        fork(method, STORE, word(1))


def test_genesis_time_of_a_fork_is_that_of_the_forked_block(fork, live):
    assert live.dev("anvil_getGenesisTime") == 1730000000
    assert fork("anvil_getGenesisTime") == int(fork("eth_getBlockByNumber", hex(live.number), False)["timestamp"], 16) > 1730000000


@pytest.mark.parametrize("has_method", [True, False])
def test_transactions_are_found_by_nonce_on_both_sides_of_the_fork(fork, live, has_method):
    if not has_method:
        unknown = each(error={"code": -32601, "message": "no such method"})
        live.proxy.intercept = lambda request: unknown(request) if calls_of(request)[0]["method"] == BY_NONCE else None
    assert fork(BY_NONCE, SENDER, "0x0")["hash"] == live.created["transactionHash"]
    nonce = fork("eth_fillTransaction", {"from": SENDER, "to": RICH})["tx"]["nonce"]
    assert live.dev(BY_NONCE, SENDER, nonce)["hash"] == live.later["transactionHash"]
    assert fork(BY_NONCE, SENDER, nonce) is None
    own = store(fork, 4, 44)
    assert fork(BY_NONCE, SENDER, nonce)["hash"] == own["transactionHash"]

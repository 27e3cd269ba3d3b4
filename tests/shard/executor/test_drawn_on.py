"""When another sender's transaction changes an account, the pool learns the new nonce and balance from the block."""

import pytest
from eth_account import Account
from eth_utils import to_checksum_address

from primitives.types import Address
from shard.executor.queries.reads import ShardReader
from shard.pool import Pool, PoolLimits
from shard.transactions import decode_transaction
from shard.views import small
from tests.shard.executor.support import GWEI, RICH, address, build, key, make_executor, make_genesis, transfer

CREATOR = b"\xc1" * 20
CREATOR_CODE = bytes.fromhex("5f5f5ff000")
"""CREATE of an empty contract."""
PAYER = b"\xc2" * 20
PAYER_CODE = bytes.fromhex("5f5f5f5f47335af100")
"""CALL of the caller with the whole balance."""


def genesis_with_code():
    genesis = make_genesis()
    codes = [type(genesis.accounts[0])(address=a, nonce=1, code=code) for a, code in ((CREATOR, CREATOR_CODE), (PAYER, PAYER_CODE))]
    return genesis.model_copy(update={"accounts": (*genesis.accounts, *codes)})


GENESIS = genesis_with_code()


def delegating(target, nonce, to=b"\x99" * 20):
    """Return a transaction of account 0 that carries an authorization of account 1."""
    sender, authority = (Account.from_key(key(i).secret) for i in (0, 1))
    chain_id = GENESIS.parameters.chain_id(0)
    allowed = authority.sign_authorization({"chainId": chain_id, "address": "0x" + target.hex(), "nonce": 0})
    signed = sender.sign_transaction(
        {
            "type": 4,
            "chainId": chain_id,
            "nonce": nonce,
            "gas": 300_000,
            "to": to_checksum_address(to),
            "value": 0,
            "data": b"",
            "maxFeePerGas": 3 * GWEI,
            "maxPriorityFeePerGas": GWEI,
            "authorizationList": [allowed],
        }
    )
    return bytes(signed.raw_transaction), address(0)


def pooled(*nonces):
    """Return a pool with transactions of account 1."""
    pool = Pool(PoolLimits())
    for nonce in nonces:
        raw, sender = transfer(GENESIS, 1, nonce)
        pool.add(decode_transaction(raw), Address(sender), 0, RICH, 0)
    return pool


@pytest.mark.parametrize(
    ("target", "to", "next_nonce", "counts"),
    [(b"\4" * 20, b"\x99" * 20, 1, (2, 0)), (CREATOR, address(1), 2, (1, 0))],
    ids=["authorization", "create"],
)
def test_pool_updates_the_nonce_of_an_eip_7702_account_changed_by_another_sender(target, to, next_nonce, counts):
    executor, pool = make_executor(GENESIS), pooled(1, 2)
    assert pool.counts() == (0, 2)
    result = build(executor, [delegating(target, 0, to)]).result
    assert (result.senders[address(0)][0], result.senders[address(1)][0]) == (1, next_nonce)
    pool.on_block({Address(a): (nonce, small(balance)) for a, (nonce, balance) in result.senders.items()}, 0)
    assert pool.counts() == counts


def test_pool_drops_transactions_of_an_eip_7702_account_drained_by_another_sender():
    executor, pool = make_executor(GENESIS), pooled(0, 1, 2)
    result = build(executor, [delegating(PAYER, 0, address(1))]).result
    assert small(result.senders[address(1)][1]) == 0
    pool.on_block({Address(a): (nonce, small(balance)) for a, (nonce, balance) in result.senders.items()}, 0)
    assert pool.counts() == (0, 0)


def test_account_reader_reports_eip_7702_delegation():
    executor = make_executor(GENESIS)
    executor.finalize(build(executor, [delegating(PAYER, 0)]).result.hash)
    found = ShardReader(executor).accounts([("latest", a) for a in (address(0), address(1), PAYER, b"\5" * 20)])
    assert [account.is_delegated for account in found] == [False, True, False, False]


def test_block_result_does_not_list_accounts_that_only_received_coins():
    result = build(make_executor(GENESIS), [transfer(GENESIS, 0, 0, to=address(2))]).result
    assert set(result.senders) == {address(0)}

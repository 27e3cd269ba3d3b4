"""Wallets and small contracts for the tests, in hand-made bytecode."""

from __future__ import annotations

import itertools
import os
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from eth_account import Account
from eth_account.signers.local import LocalAccount
from eth_utils.address import to_checksum_address

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.hashing import keccak256
from shardnet.client.rpc import Client

GWEI = 10**9
LOG_TOPIC = 0x2A
KEEPER_INIT = "0x601b8060095f395ff3" + "36600c575f545f5260205ff35b5f35805f555f52602a60205fa100"
"""Called with a word: stores it and logs it under LOG_TOPIC. Called without data: returns what it stores."""
LOOP_INIT = "0x625b5f565f526003601df3"
"""Deploys JUMPDEST PUSH0 JUMP, which uses up a block's gas in under a second."""
SLOW_LOOP_INIT = "0x601c8060095f395ff3" + "60015f5260026020525f196040525b5f5f60605f60075afa50600e56"
"""Deploys a loop that calls the precompile ecMul. It outlasts the deadline of a call."""

_accounts_created: defaultdict[str, Iterator[int]] = defaultdict(itertools.count)


def known_account(index: int) -> LocalAccount:
    account: LocalAccount = Account.from_key(TEST_ACCOUNTS[index].key)
    return account


def new_account() -> LocalAccount:
    """Return an account that no test has used. Its key depends only on the running test and on how many accounts that has created."""
    test = os.environ.get("PYTEST_CURRENT_TEST", "")
    account: LocalAccount = Account.from_key(keccak256(f"{test} {next(_accounts_created[test])}".encode()))
    return account


def sign(account: LocalAccount, chain_id: int, nonce: int, **fields: Any) -> str:
    """Return a signed transaction, which is a plain transfer unless `fields` say otherwise."""
    wanted: dict[str, Any] = {
        "chainId": chain_id,
        "nonce": nonce,
        "value": 0,
        "gas": 21_000,
        "maxFeePerGas": 20 * GWEI,
        "maxPriorityFeePerGas": GWEI,
    } | fields
    if "to" in wanted:
        wanted["to"] = to_checksum_address(wanted["to"])
    return "0x" + account.sign_transaction(wanted).raw_transaction.hex().removeprefix("0x")


def next_nonce(client: Client, account: LocalAccount) -> int:
    return int(client.call("eth_getTransactionCount", account.address, "pending"), 16)

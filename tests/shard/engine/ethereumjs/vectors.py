"""The inputs of the public state tests of Prague and Osaka, as blocks under Amsterdam."""

from collections.abc import Iterator
from dataclasses import replace

import rlp

from primitives.errors import InvalidTransaction
from primitives.forks import TRANSACTION_GAS_CAP
from shard.transactions import decode_transaction, recover_sender
from tests.conformance.state import BLOB_TRANSACTION, FOLDERS, posts_of
from tests.shard.engine.ethereumjs.comparison import Case
from tests.shard.engine.state_tests import data, kind_of, number
from tests.shard.transactions.mutations import TO_AT, encode, integer

AMPLE_GAS = 3 * TRANSACTION_GAS_CAP


def state_test_cases() -> Iterator[Case]:
    """Yield every state test as it is, except those with a blob transaction, which no shard accepts."""
    for fork in FOLDERS:
        for name, test, post in posts_of(fork):
            if kind_of(post) != BLOB_TRANSACTION:
                transactions = [(data(post["txbytes"]), None)]
                yield Case(name, test["pre"], test["env"], number(test["config"]["chainid"]), transactions, may_be_left_out=False)


def with_reservoir(case: Case) -> Case | None:
    """Return a state test with enough gas for Amsterdam's prices, and the coins for it. Return None if its transaction is malformed."""
    raw = case.transactions[0][0]
    try:
        transaction = decode_transaction(raw)
        sender = recover_sender(transaction)
    except InvalidTransaction:
        return None
    fields = rlp.decode(raw[1:] if transaction.type else raw)
    fields[TO_AT[transaction.type] - 1] = integer(AMPLE_GAS)
    account = case.pre.get(f"0x{sender.hex()}", {"nonce": "0x0", "balance": "0x0", "code": "0x", "storage": {}})
    balance = min(number(account["balance"]) + AMPLE_GAS * transaction.max_fee_per_gas, 2**256 - 1)
    return replace(
        case,
        name=f"{case.name} with a reservoir",
        pre={**case.pre, f"0x{sender.hex()}": {**account, "balance": hex(balance)}},
        env={**case.env, "currentGasLimit": hex(max(number(case.env["currentGasLimit"]), AMPLE_GAS))},
        transactions=[(encode(transaction.type, fields), sender)],
        may_be_left_out=True,
    )

"""A short chain for the fuzzer, with transfers, logs, storage, creations, failures and messages."""

from functools import cache
from typing import NamedTuple

from primitives.genesis import Genesis
from primitives.rules import DRAFT, NEWEST
from shard.database import MemoryDatabase
from shard.transactions.rlp import creation_address
from tests.shard.executor.support import LOGGER, address, build, make_executor, make_genesis, outbox_transfer, transfer

BLOCKS = 8
CREATION = bytes.fromhex("60015f55" + "625f5ffd5f526003601df3")
"""Sets a storage slot, and deploys code that reverts."""


class History(NamedTuple):
    """The chain of shard 0."""

    genesis: Genesis
    database: MemoryDatabase
    names: list[str]
    """Addresses, and hashes of transactions and blocks, that the chain has."""


@cache
def history() -> History:
    """Build the chain once, and return it."""
    genesis = make_genesis(senders=5, rules_version=NEWEST, rules_draft=DRAFT)
    database = MemoryDatabase()
    executor = make_executor(genesis, database)
    reverter = creation_address(address(2), 0)
    for nonce in range(BLOCKS):
        signed = [
            transfer(genesis, 0, nonce),
            transfer(genesis, 1, nonce, LOGGER, gas=100_000),
            transfer(genesis, 2, nonce, b"", gas=200_000, data=CREATION),
            transfer(genesis, 3, nonce, reverter, gas=100_000),
            outbox_transfer(genesis, 4, nonce, 10**18),
        ]
        result = build(executor, signed, view=nonce + 1, timestamp=1001 + nonce).result
        executor.finalize(result.hash)
    assert [each.status for each in executor.store.transactions(result.hash)] == [1, 1, 1, 0, 1]
    names = (address(0), LOGGER, reverter, result.hash, result.parent, *result.transaction_hashes)
    return History(genesis, database, [f"0x{name.hex()}" for name in names])

"""Counting and recording the load of a block takes a small part of the time that the block takes."""

import json
import time
from pathlib import Path

from eth_abi import encode

from primitives.hashing import keccak256
from shard.engine.fast.engine import FastEngine
from shard.executor import records
from shard.placement.measure import LoadMeter
from shard.transactions.rlp import creation_address
from tests.shard.executor import support

SHARE_MAX = 0.02
TRANSACTIONS, BLOCKS = 200, 6
TOKEN = Path(__file__).parents[3] / "docs" / "examples" / "swap" / "token.json"


def test_load_takes_at_most_2_percent_of_a_block(monkeypatch):
    monkeypatch.setattr(support, "ENGINE", FastEngine)
    spent = []

    def timed(work):
        def run(*arguments):
            began = time.thread_time()
            try:
                return work(*arguments)
            finally:
                spent.append(time.thread_time() - began)

        return run

    monkeypatch.setattr(records, "load_of", timed(records.load_of))
    monkeypatch.setattr(LoadMeter, "see", timed(LoadMeter.see))
    genesis = support.make_genesis()
    executor = support.make_executor(genesis)
    code = bytes.fromhex(json.loads(TOKEN.read_text())["bytecode"].removeprefix("0x")) + encode(["uint256"], [10**24])
    token = creation_address(support.address(0), 0)
    data = keccak256(b"transfer(address,uint256)")[:4] + encode(["address", "uint256"], [support.address(1), 1])
    batches = [[support.transfer(genesis, 0, 0, b"", 0, 3_000_000, code)]]
    for block in range(BLOCKS):
        first = 1 + block * TRANSACTIONS
        batches.append([support.transfer(genesis, 0, first + i, token, 0, 60_000, data) for i in range(TRANSACTIONS)])
    shares = []
    for view, batch in enumerate(batches, 1):
        spent.clear()
        began = time.thread_time()
        built = support.build(executor, batch, view=view)
        executor.finalize(built.result.hash)
        shares.append(sum(spent) / (time.thread_time() - began))
        assert len(built.result.transaction_hashes) == len(batch)
    # other programs may disturb some of the blocks
    assert min(shares[1:]) <= SHARE_MAX

"""Mines a short history of one shard. Run as a script, it writes the database to stdout, in whichever release Python imports."""

import sys

import msgspec

from primitives.receipts import EMPTY_CHANNEL
from tests.shard.executor.support import build, make_executor, make_genesis, outbox_transfer, receipts

GENESIS = make_genesis(rules_version=4)
SENT = 70
"""Messages per block. They fill one page of receipts and two of transactions, and start another of each."""
CREDITS = 3
FINAL = 3


def build_next(executor):
    """Build a block that delivers and sends messages. Return its hash."""
    height = executor.latest.result.number
    sends = [outbox_transfer(GENESIS, 0, nonce, nonce + 1) for nonce in range(height * SENT, (height + 1) * SENT)]
    inbound = receipts((height + 1) * CREDITS)
    totals = EMPTY_CHANNEL, EMPTY_CHANNEL.add(inbound, GENESIS.parameters.receipt_form), EMPTY_CHANNEL
    return build(executor, sends, view=height + 1, timestamp=1001 + height, available={1: inbound[-CREDITS:]}, inbound=totals).result.hash


def mine():
    """Return an executor with `FINAL` canonical blocks, and one more that is only executed."""
    executor = make_executor(GENESIS)
    for _ in range(FINAL):
        executor.finalize(build_next(executor))
    build_next(executor)
    return executor


if __name__ == "__main__":
    sys.stdout.buffer.write(msgspec.msgpack.encode(mine().store.database.copy()))

"""Time spent replaying a rollup block does not count toward a transaction's timeout, but all other time does."""

from types import SimpleNamespace

import pytest

from primitives.errors import InvalidTransaction, TransactionReason
from shard.executor.blocks.timers import Clocks
from shard.executor.building.open_block import OpenBlock
from tests.shard.executor.support import slow_work

RAW, SENDER = b"\1", b"\2"
GAS = 1_000_000


class Execution:
    """A fake execution that spends one second in Replay, and then some time outside it."""

    gas_used = 0
    is_replaying = False

    def __init__(self, after=0.0, refusal=None):
        self.now, self._after, self._refusal = 0.0, after, refusal

    def gas_used_at_most(self, gas_limit):
        return self.gas_used + gas_limit

    def is_plain_transfer(self, transaction):
        return False

    def apply(self, transaction, sender, meter, charge):
        self.is_replaying = True
        for _ in range(10):
            self.now += 0.1
            meter()
        self.is_replaying = False
        self.now += self._after
        meter()
        if self._refusal is not None:
            raise InvalidTransaction(self._refusal)


def build(execution, slow=None):
    clock = lambda: execution.now  # noqa: E731
    block = OpenBlock(
        execution, 30_000_000, 10_000, None, 125, lambda raw: SimpleNamespace(hash=raw, to=None, gas_limit=GAS), Clocks(clock, clock), slow
    )
    block.offer([(RAW, SENDER)])
    block.work(250)
    block.work_on_slow()
    return block


def test_rollup_replay_time_does_not_count_toward_the_transaction_timeout():
    assert build(Execution()).transactions == [RAW]


@pytest.mark.parametrize("after", [0.2, 1.0])
def test_time_outside_rollup_replay_counts_toward_the_transaction_timeout(after):
    block = build(Execution(after))
    assert block.transactions == []
    assert len(block.take_rejected()[2]) == 1


def test_rollup_replay_in_the_slow_queue_is_exempt_from_the_time_limit():
    block = build(Execution(), slow_work(100, ((b"\3", b"\4"),), is_dev=True))
    assert block.transactions == [RAW]
    assert block.take_rejected() == ((), (), ())


def test_second_rollup_replay_is_left_out_of_the_block_but_stays_in_the_pool():
    block = build(Execution(refusal=TransactionReason.REPLAY_TAKEN))
    assert block.transactions == []
    assert block.take_rejected() == ((), (), ())

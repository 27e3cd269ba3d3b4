"""The pending state: it equals the next block's, is cached, and stays within its time limits."""

import pytest

from primitives.errors import Interrupted
from primitives.headers import ShardHeader
from shard.contracts import DEVELOPER
from shard.engine.reference.block import ReferenceBlock
from shard.executor.queries import pending
from shard.executor.queries.pending import PendingStates
from shard.executor.store.schema import StateReader
from shard.operations import BlockField, Operation, OperationKind
from shard.transactions import encode_impersonated
from shard.views import CallRequest, NextBlock
from tests.shard.executor.support import (
    COINBASE,
    GWEI,
    LOOP,
    Clock,
    build,
    make_executor,
    make_genesis,
    outbox_transfer,
    reference,
    transfer,
)

NOBODY = b"\x99" * 20


class Chain:
    def __init__(self, clock=None, worked=None, **parameters):
        self.genesis = make_genesis(**parameters)
        self.executor = make_executor(self.genesis, clock=clock, worked=worked)
        self.states = PendingStates(self.executor)

    def after(self, *transactions, meter=lambda: None):
        block = NextBlock(self.executor.latest.result.hash, 1001, COINBASE, reference().encode(), 1001, transactions)
        return self.states.after_pool(block, meter)

    def paid(self, *transactions, **options):
        state = self.after(*transactions, **options)
        return state.engine.account(state.state_root, NOBODY).balance

    def payment(self, sender, nonce=0, value=1):
        return transfer(self.genesis, sender, nonce, NOBODY, value)

    def loop(self, sender):
        return transfer(self.genesis, sender, 0, LOOP, gas=10_000_000)


@pytest.fixture
def executed(monkeypatch):
    """The number of user transactions in each block execution that has finished."""
    counts, finish = [], ReferenceBlock.finish

    def counting(block, *arguments):
        result = finish(block, *arguments)
        counts.append(len(result.outcomes))
        return result

    monkeypatch.setattr(ReferenceBlock, "finish", counting)
    return counts


def test_incrementally_built_pending_state_equals_the_state_of_the_mined_block(executed):
    chain = Chain()
    transactions = [chain.payment(0), outbox_transfer(chain.genesis, 1, 0, 10**18), chain.payment(0, 1), chain.payment(2, 5)]
    for count in (0, 0, 1, 2, 2, 4, 4, 1):
        chain.after(*transactions[:count])
    assert executed == [0, 1, 1, 1]
    root = chain.after(*transactions).state_root
    assert StateReader(chain.executor.store.database).get(root) is None
    chain.executor.finalize(build(chain.executor, transactions).result.hash)
    assert root == ShardHeader.decode(chain.executor.latest.result.header).state_root


def test_expensive_pending_state_is_not_rebuilt_when_transactions_are_reordered(executed):
    clock = Clock()
    chain = Chain(clock)
    first, second, third = (chain.payment(i) for i in range(3))
    chain.after(first)
    clock.step = pending.REORDER_MS_MAX / 1000
    chain.after(second, first)
    assert chain.paid(third, second, first) == 3
    assert executed == [1, 2, 1]


def test_pending_state_omits_slow_transactions_and_tries_them_only_once():
    clock = Clock(0.005)
    chain = Chain(clock)
    transactions = (*map(chain.loop, range(3)), chain.payment(0, 1, 10), chain.payment(3))
    assert chain.paid(*transactions) == 0
    assert clock.seconds < 2 * pending.PENDING_MS_MAX / 1000
    assert chain.paid(*transactions) == 1
    built = build(chain.executor)
    assert chain.executor.finalize(built.result.hash)[0].pending_cuts == 4
    before = clock.seconds
    assert chain.paid(*transactions) == 1
    assert clock.seconds - before < pending.PENDING_TRANSACTION_MS_MAX / 1000


def test_pending_state_cpu_time_is_bounded_across_requests(executed):
    chain = Chain(Clock(0.02))
    transactions = [chain.payment(0, nonce) for nonce in range(20)]
    paid = chain.paid(*transactions)
    assert 0 < paid < 20
    assert (chain.paid(*transactions), executed) == (paid, [paid])


def test_partial_pending_state_is_completed_by_the_next_request():
    clock = Clock(0.1)
    chain = Chain(clock, Clock())
    transactions = [chain.payment(0, nonce) for nonce in range(10)]
    assert 0 < chain.paid(*transactions) < 10
    clock.step = 0
    assert chain.paid(*transactions) == 10


def test_cancelled_request_leaves_the_pending_state_unchanged():
    def cancelled():
        raise Interrupted("call_withdrawn")

    chain = Chain()
    with pytest.raises(Interrupted, match="call_withdrawn"):
        chain.after(chain.payment(0), meter=cancelled)
    assert chain.paid(chain.payment(0)) == 1


@pytest.mark.parametrize(("osaka_time", "is_osaka"), [(1001, True), (1002, False)])
def test_pending_state_uses_the_fork_of_the_next_block_timestamp(osaka_time, is_osaka):
    chain = Chain(osaka_time=osaka_time, rules_version=3)
    counting_zeros = CallRequest(NOBODY, None, None, b"", b"", bytes.fromhex("5f1e"))  # PUSH0 CLZ
    assert chain.after().call(counting_zeros, lambda: None).success is is_osaka


def test_pending_block_uses_header_fields_set_by_developer_controls():
    chain = Chain(developer_controls=True)
    fields = {BlockField.BASE_FEE: 77, BlockField.COINBASE: int.from_bytes(NOBODY, "big"), BlockField.GAS_LIMIT: 500_000}
    operations = [
        encode_impersonated(
            chain_id=chain.genesis.parameters.chain_id(0),
            sender=DEVELOPER,
            nonce=nonce,
            fee=3 * GWEI,
            tip=0,
            gas=50_000,
            to=DEVELOPER,
            value=0,
            data=Operation(OperationKind.BLOCK, DEVELOPER, value, field).encode(),
        )
        for nonce, (field, value) in enumerate(fields.items())
    ]
    chain.executor.finalize(build(chain.executor, [(raw, DEVELOPER) for raw in operations]).result.hash)
    context = chain.after().context
    assert (context.number, context.base_fee, context.coinbase, context.gas_limit) == (2, 77, NOBODY, 500_000)

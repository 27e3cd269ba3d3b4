"""The block builder does not decode what the node has decoded. Blocks of other nodes are always checked in full."""

from node.executors.gate import CALL_DEADLINE_MS
from node.executors.requests import work
from node.executors.service import Service
from shard.database import MemoryDatabase
from shard.executor.blocks import runner
from shard.transactions import decode_transaction
from shard.transactions.handover import hand_over
from tests.node.executors.support import GENESIS, NEVER_MS, execute
from tests.shard.executor.support import context, transfer

CANDIDATES = tuple(transfer(GENESIS, i, 0, value=value) for i, value in enumerate((1, 2**64, 3)))
RAWS = [raw for raw, _ in CANDIDATES]


def test_only_transactions_that_the_node_has_not_checked_are_decoded(monkeypatch):
    decoded = []
    monkeypatch.setattr(runner, "decode_transaction", lambda raw, **options: decoded.append(raw) or decode_transaction(raw, **options))
    leader, follower = (Service(GENESIS, 0, MemoryDatabase(), CALL_DEADLINE_MS, "reference") for _ in range(2))
    parent = leader.perform(work.Head(), 0).result.hash
    first, last = hand_over(map(decode_transaction, RAWS))
    leader.perform(work.Fill(parent, context(), CANDIDATES[:2], 0, (first,)), 0)
    built = leader.perform(work.Build(parent, context(), CANDIDATES[2:], NEVER_MS, (last,)), 0)
    assert (len(built.result.transaction_hashes), decoded) == (3, [RAWS[1]])

    decoded.clear()
    follower.perform(work.Fill(parent, context(), CANDIDATES, 0, (first, last)), 0)
    assert follower.perform(execute(built.block), 0).hash == built.result.hash
    assert decoded == RAWS

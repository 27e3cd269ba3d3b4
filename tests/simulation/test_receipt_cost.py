"""Bounds on the work per cross-shard receipt, summed over four nodes with real executors.

Simulated nodes share one process and its caches, so they decode less often than real ones.
"""

from collections import Counter

from primitives.receipts import BUNDLE_RECEIPTS_MAX, CrossShardReceipt
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.executor.store.queues import OutgoingQueues
from shardnet.simulator.workload import sign
from tests.simulation.cluster import Cluster

NODES = 4
RECEIPTS = 3 * BUNDLE_RECEIPTS_MAX


def test_receipt_is_read_once_per_node_and_rarely_encoded_or_decoded(monkeypatch) -> None:
    cluster = Cluster(nodes=NODES, shards=2, executors="fast").run_until_finalized(1)
    world = cluster.world
    counts = Counter()

    def counted(name, function, amount=lambda _result: 1):
        def call(*arguments):
            result = function(*arguments)
            counts[name] += amount(result)
            return result

        return call

    # Blocks and bundles call the receipt's generated functions too.
    generated = CrossShardReceipt.codec().encode.__globals__
    monkeypatch.setitem(generated, "pack", counted("encodings", generated["pack"]))
    monkeypatch.setitem(generated, "unpack", counted("decodings", generated["unpack"]))
    monkeypatch.setattr(OutgoingQueues, "read", counted("reads", OutgoingQueues.read, len))
    transfer = OUTBOX_CONTRACT.encode_call("transfer", 1, b"\x77" * 20)
    for number in range(RECEIPTS):
        nonce, user = divmod(number, len(world.users))
        cluster.node(0).submit(0, sign(world.users[user], world.genesis.parameters, 0, OUTBOX, 1, transfer, nonce), is_local=True)
    assert world.run_until(lambda: cluster.state().recorded_in(0, 1).count == RECEIPTS, 120_000)
    cluster.check()
    assert counts["reads"] == NODES * RECEIPTS
    assert NODES <= counts["encodings"] / RECEIPTS <= 13
    assert NODES <= counts["decodings"] / RECEIPTS <= 15

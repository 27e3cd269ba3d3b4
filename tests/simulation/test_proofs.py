"""Receipt proofs built by nodes, on the real core across committee changes."""

import pytest

from consensus.beacon.receipt_proof import verify_receipt_proof
from node.backend.receipt_proofs import ReceiptProofs
from node.driver.store import NodeStore
from primitives.errors import InvalidProof
from shard.executor.queries.reads import ShardReader
from tests.simulation.test_instances import make_world, run_past_epoch


class Link:
    """Adapts a simulated executor to the interface that `ReceiptProofs` uses."""

    def __init__(self, reader):
        self.reader = reader

    async def request(self, request):
        return self.reader.outgoing_path(request.receipt_id, request.count, lambda: None)


async def test_every_node_creates_valid_receipt_proofs_before_and_after_committee_changes():
    world = make_world(1, second_epoch=frozenset({0, 1, 2, 3}))
    run_past_epoch(world, 2)
    committees, proofs = set(), 0
    for node in world.nodes:
        readers = {shard: ShardReader(executor) for shard, executor in node.executors.items()}
        store = NodeStore(node.store.database, world.genesis.root, "memory")
        made = ReceiptProofs(node.core, {shard: Link(reader) for shard, reader in readers.items()}, store)
        for reader in readers.values():
            recorded = reader.resolve("finalized").result.number
            for height in range(recorded + 1):
                for sent in reader.outgoing_in(reader.block(height).hash):
                    proof = await made.prove(sent)
                    proven = verify_receipt_proof(proof.encode(), world.genesis, node.core.context.scheme)
                    assert (proven.id, proven.receipt.nonce) == (sent.id, sent.nonce)
                    committees.add(proven.committees)
                    proofs += 1
            unrecorded = [reader.outgoing_in(reader.block(h).hash) for h in range(recorded + 1, reader.resolve("latest").result.number + 1)]
            for sent in (one for many in unrecorded for one in many):
                assert await made.prove(sent) is None
    assert proofs > 10 * len(world.nodes)
    assert {1, 3} <= committees, "before the changes and after them"
    other = world.genesis.model_copy(update={"timestamp": world.genesis.timestamp + 1})
    with pytest.raises(InvalidProof):
        verify_receipt_proof(proof.encode(), type(other).model_validate(other.model_dump()), node.core.context.scheme)

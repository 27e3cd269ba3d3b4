"""In-memory shards that lack their oldest blocks, as after a state sync, or their newest."""

from node.backend.values import BlockRef, Heads
from node.executors.requests.calls import Logs
from primitives.errors import InvalidQuery, QueryReason
from tests.node.rpc.fake import BASE_FEE, FakeNode, FakeShard

BEGINS = "the history of this node begins at block 8"


class LateShard(FakeShard):
    """A shard that has only the blocks from `first` to 10."""

    def __init__(self, first: int = 8) -> None:
        super().__init__()
        self._first = first
        self.receipts = {hash: receipt for hash, receipt in self.receipts.items() if receipt.transaction.block_number >= first}

    def _answer(self, request):
        asked = request.wanted.first if isinstance(request, Logs) else getattr(request, "selector", None)
        if isinstance(asked, int) and asked < self._first:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS, BEGINS)
        return super()._answer(request)

    def _find(self, selector):
        found = super()._find(selector)
        return None if found is None or self.blocks.index(found) < self._first else found


class LaggingShard(FakeShard):
    """A shard that has only the blocks from 0 to `head`."""

    def __init__(self, head: int = 3) -> None:
        super().__init__()
        del self.blocks[head + 1 :]
        self.receipts = {hash: receipt for hash, receipt in self.receipts.items() if receipt.transaction.block_number <= head}

    def heads(self) -> Heads:
        head = BlockRef(len(self.blocks) - 1, self.blocks[-1].hash)
        return Heads(head, head, head, BASE_FEE, BASE_FEE)


def late_node(first: int = 8) -> FakeNode:
    node = FakeNode()
    node.shards = [LateShard(first), LateShard(first)]
    return node

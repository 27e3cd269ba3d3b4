"""One state on both engines, for calls and transactions with random gas limits."""

import collections
import random

import msgspec

from primitives.forks import FORKS, genesis_times
from shard.engine.reference import ReferenceEngine
from shard.views import CallRequest, TraceConfig, big
from tests.shard.engine.fast.both import no_meter
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.support import Shard, address

NETWORKS = tuple({"rules_version": 3, **genesis_times(fork)} for fork in FORKS)
"""Genesis parameters for each fork."""
OSAKA, AMSTERDAM = NETWORKS[1:3]
GAS_MAX = 1_000_000
BLOCK_TRANSACTIONS = 5


class Twins:
    """Runs the same calls and transactions on both engines, and asserts that the results are equal."""

    def __init__(self, chance: random.Random, origin: Shard) -> None:
        """Start from a copy of the state of `origin`, in a random fork."""
        self.chance, fork = chance, chance.choice(NETWORKS)
        self.shards = [Shard(engine=engine, **fork) for engine in (ReferenceEngine, NativeEngine)]
        for shard in self.shards:
            shard.nodes.update(origin.nodes)
            shard.root, shard.height, shard.nonces = origin.root, origin.height, dict(origin.nonces)
        fast = self.shards[1].engine
        if chance.random() < 0.5:
            fast.inherit_caches()
        self.seen: collections.Counter[str] = collections.Counter()
        """Number of compared calls and transactions by their outcome."""
        self._pending: list = []

    def compare(self, sender: int, to: bytes, data: bytes, value: int = 0) -> None:
        """Compare a call that may run out of gas at a random instruction, and then queue the same call as a transaction."""
        chance, fast = self.chance, self.shards[1]
        request = CallRequest(address(sender), to, GAS_MAX, big(0), big(value), data)
        needed = fast.engine.call(fast.root, fast.context(), request).gas_needed
        least = 21_000 + 64 * len(data)
        limits = (chance.randint(least, max(least, needed)), max(least, needed + chance.randint(-300, 3000)))
        request = msgspec.structs.replace(request, gas=chance.choice(limits))
        if chance.random() < 0.2:
            config = TraceConfig("callTracer", with_log=True)
            reference, ours = (shard.engine.trace_call(shard.root, shard.context(), request, config, no_meter) for shard in self.shards)
        else:
            reference, ours = (shard.engine.call(shard.root, shard.context(), request, no_meter) for shard in self.shards)
            self.seen[ours.error or "success"] += 1
        assert reference == ours, (request, reference, ours)
        self._pending.append((sender, to, value, data, chance.choice(limits) if chance.random() < 0.2 else GAS_MAX))
        if len(self._pending) == BLOCK_TRANSACTIONS:
            self.mine()

    def mine(self) -> None:
        """Execute the queued transactions in one block, and compare all its results, including the trie nodes."""
        blocks, meter = [shard.begin() for shard in self.shards], self.chance.choice((None, no_meter))
        for call in self._pending:
            reference, ours = (shard.send(block, *call, meter) for shard, block in zip(self.shards, blocks, strict=True))
            assert reference == ours, (call, reference, ours)
            self.seen["mined" if ours.status else "mined as failed"] += 1
        self._pending.clear()
        assert self.shards[0].finish(blocks[0]) == self.shards[1].finish(blocks[1])

    def finish(self) -> collections.Counter[str]:
        """Mine the last block. Return `seen`, with the number of native messages added."""
        self.mine()
        return self.seen + collections.Counter(native=self.shards[1].engine.counts.messages)

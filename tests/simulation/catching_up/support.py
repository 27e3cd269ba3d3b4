"""A node that catches up over a slow link, and histories that make this hard."""

from unittest import mock

from node.core.records import certificate_key
from node.core.sync.runs import size_bytes
from p2p.messages import Blocks, CheckpointPage
from shardnet.simulator.links.download import Download
from shardnet.simulator.links.transport import LimitedTransport
from shardnet.simulator.links.wires import MBIT, Bandwidth
from tests.simulation.test_recovery import SHARD, height, run, started

CUT_MS = 10_000
"""Time after which a peer of release 0.6.0 cuts a response off."""


class SlowLink(LimitedTransport):
    """Gives one node 1 Mbit/s. Its blocks and checkpoints are padded on the wire, which is cheaper than building large ones."""

    def __init__(self, world, node, *, chain=SHARD, large=(), block_bytes=0, checkpoint_bytes=0, cuts=False):
        super().__init__(world, lambda index: Bandwidth(MBIT, MBIT) if index == node.index else Bandwidth(100 * MBIT, 100 * MBIT))
        world.transport = self
        self._node = node
        self._cuts = cuts
        self._chain = chain
        self._large = large
        self._block_bytes = block_bytes
        self._checkpoint_bytes = checkpoint_bytes
        self.received_bytes = 0

    def size_bytes(self, blocks):
        """Return the padded size of fetched blocks, in place of the node's own measure."""
        stored = self._world.nodes[0].core.beacon.root_at
        own = [block for block in blocks if (stored(block.info.height) == block.info.root) == (self._chain != SHARD)]
        return size_bytes(blocks) + sum(self._block_bytes for block in own if block.info.height in self._large)

    def _padding_bytes(self, request, response):
        if isinstance(response, Blocks) and request.chain == self._chain:
            decode = self._world.nodes[0].core.chain(self._chain).decode
            return sum(self._block_bytes for data in response.blocks if decode(data).height in self._large)
        return self._checkpoint_bytes if isinstance(response, CheckpointPage) and response.checkpoint else 0

    def _start(self, exchange, delay_ms, request_id):
        stop = super()._start(exchange, delay_ms, request_id)
        if exchange.client is self._node:
            download = self._downloads[self._node.index][-1]
            download._send_back = lambda response, delay_ms: self._send_padded(download, response, delay_ms)
            if self._cuts:
                self._node.clock.later(CUT_MS, download.fail)
        return stop

    def _send_padded(self, download, response, delay_ms):
        padding_bytes = 0 if download.server.peer_fault == "drips" else self._padding_bytes(download.request, response)
        with mock.patch.object(download, "_send", lambda size, on_sent: Download._send(download, size + padding_bytes, on_sent)):
            Download._send_back(download, response, delay_ms)

    def _on_frame(self, source, target, message, size_bytes):
        self.received_bytes += size_bytes if target == self._node.index and message.is_bulk else 0
        super()._on_frame(source, target, message, size_bytes)


def left_behind(blocks, peers=3):
    """Return a network of one validator and observers, and its last node, which has been stopped since the first few of `blocks`."""
    world = started(epoch_length=1000, nodes=1, observers=peers)
    joiner = world.nodes[-1]
    world.stop(joiner)
    assert run(world, 10 * blocks, lambda: all(height(node, chain) > blocks for node in world.nodes[:-1] for chain in (0, 1)))
    return world, joiner


def forget_finalizations(world, chain, heights):
    """Make the stores look as if the blocks at these heights had only been notarized."""
    for node in world.nodes:
        node.store.database.write_batch([(certificate_key(chain, number), None) for number in heights], sync=True)


def replays(world, joiner, chain, goal, seconds):
    """Start a node, and return whether it reaches a height in time, without ever deciding to skip."""
    world.start(joiner)
    run(world, seconds, lambda: height(joiner, chain) >= goal or any(each.sync.must_skip for each in joiner.core.chains))
    return height(joiner, chain) >= goal

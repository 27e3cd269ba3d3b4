"""The two state sync bugs of release 0.3.0, as patches. `mutations` looks for them in random networks."""

import contextlib
from unittest import mock

from node.driver import state_sync
from node.driver.outgoing_sync import OutgoingSync
from node.driver.shard_rotation import RETRY_SECONDS, ShardRotation
from node.driver.trie_download import EMPTY_RESPONSES_MAX
from p2p.messages import AncestryOf
from primitives.headers import ShardHeader
from shard.sync.nodes import Kind


def root_node_suffices():
    """Give up a shard's database as soon as a peer serves the root node of the crosslinked state."""

    async def is_root_served(rotation, shard):
        peers = rotation._state_sync._peers
        _, ancestry = await peers.request(AncestryOf(shard, rotation._core.beacon.final_state.shards[shard].hash))
        if ancestry is None:
            return False
        _, nodes = await peers.state_of(shard, ((Kind.ACCOUNTS.value, ShardHeader.decode(ancestry.headers[0]).state_root),))
        return bool(nodes)

    async def replace(self, chain):
        if chain.forks.is_outdated or await is_root_served(self, chain.number):
            await self._give_up(chain.number, False, chain.tree.head.info.height)
        else:
            await self._runtime.sleep(RETRY_SECONDS)

    return mock.patch.object(ShardRotation, "_replace", replace)


@contextlib.contextmanager
def receipts_given_up():
    """End a state sync without the undelivered receipts after a few failed requests, and never ask for them again."""
    with (
        mock.patch.object(state_sync, "RECEIPT_ATTEMPTS_MAX", EMPTY_RESPONSES_MAX + 1),
        mock.patch.object(OutgoingSync, "complete", mock.AsyncMock()),
    ):
        yield

"""State sync: downloads a shard's state at a final block, and its undelivered receipts, instead of replaying all blocks.

Peers are not trusted: the beacon chain names the block, and `shard.sync` verifies the state against it
(docs/reference/protocol/beacon.md#sync-and-restart).
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

import trio

from node.core.core import Core
from node.core.effects import Admit
from node.core.history.bounds import can_join, names_its_committee
from node.core.receipts.channels import InboundChannel
from node.driver.peer_client import PAUSE_SECONDS, PeerClient
from node.driver.trie_download import EMPTY_RESPONSES_MAX, Parts, fetch_all
from node.executors.executor import Executor
from node.executors.requests import work
from p2p.messages import Ancestry, AncestryOf, BundleByNonce, Pooled, TransactionBatch
from primitives.errors import InvalidBlock, InvalidEncoding, InvalidReceipts, Reason, Unavailable
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.log_events import LogEvent
from primitives.receipts import Bundle, Summary
from primitives.types import ZERO_ROOT
from shard.results import HeadInfo, JoinStep

BLOCKS_BEHIND_MAX = 128
"""A state sync starts again if the shard's latest crosslink is more than this many blocks ahead of the downloaded state.

After `ROUNDS_MAX` downloads, the node accepts the state however old it is.
"""
ROUNDS_MAX = 4
POOL_PAGES_MAX = 256
LOG_SHARE = 0.1
"""Progress is logged each time this fraction of the accounts has been downloaded."""

_LOG = logging.getLogger("shardnet.node")


class _NotServedError(Exception):
    """A state sync must restart: no peer serves the state being downloaded, or its block header names the wrong committee."""


@dataclass(slots=True)
class Progress:
    """Progress of one shard's state sync."""

    height: int
    """Height of the block whose state is being downloaded."""
    nodes: int = 0
    share: float = 0.0
    """Fraction of the accounts downloaded so far, from 0 to 1."""


class StateSync:
    """Downloads a shard's state, undelivered receipts and pooled transactions from peers."""

    def __init__(
        self, core: Core, peers: PeerClient, observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None], admit: Callable[[Admit], None],
    ) -> None:  # fmt: skip
        self._core, self._peers, self._observe, self._penalize, self._admit = core, peers, observe, penalize, admit
        self.progress: dict[int, Progress] = {}

    async def bring(self, shard: int, link: Executor) -> HeadInfo:
        """Sync a shard to a recent final block, retrying until it succeeds. Return the executor's new head."""
        rounds = 0
        try:
            while True:
                try:
                    head = await link.request(work.Head())
                    if head.result.number:
                        return head  # The executor finished the sync but exited before responding.
                    height, summary = await self._begin(shard, link)
                    await self._fetch_state(shard, link)
                    rounds += 1
                    if self._newest(shard)[0] - height > BLOCKS_BEHIND_MAX and rounds < ROUNDS_MAX:
                        continue
                    # Fetch the receipts first: if the node stops in between, it restarts the sync and fetches them again.
                    await self._fetch_receipts(shard, link, summary)
                    while (ended := await link.request(work.EndJoining())) is None:
                        pass
                except (Unavailable, _NotServedError) as error:
                    _LOG.warning(LogEvent("state_sync_begins_again", shard=shard, reason=error or "no peer has the state"))
                    await trio.sleep(PAUSE_SECONDS)
                else:
                    _LOG.info(LogEvent("state_synced", shard=shard, height=ended.result.number, nodes=self.progress[shard].nodes))
                    return ended
        finally:
            self.progress.pop(shard, None)

    def _newest(self, shard: int) -> tuple[int, bytes]:
        state = self._core.beacon.final_state
        return state.shards[shard].height, state.shards[shard].hash

    async def _begin(self, shard: int, link: Executor) -> tuple[int, Summary]:
        """Start a state sync. Return the latest crosslinked height, and the cross-shard message counters (`Summary`) one block earlier.

        The sync downloads the state of that earlier block. The node then executes the crosslinked block itself, to learn its transactions.
        """
        while True:
            height, root = self._newest(shard)
            is_possible = can_join(self._core.context.read, self._core.beacon.final_state, shard)
            peer, response = await self._peers.request(AncestryOf(shard, root)) if is_possible else ("", None)
            if isinstance(response, Ancestry):
                try:
                    await link.request(work.BeginJoining(root, response.headers, response.summary.encode()))
                except (InvalidBlock, InvalidEncoding) as error:
                    self._penalize(peer, error.reason)
                    continue
                self._check_instance(shard, ShardHeader.decode(response.headers[1]))
                progress = self.progress.setdefault(shard, Progress(height - 1))
                progress.height, progress.share = height - 1, 0.0
                return height, response.summary
            await trio.sleep(PAUSE_SECONDS)

    def _check_instance(self, shard: int, header: ShardHeader) -> None:
        """Check that a shard header names the right committee for its height. Raise _NotServedError if it does not.

        Consensus resumes with that committee after the state sync. The peer is not penalized for a mismatch, because this node's own record
        of committee changes may be out of date.
        """
        if not names_its_committee(self._core.context.scan, shard, header):
            raise _NotServedError(f"block {header.number} names another committee than the beacon chain")

    async def _fetch_state(self, shard: int, link: Executor) -> None:
        """Download the whole state of the target block.

        Raises:
            Unavailable: the executor exited and lost its progress, or the block's state is invalid.
            _NotServedError: no peer has the state.
        """

        async def take(requested: Parts, nodes: bytes, requests: int) -> JoinStep:
            try:
                return await link.request(work.Join(requested, nodes, requests))
            except InvalidBlock as error:
                raise Unavailable(f"the block's state is invalid: {error.message}") from error

        last = await fetch_all(take, partial(self._peers.state_of, shard), self._penalize, partial(self._report_progress, shard))
        if last is None:
            raise _NotServedError
        self._report_progress(shard, last)

    def _report_progress(self, shard: int, step: JoinStep) -> None:
        progress = self.progress[shard]
        if step.nodes > progress.nodes:
            self._observe("state_nodes", {"shard": str(shard)}, step.nodes - progress.nodes)
        if step.share // LOG_SHARE > progress.share // LOG_SHARE:
            _LOG.info(LogEvent("state_sync", shard=shard, height=progress.height, percent=int(100 * step.share), nodes=step.nodes))
        progress.nodes, progress.share = step.nodes, step.share

    async def _fetch_receipts(self, shard: int, link: Executor, summary: Summary) -> None:
        """Download a shard's undelivered outgoing receipts now, because peers delete them when they stop hosting the shard."""
        form = self._core.context.parameters.receipt_form
        for destination, sent in enumerate(summary.outgoing):
            state = self._core.beacon.final_state
            channel = InboundChannel(shard, destination, form, taken := state.recorded_in(shard, destination), taken)
            channel.advance_target(sent, 0)
            empty = 0
            while (gap := channel.gap()) is not None and empty <= EMPTY_RESPONSES_MAX:
                peer, response = await self._peers.request(BundleByNonce(shard, destination, *gap))
                try:
                    if isinstance(response, Bundle) and channel.offer(response, 0):
                        await link.request(work.KeepOutgoing(response.encode()))
                        empty = 0
                        continue
                except InvalidReceipts as error:
                    self._penalize(peer, error.reason)
                empty += 1
                await trio.sleep(PAUSE_SECONDS)
                # Peers delete the receipts that have been delivered meanwhile, and serve no part of a requested range.
                channel.advance_base(self._core.beacon.final_state.recorded_in(shard, destination))
            if gap is not None:
                self._observe("limit_hits", {"limit": "receipts_not_served"}, 1)

    async def fetch_pool(self, shard: int) -> None:
        """Fetch one peer's pooled transactions for a shard, and validate them like gossip."""
        for peer in self._peers.of(shard)[:3]:
            after: bytes = ZERO_ROOT
            for _ in range(POOL_PAGES_MAX):
                response = await self._peers.exchange(peer, Pooled(shard, after))
                if not isinstance(response, TransactionBatch) or not response.transactions:
                    break
                self._admit(Admit(shard, peer, response.transactions))
                after = keccak256(response.transactions[-1])
            if after != ZERO_ROOT:
                return

"""Brings a shard here from its peers: the state of a final block, and what outlives committees, in place of all blocks since genesis.

Nothing that a peer says is believed: `shard.sync` proves the state, and the beacon chain names the block (PROTOCOL 8).
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

import trio

from node.core.core import Core
from node.core.effects import Admit
from node.core.receipts.channels import InboundChannel
from node.core.records import Opening, instance_key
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
"""If the shard has gone on by more blocks meanwhile, the state of its newest block is fetched, as far as it differs."""
ROUNDS_MAX = 4
POOL_PAGES_MAX = 256
LOG_SHARE = 0.1
"""Part of the accounts between two lines in the log."""

_LOG = logging.getLogger("shardnet.node")


class _NotServedError(Exception):
    """No peer has the state of this block any more, or the block is forged."""


@dataclass(slots=True)
class Progress:
    """How far one shard is."""

    height: int
    """Of the block whose state is fetched."""
    nodes: int = 0
    share: float = 0.0
    """Part of all accounts that is here."""


class StateSync:
    """Fetches shards for one node."""

    def __init__(
        self, core: Core, peers: PeerClient, observe: Callable[[str, Mapping[str, str], float], None], penalize: Callable[[str, Reason], None],
        admit: Callable[[Admit], None],
    ) -> None:  # fmt: skip
        """`peers` are asked; `admit` takes transactions that wait."""
        self._core, self._peers, self._observe, self._penalize, self._admit = core, peers, observe, penalize, admit
        self.progress: dict[int, Progress] = {}
        """By shard that is on its way here."""

    async def bring(self, shard: int, link: Executor) -> HeadInfo:
        """Brings the state of a block that is final and near the newest one. Returns the head that the executor then has."""
        rounds = 0
        try:
            while True:
                try:
                    head = await link.request(work.Head())
                    if head.result.number:
                        return head  # the executor ended after it had begun with the block, and before it said so
                    height, summary = await self._begin(shard, link)
                    await self._fetch_state(shard, link)
                    rounds += 1
                    if self._newest(shard)[0] - height > BLOCKS_BEHIND_MAX and rounds < ROUNDS_MAX:
                        continue
                    # first the receipts: a node that ends in between begins again, and asks for them again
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
        """Chooses the block before the newest one that is crosslinked. That one is executed here, so that its transactions are known.

        Returns the height of the newest one, and the Summary of the block before it.
        """
        while True:
            height, root = self._newest(shard)
            peer, response = await self._peers.request(AncestryOf(shard, root))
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
        """The core goes on in the instance that a header names, so it must be the one that the beacon chain had open for its height.

        Raises:
            _NotServedError: it is another. No peer is blamed, because the newest openings may not be stored here yet.
        """
        openings = map(Opening.decode, self._core.context.scan(instance_key(shard)).values())
        epoch = max((opening.members.epoch for opening in openings if opening.base_height < header.number), default=0)
        if header.number and header.extra().epoch != epoch:
            raise _NotServedError(f"block {header.number} is not of instance {epoch}")

    async def _fetch_state(self, shard: int, link: Executor) -> None:
        """Fetches all of the state.

        Raises:
            Unavailable: the executor was lost, and no longer knows what it was at. Or the block names a state that is none.
            _NotServedError: no peer has the state.
        """

        async def take(requested: Parts, nodes: bytes, requests: int) -> JoinStep:
            try:
                return await link.request(work.Join(requested, nodes, requests))
            except InvalidBlock as error:
                raise Unavailable(f"the block names a state that is none: {error.message}") from error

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
        """Receipts that the shard has sent and their destination has not taken in: those who have them may soon give the shard up."""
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
            if empty:
                self._observe("limit_hits", {"limit": "receipts_not_served"}, 1)

    async def fetch_pool(self, shard: int) -> None:
        """Asks one peer for the transactions that wait; each checks them as if they had been gossiped."""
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

"""State sync: downloads a shard's state at a final block, and its undelivered receipts, instead of replaying all blocks.

Peers are not trusted: the beacon chain names the block, and `shard.sync` verifies the state against it
(docs/reference/protocol/beacon.md#sync-and-restart). The daemon and the simulator both run this module.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from itertools import takewhile

from node.core.core import Core
from node.core.effects import Admit
from node.core.history.bounds import can_join, names_its_committee
from node.driver.block_work import ExecutorClient
from node.driver.outgoing_sync import OutgoingSync
from node.driver.peer_client import PAUSE_SECONDS, PeerClient
from node.driver.trie_download import Parts, fetch_all
from node.executors.requests import work
from p2p.messages import Ancestry, AncestryOf, Pooled, TransactionBatch
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, Reason, Unavailable
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import Summary
from primitives.support.log_events import LogEvent
from primitives.types import ZERO_ROOT
from shard.results import HeadInfo, JoinStep

BLOCKS_BEHIND_MAX = 128
"""A state sync starts again if the shard's latest crosslink is more than this many blocks ahead of the downloaded state.

After `ROUNDS_MAX` downloads, the node accepts the state however old it is.
"""
ROUNDS_MAX = 4
RECEIPT_ATTEMPTS_MAX = 3
POOL_PAGES_MAX = 256
POOL_TIMEOUT_SECONDS = 60.0
"""Time after which no further page of a newly hosted shard's pending transactions is requested."""
POOL_BYTES_PER_SECOND_MIN = 16 * 1024
"""Each page extends `POOL_TIMEOUT_SECONDS` by the time that it would take at this rate."""
CROSSLINK_WAIT_SECONDS = 10.0
"""Time to wait for a crosslinked block that this node can get and execute. After that, state sync downloads its post-state."""
LOG_SHARE = 0.1
"""Progress is logged each time this fraction of the accounts has been downloaded."""

_LOG = logging.getLogger("shardnet.node")


class _NotServedError(Exception):
    """Raised when a state sync must restart: no peer has the target state, or its block is from the wrong committee."""


@dataclass(slots=True)
class Progress:
    """Progress of one shard's state sync."""

    height: int
    """Height of the block whose state is being downloaded."""
    advanced_at: float
    """Time of the last progress, in seconds."""
    obstacle: str = ""
    """The reason why the sync does not advance, if it is known."""
    crosslink: bytes = b""
    """Hash of the crosslinked block that the target was chosen for."""
    nodes: int = 0
    share: float = 0.0
    """Fraction of the accounts downloaded so far, from 0 to 1."""


class StateSync:
    """Downloads a shard's state, undelivered receipts and pooled transactions from peers."""

    def __init__(
        self,
        core: Core,
        peers: PeerClient,
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
        admit: Callable[[Admit], None],
    ) -> None:
        self._core = core
        self._peers = peers
        self._observe = observe
        self._penalize = penalize
        self._admit = admit
        self._runtime = peers.runtime
        self.progress: dict[int, Progress] = {}
        self.paused: dict[int, str] = {}
        """For each shard whose download waits for disk space, the cause and the remedy."""
        self.outgoing = OutgoingSync(core, peers, observe, penalize)
        self._tried: dict[int, bytes] = {}
        """For each shard, the hash of the last crosslinked block whose parent was not served, or has been synced to."""

    async def bring(
        self, shard: int, link: ExecutorClient, is_wanted: Callable[[], bool] = lambda: True, above: int = 0
    ) -> HeadInfo | None:
        """Sync a shard's state to a recent final block, retrying while `is_wanted()`. Return the new head, or None if abandoned.

        `link` has a database at genesis. `above` is the height of a state that the node already has in another database.
        """
        rounds = 0
        progress = Progress(max(0, self._newest(shard)[0] - 1), self._runtime.now())
        self.progress[shard] = progress
        try:
            while is_wanted():
                try:
                    head = await link.request(work.Head())
                    if head.result.number:
                        return head  # The executor finished the sync but exited before responding.
                    summary = await self._begin(shard, link, above)
                    if summary is None:
                        await self._runtime.sleep(PAUSE_SECONDS)
                        continue
                    await self._fetch_state(shard, link, is_wanted)
                    rounds += 1
                    if self._newest(shard)[0] - progress.height > BLOCKS_BEHIND_MAX and rounds < ROUNDS_MAX:
                        continue
                    # Fetch the receipts first: the last committee deletes its copies once this node's committee has taken over.
                    await self._fetch_receipts(shard, link, summary)
                    while (ended := await link.request(work.EndJoining())) is None:
                        progress.advanced_at = self._runtime.now()
                except (Unavailable, _NotServedError) as error:
                    progress.obstacle = str(error)
                    _LOG.warning(LogEvent("state_sync_begins_again", shard=shard, reason=error))
                    await self._runtime.sleep(PAUSE_SECONDS)
                else:
                    self._tried[shard] = progress.crosslink
                    _LOG.info(LogEvent("state_synced", shard=shard, height=ended.result.number, nodes=progress.nodes))
                    return ended
            return None
        finally:
            self.progress.pop(shard, None)

    def problems(self, timeout_seconds: float) -> list[str]:
        """Return one sentence for each state sync that is paused, or has not advanced for `timeout_seconds`."""
        paused = [f"the state download of shard {shard} waits for disk space; {why}" for shard, why in sorted(self.paused.items())]
        stalled = [
            f"the state download of shard {shard} has made no progress for {seconds:.0f} s; {progress.obstacle or 'peers do not respond'}"
            for shard, progress in sorted(self.progress.items())
            if (seconds := self._runtime.now() - progress.advanced_at) >= timeout_seconds and shard not in self.paused
        ]
        return paused + stalled + self.outgoing.problems(timeout_seconds)

    def _newest(self, shard: int) -> tuple[int, bytes]:
        state = self._core.beacon.final_state
        return state.shards[shard].height, state.shards[shard].hash

    async def _begin(self, shard: int, link: ExecutorClient, above: int) -> Summary | None:
        """Choose the block whose state to download, and start the sync. Return that block's `Summary`, or None to be called again later.

        The first choice is the parent of the newest crosslinked block. If that has failed before, needs pruned beacon blocks or is not
        higher than `above`, wait up to `CROSSLINK_WAIT_SECONDS` for a newer crosslink. If none arrives, use the crosslinked block itself.
        """
        state = self._core.beacon.final_state
        progress = self.progress[shard]
        height, root = self._newest(shard)
        is_direct = self._tried.get(shard) == root or 0 < height - 1 <= above or not can_join(self._core.context.read, state, shard)
        if is_direct and self._runtime.now() - progress.advanced_at < CROSSLINK_WAIT_SECONDS:
            return None
        peer, response = await self._peers.request(AncestryOf(shard, root))
        if not isinstance(response, Ancestry):
            progress.obstacle = f"no peer serves block {height}: connect a node that hosts this shard and is at its head"
            return None
        summary = state.shards[shard].summary if is_direct else response.summary
        try:
            await link.request(work.BeginJoining(root, response.headers, summary.encode(), is_direct))
        except (InvalidBlock, InvalidEncoding) as error:
            if not is_direct and error.reason is BlockReason.BAD_BODY and summary == state.shards[shard].summary:
                self._tried[shard] = root  # The peer may have nothing older than the crosslinked block.
            else:
                self._penalize(peer, error.reason)
            return None
        if not is_direct:
            self._check_instance(shard, ShardHeader.decode(response.headers[1]))
        progress.height = height - (not is_direct)
        progress.crosslink = root
        progress.share = 0.0
        progress.obstacle = ""
        return summary

    def _check_instance(self, shard: int, header: ShardHeader) -> None:
        """Raise _NotServedError if a shard header names a different committee than the beacon chain records for its height.

        The peer that sent the header is not penalized, because this node's copy of the beacon chain may be out of date.
        """
        if not names_its_committee(self._core.context.scan, shard, header):
            raise _NotServedError(f"block {header.number} has a different committee than the beacon chain records")

    async def _fetch_state(self, shard: int, link: ExecutorClient, is_wanted: Callable[[], bool]) -> None:
        """Download the whole state of the target block.

        Raises:
            Unavailable: the executor exited and lost its progress, or the block's state is invalid.
            _NotServedError: no peer has the state.
        """

        async def take(requested: Parts, nodes: bytes, requests: int) -> JoinStep:
            if not is_wanted():
                raise Unavailable("state sync was cancelled, because the node no longer needs this state")
            try:
                return await link.request(work.Join(requested, nodes, requests))
            except InvalidBlock as error:
                raise Unavailable(f"the state downloaded for shard {shard} is invalid: {error.message}") from error

        fetch = partial(self._peers.state_of, shard)
        report = partial(self._report_progress, shard)
        last = await fetch_all(take, fetch, self._penalize, report, self._runtime)
        if last is None:
            self._tried[shard] = self.progress[shard].crosslink
            raise _NotServedError("state sync failed: no peer has the state of the target block")
        self._report_progress(shard, last)

    def _report_progress(self, shard: int, step: JoinStep) -> None:
        progress = self.progress[shard]
        if step.nodes > progress.nodes:
            progress.advanced_at = self._runtime.now()
            self._observe("state_nodes", {"shard": str(shard)}, step.nodes - progress.nodes)
        if step.share // LOG_SHARE > progress.share // LOG_SHARE:
            _LOG.info(LogEvent("state_sync", shard=shard, height=progress.height, percent=int(100 * step.share), nodes=step.nodes))
        progress.nodes = step.nodes
        progress.share = step.share

    async def _fetch_receipts(self, shard: int, link: ExecutorClient, summary: Summary) -> None:
        """Try to download a shard's undelivered outgoing receipts before the node follows it. `OutgoingSync.complete` fetches any rest."""
        for _ in range(RECEIPT_ATTEMPTS_MAX):
            if await self.outgoing.fetch(shard, link, summary.outgoing) is None:
                return
            await self._runtime.sleep(PAUSE_SECONDS)

    async def fetch_pool(self, shard: int) -> None:
        """Fetch one peer's pooled transactions for a shard, and validate them like gossip."""
        deadline = self._runtime.now() + POOL_TIMEOUT_SECONDS
        after: dict[str, bytes] = {}  # Each peer has its own order of transactions.

        async def fetch(peer: str) -> tuple[bytes, ...] | None:
            response = await self._peers.exchange(peer, Pooled(shard, after.get(peer, ZERO_ROOT)))
            return (response.transactions or None) if isinstance(response, TransactionBatch) and shard in self._core.shards else None

        def has_time(peer: str) -> bool:
            return self._runtime.now() < deadline

        peers = self._peers.of(shard)[:3]
        for _ in range(POOL_PAGES_MAX):
            page = await self._peers.first(shard, takewhile(has_time, peers), fetch)
            if page is None:
                return
            self._admit(Admit(shard, page.peer, page.data))
            after[page.peer] = keccak256(page.data[-1])
            deadline += sum(map(len, page.data)) // POOL_BYTES_PER_SECOND_MIN
            peers = [page.peer]

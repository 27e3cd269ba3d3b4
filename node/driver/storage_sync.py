"""Copies the storage of contracts that move to a hosted shard (docs/reference/protocol/receipts.md#contract-moves).

Copying starts when a move is requested. Trie nodes are fetched by hash from a local executor, or from peers that host either shard.
If the source shard is not hosted here, the node learns of upcoming moves from peers. Peers may lie, so those downloads share a byte budget.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Awaitable, Callable, Mapping
from itertools import cycle
from typing import TypeVar

import trio

from node.core.core import Core
from node.driver.peer_client import PAUSE_SECONDS, PeerClient
from node.driver.trie_download import Parts, fetch_all
from node.executors.executor import Executor
from node.executors.requests import work
from p2p.messages import STATE_BYTES_MAX
from primitives.errors import Reason, Unavailable
from primitives.support.log_events import LogEvent
from shard.results import CopyState, CopyStep, Leaving, RequiredStorage

COPIES_MAX = 8
"""Maximum number of concurrent storage downloads per shard, for contracts that move there from another shard."""
EARLY_COPIES_MAX = 4
"""A contract's storage is prefetched, ahead of its move to a shard, only if that shard has fewer than this many downloads running.

This is below `COPIES_MAX`, so that moves that a peer announces falsely cannot crowd out the downloads for real moves.
"""
UNPROVEN_BYTES_MAX = 256 * 1024 * 1024
"""Download budget in bytes for prefetching contract storage when only a peer's word says that the contract will move to our shard.

When the budget is spent, the node waits for a contract to move before downloading its storage.
"""
UNPROVEN_BYTES_PER_DAY = 32 * 1024 * 1024
"""Daily refill of `UNPROVEN_BYTES_MAX`, the budget for downloading contract storage on a peer's unverified word.

There is no refund when a contract does move as the peer said, because the peer may still have lied about the storage.
"""
RECOPY_BLOCKS = 8
"""A moving contract's storage is downloaded in advance. That copy is refreshed only if it is at least this many blocks old."""
REFRESH_BEFORE_MOVE_BLOCKS = 2
"""When a contract's move to another shard is at most this many blocks away, the prefetched copy of its storage is refreshed."""
POLL_PEERS_BLOCKS = 8
"""Every this many beacon blocks, the node asks its peers which contracts are about to move between shards.

It asks only about shards that it does not host. For a hosted shard, the local executor has the answer.
"""
REMEMBERED_MAX = 1024
"""Maximum size of two caches: contracts whose storage was already prefetched, and contracts whose storage the executor refused."""

_DAY_SECONDS = 86_400
_LOG = logging.getLogger("shardnet.node")
Key = TypeVar("Key")
Value = TypeVar("Value")


class StorageSync:
    """Downloads the storage of contracts that move between shards, and imports it into the destination shard's executor."""

    def __init__(
        self,
        core: Core,
        links: Mapping[int, Executor],
        peers: PeerClient,
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
        ask_leaving: Callable[[int], Awaitable[tuple[Leaving, ...]]],
    ) -> None:
        """Create the downloader. `ask_leaving` asks a peer which contracts are about to leave a shard. It must return () on failure."""
        self._core = core
        self._links = links
        self._peers = peers
        self._observe = observe
        self._penalize = penalize
        self._ask_leaving = ask_leaving
        self._turned = trio.Event()
        self._under_way: dict[tuple[int, RequiredStorage], trio.Event] = {}
        """The running downloads, as a map from (destination shard, contract storage) to an event that is set when the download ends."""
        self._copied: dict[tuple[int, bytes], int] = {}
        """Maps (destination shard, contract address) to the block height at which that contract's storage was last prefetched."""
        self._refused: dict[tuple[int, RequiredStorage], None] = {}
        self._next_place: dict[int, int] = {}
        """For each shard, the position in its list of arrived contracts that gets the next free download slot."""
        self._polling: set[int] = set()
        """The remote shards whose peers are being asked for moves. Further polls would pile up behind a slow response."""
        self._nursery: trio.Nursery | None = None
        self._refilled_at = -math.inf
        """The time, on trio's clock, at which the steadily refilling download budget (`UNPROVEN_BYTES_MAX`) will be full again."""

    def after_turn(self) -> None:
        """Wake the background task so that it checks for newly finalized blocks."""
        turned = self._turned
        self._turned = trio.Event()
        turned.set()

    async def run(self) -> None:
        """After each finalized block, look for contracts that are moving between shards. Run until cancelled."""
        looked_at: dict[int, bytes] = {}
        async with trio.open_nursery() as self._nursery:
            while True:
                heads = {chain.number: chain.tree.head.info for chain in self._core.chains}
                for chain, head in heads.items():
                    if looked_at.get(chain) == head.root:
                        continue
                    if chain != self._core.beacon.number:
                        self._nursery.start_soon(self._check_shard, chain, head.height)
                    elif head.height % POLL_PEERS_BLOCKS == 0:
                        self._nursery.start_soon(self._check_remote_shards, head.height)
                looked_at = {chain: head.root for chain, head in heads.items()}
                await self._turned.wait()

    async def bring(self, shard: int, parent: bytes, seconds_max: float) -> None:
        """Download the storage of newly arrived contracts that the block after `parent` needs. Wait for at most `seconds_max`."""
        with trio.move_on_after(seconds_max):
            try:
                wanted = (await self._links[shard].request(work.StorageUnderWay(parent))).arrived
            except (Unavailable, KeyError):
                wanted = ()  # The executor is restarting, or the shard was dropped.
            copies = self._begin_arrived(shard, wanted)
            if not copies:
                await trio.sleep(seconds_max)
            for copy in copies:
                await copy.wait()

    async def _check_shard(self, shard: int, height: int) -> None:
        try:
            found = await self._links[shard].request(work.StorageUnderWay(None))
        except (Unavailable, KeyError):
            return  # The next block triggers another check.
        self._begin_arrived(shard, found.arrived)
        self._prefetch(found.leaving, height, is_proven=True)

    async def _check_remote_shards(self, height: int) -> None:
        """Ask peers which contracts will soon leave the shards that this node does not host, and prefetch their storage."""
        for shard in range(self._core.context.parameters.shard_count):
            if shard not in self._links and shard not in self._polling:
                self._polling.add(shard)
                told = await self._ask_leaving(shard)
                self._polling.remove(shard)
                self._prefetch(tuple(one for one in told if one.storage.source == shard), height, is_proven=False)

    def _prefetch(self, leaving: tuple[Leaving, ...], height: int, *, is_proven: bool) -> None:
        """Prefetch the storage of contracts that will change shards, and refresh it just before the move. Unproven moves have a budget."""
        for one in leaving:
            place = one.target, one.storage.contract
            last = self._copied.get(place)
            if self._is_past_genesis(one.target) and (
                last is None or (one.blocks <= REFRESH_BEFORE_MOVE_BLOCKS and height - last >= RECOPY_BLOCKS)
            ):
                if not is_proven and not self._has_budget():
                    return
                if self._begin(one.target, one.storage, EARLY_COPIES_MAX, is_proven=is_proven) is not None:
                    _remember(self._copied, place, height)

    def _has_budget(self) -> bool:
        """Return whether any download budget is left for contract moves that only a peer has reported. If none is, emit a metric."""
        used = (self._refilled_at - trio.current_time()) * UNPROVEN_BYTES_PER_DAY / _DAY_SECONDS
        if max(used, 0) < UNPROVEN_BYTES_MAX:
            return True
        self._observe("limit_hits", {"limit": "unproven_storage_bytes_max"}, 1)
        return False

    def _spend(self, size: int) -> None:
        self._refilled_at = max(self._refilled_at, trio.current_time()) + size * _DAY_SECONDS / UNPROVEN_BYTES_PER_DAY

    def _is_past_genesis(self, shard: int) -> bool:
        """Return whether a hosted shard has blocks after genesis. Until then, prefetch nothing: state sync may need an empty database."""
        return any(chain.number == shard and chain.tree.head.info.height for chain in self._core.chains)

    def _begin_arrived(self, shard: int, arrived: tuple[RequiredStorage, ...]) -> list[trio.Event]:
        """Start or join the downloads for arrived contracts. Return an event for each running one.

        The contracts take turns at the free slots. Otherwise those whose storage nobody serves would retake all slots after each failure.
        """
        first = self._next_place.get(shard, 0)
        places = list(enumerate(arrived))
        copies = []
        for place, one in places[first:] + places[:first]:
            is_running = (shard, one) in self._under_way
            if (copy := self._begin(shard, one, COPIES_MAX)) is not None:
                copies.append(copy)
                if not is_running:
                    self._next_place[shard] = place + 1
        return copies

    def _begin(self, shard: int, wanted: RequiredStorage, copies_max: int, *, is_proven: bool = True) -> trio.Event | None:
        """Start or join the download of a contract's storage. Return an event that is set when the download ends.

        Return None if the executor has already rejected this storage, or if the shard has too many downloads running.
        """
        name = shard, wanted
        if name in self._under_way:
            return self._under_way[name]
        if name in self._refused or self._nursery is None:
            return None
        if sum(target == shard for target, _ in self._under_way) >= copies_max:
            self._observe("limit_hits", {"limit": "storage_copies_max"}, 1)
            return None
        ended = trio.Event()
        self._under_way[name] = ended
        self._nursery.start_soon(self._copy, shard, wanted, ended, is_proven)
        return ended

    async def _copy(self, shard: int, wanted: RequiredStorage, ended: trio.Event, is_proven: bool) -> None:
        contract = "0x" + wanted.contract.hex()
        try:
            last = await self._fetch(shard, wanted, is_proven)
            if last is None:
                _LOG.warning(LogEvent("storage_not_served", shard=shard, contract=contract, source=wanted.source))
                await trio.sleep(PAUSE_SECONDS)
            elif last.state is CopyState.REFUSED:
                _LOG.warning(LogEvent("storage_refused", shard=shard, contract=contract, source=wanted.source))
                self._observe("limit_hits", {"limit": "moved_storage_max"}, 1)
                _remember(self._refused, (shard, wanted), None)
            else:
                _LOG.info(LogEvent("storage_copied", shard=shard, contract=contract, nodes=last.nodes))
        except (Unavailable, KeyError):
            await trio.sleep(PAUSE_SECONDS)  # The executor is restarting, or the shard was dropped.
        finally:
            del self._under_way[shard, wanted]
            ended.set()

    async def _fetch(self, shard: int, wanted: RequiredStorage, is_proven: bool) -> CopyStep | None:
        link = self._links[shard]
        begins = True
        had = 0
        turns = cycle((wanted.source, wanted.source, wanted.source, shard))

        async def take(requested: Parts, nodes: bytes, requests: int) -> CopyStep:
            nonlocal begins, had
            is_first = begins
            begins = False
            if not is_proven:
                self._spend(len(nodes))
            step = await link.request(work.CopyStorage(wanted, requested, nodes, requests, is_first))
            self._observe("state_nodes", {"shard": str(shard)}, max(0, step.nodes - had))  # pruning may restart the count
            had = step.nodes
            return step

        async def fetch(requested: Parts) -> tuple[str, bytes]:
            home = self._links.get(wanted.source)
            if home is not None:
                try:
                    nodes = await home.request(work.StateParts(requested, STATE_BYTES_MAX))
                except Unavailable:
                    nodes = b""
                if nodes:
                    return "", nodes
            if not is_proven and not self._has_budget():
                return "", b""  # End the copy as if no peer had the rest.
            # The target shard's peers also have the storage once the contract has opened there.
            return await self._peers.state_of(next(turns), requested)

        return await fetch_all(take, fetch, lambda peer, reason: self._penalize(peer, reason) if peer else None, lambda step: None)


def _remember(known: dict[Key, Value], key: Key, value: Value) -> None:
    known.pop(key, None)
    known[key] = value
    if len(known) > REMEMBERED_MAX:
        del known[next(iter(known))]

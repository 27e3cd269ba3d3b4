"""Forwards JSON-RPC calls to peers. A call gets the answer of a hosting node, or an error that says to retry."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import takewhile

import msgspec
import trio

from node.core.core import Core
from node.core.sync.ranges import WALK_BLOCKS_MAX
from node.driver.failover import Failover
from node.driver.runtime import TRIO
from node.executors.rebuild_time import BatchDeadline, count_rebuild_since
from node.peers.forwarding.batch import ForwardedBatch, Preferences
from node.peers.forwarding.encoding import encode_call, first_batch
from node.peers.forwarding.exchange import RESPONSE_TIMEOUT_SECONDS, Exchanges, Miss, PeerNetwork
from node.peers.forwarding.hosts import Hosts
from node.peers.forwarding.kinds import kind_of
from node.peers.forwarding.large import is_too_large
from node.rpc.errors import BUSY, SERVER, TIMEOUT, PeerBusy, RpcError, Unhosted, batch_too_slow, is_overload, is_paused
from node.rpc.forwarding.shown import BUSY_WAIT_SECONDS_MAX, SEND, Shown
from node.rpc.limits import BATCH_TIMEOUT_SECONDS, SINGLE_RESPONSE_BYTES_MAX
from node.rpc.params.forms import data, parse_data
from p2p.messages import RPC_BODY_BYTES_MAX
from p2p.network import Observe
from primitives.errors import Reason
from primitives.hashing import keccak256

FORWARDED_MAX = 512
"""Maximum number of batches that are in flight, or wait until a peer has room."""
FIRST_PAUSE_SECONDS = 0.02
"""Pause before a batch is repeated at peers that were busy or behind. It doubles, up to `PAUSE_SECONDS_MAX`."""
PAUSE_SECONDS_MAX = 0.32
MAY_BE_ACCEPTED = "a peer may have accepted the transaction: send the same signed transaction again, not one with a new nonce"


class Forwarder:
    """The daemon's implementation of `node.rpc.remote_shards.RemoteShards`."""

    def __init__(self, network: PeerNetwork, core: Core, observe: Observe, penalize: Callable[[str, Reason], None]) -> None:
        self._core = core
        self._observe = observe
        self._beacon = core.context.parameters.beacon
        self.shown = [Shown(self._limit_hit) for _ in range(self._beacon + 1)]
        """For each chain, the record of what clients have been shown. The router shares these records."""
        self.serves: Callable[[int], bool] = lambda shard: shard in core.shards
        """Returns whether this node serves a shard's calls itself. The backend, which is created later, supplies it."""
        self._in_flight = 0
        self._preferences: defaultdict[int, Preferences] = defaultdict(Preferences)
        self._failover = Failover(TRIO, RESPONSE_TIMEOUT_SECONDS, lambda peer: self._limit_hit("rpc_response_timeout_seconds"))
        self._hosts = Hosts(network, core, Exchanges(network, self._beacon, observe, penalize), self.shown)

    @property
    def has_slow_links(self) -> bool:
        return self._core.context.has_slow_links

    def _limit_hit(self, limit: str) -> None:
        self._observe("limit_hits", {"limit": limit}, 1)

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        results: list[object] = []
        deadline = BatchDeadline(BATCH_TIMEOUT_SECONDS)
        while len(results) < len(calls):
            rest = calls[len(results) :]
            if deadline.has_passed:
                self._limit_hit("batch_seconds_max")
                return results + [batch_too_slow()] * len(rest)
            try:
                found = await self._first_results(shard, name, rest, is_pruned_here)
            except (RpcError, PeerBusy) as error:
                if not results:
                    raise
                # The earlier calls have run, and may have sent transactions.
                return results + [error.error if isinstance(error, PeerBusy) else error] * len(rest)
            if sum(len(each) for each in results + found if isinstance(each, msgspec.Raw)) < SINGLE_RESPONSE_BYTES_MAX:
                found[1:] = takewhile(lambda result: not is_too_large(result), found[1:])
            results += found
        if results and isinstance(results[0], RpcError) and all(map(is_overload, results)):
            raise PeerBusy(results[0])
        return results

    async def call_peer(self, peer: str, chain: int, name: str, arguments: Sequence[object]) -> object:
        """Send one call to one peer, within that peer's limits. Return its result or error, or None if it gives neither."""
        outcome = await self._hosts.line_to(peer).send(chain, kind_of(name, [arguments]), [encode_call(name, arguments)])
        return None if isinstance(outcome, Miss) else outcome.results[0]

    async def _first_results(self, shard: int, name: str, calls: Sequence[Sequence[object]], is_pruned_here: bool) -> list[object]:
        """Forward as many of the first calls as fit into one request. Return at least one result."""
        encoded = first_batch(encode_call(name, arguments) for arguments in calls)
        if not encoded:
            advice = f"use a node that hosts shard {shard}"
            raise RpcError(SERVER, f"the call is too large to forward to a peer (limit {RPC_BODY_BYTES_MAX} bytes): {advice}")
        if self._in_flight >= FORWARDED_MAX:
            self._limit_hit("rpc_forwarded_max")
            raise PeerBusy(RpcError(BUSY, f"busy: {FORWARDED_MAX} forwarded requests are in flight, try again"))
        began = trio.current_time()
        self._in_flight += 1
        try:
            batch = await self._forward(shard, name, calls[: len(encoded)], encoded, is_pruned_here)
        finally:
            self._in_flight -= 1
        if name == SEND:
            return await self._record_sent(shard, batch)
        if batch.is_rebuilt:
            count_rebuild_since(began)
            return list(takewhile(lambda result: not is_paused(result), batch.results)) or batch.results
        return batch.results

    async def _forward(
        self, shard: int, name: str, calls: Sequence[Sequence[object]], encoded: list[bytes], is_pruned_here: bool
    ) -> ForwardedBatch:
        """Return the batch with its results. Raise `PeerBusy` or `Unhosted` if no hosting node has given its answer."""
        shown = self.shown[shard]
        shown_before = shown.height
        hosted = self._core.shards.get(shard)
        is_served_here = shard == self._beacon or is_pruned_here or self.serves(shard)

        def height_min() -> int | None:
            # Once one node has answered for the present, the others only add older history.
            if is_served_here or batch.results:
                return None
            return max(min(shown_before, shown.height), self._hosts.crosslinked(shard) - WALK_BLOCKS_MAX)

        batch: ForwardedBatch = ForwardedBatch(
            name=name,
            calls=calls,
            kind=kind_of(name, calls),
            preferences=self._preferences[shard],
            reached=0 if shard == self._beacon else max(self._hosts.crosslinked(shard), hosted.tree.head.info.height if hosted else 0),
            is_pruned_here=is_pruned_here,
            is_served_here=is_served_here,
            line_to=self._hosts.line_to,
            send_to=lambda peer: self._hosts.ask(peer, shard, batch, encoded, height_min()),
        )
        try:
            await self._ask_peers(shard, batch)
        except (PeerBusy, Unhosted) as failure:
            if name == SEND and batch.may_have_run:
                error = failure.error if isinstance(failure, PeerBusy) else failure
                error.advice = MAY_BE_ACCEPTED
            raise
        if not is_served_here:
            shown.height = max(shown.height, batch.height)
            shown.was_forwarded = True
        return batch

    async def _ask_peers(self, shard: int, batch: ForwardedBatch) -> None:
        """Ask peers until the batch is complete, or until none is left that could improve it."""
        ranked = partial(self._hosts.ranked, shard, batch.preferences, self._failover)
        batch.peers = ranked()
        if not batch.peers:
            raise Unhosted(f"shard {shard} is not hosted by this node or its peers: use a node that hosts it, or retry once one connects")
        deadline = trio.current_time() + BUSY_WAIT_SECONDS_MAX
        pause_seconds = FIRST_PAUSE_SECONDS
        while True:
            await self._failover.run(batch)
            if batch.is_diverted:
                self._limit_hit("rpc_forwarded_per_peer_max")
            if batch.is_complete:
                return
            if batch.has_timed_out:
                raise PeerBusy(RpcError(TIMEOUT, f"the peer for shard {shard} did not respond within {RESPONSE_TIMEOUT_SECONDS:g} s"))
            awaited = {peer: miss for peer, miss in batch.misses.items() if self._hosts.is_awaited(peer, shard, miss)}
            if not awaited and batch.results:
                return
            if not awaited:
                raise Unhosted(_no_response(shard))
            if trio.current_time() >= deadline:
                raise self._give_up(shard, batch, set(awaited.values()))
            await trio.sleep(pause_seconds)
            pause_seconds = min(2 * pause_seconds, PAUSE_SECONDS_MAX)
            batch.peers = [peer for peer in ranked() if peer in awaited or not batch.results]

    def _give_up(self, shard: int, batch: ForwardedBatch, misses: set[Miss]) -> PeerBusy:
        self._limit_hit("rpc_busy_wait_seconds_max")
        if Miss.BEHIND in misses:
            # Also if another peer is busy, because it may be the one that has claimed a false height.
            self.shown[shard].fall_back(self._hosts.crosslinked(shard))
        if batch.busy_error is not None:
            return PeerBusy(batch.busy_error)
        if misses == {Miss.BEHIND}:
            return PeerBusy(RpcError(BUSY, f"busy: the peers that host shard {shard} are catching up, try again"))
        if misses == {Miss.SILENT} and not batch.results and not batch.is_served_here:
            return PeerBusy(RpcError(SERVER, _no_response(shard)))
        return PeerBusy(RpcError(BUSY, f"busy: a peer that may have the data of shard {shard} has no room for this call, try again"))

    async def _record_sent(self, shard: int, batch: ForwardedBatch) -> list[object]:
        """Remember the transactions that a peer has accepted, and return the results of their calls."""
        assert batch.server is not None, "the batch has results"
        results = []
        for arguments, found in zip(batch.calls, batch.results, strict=True):
            result = found
            with suppress(RpcError):
                raw = parse_data(arguments[0], "argument 0")
                if isinstance(result, RpcError) and batch.may_have_run:
                    result = await self._after_repeat(shard, data(keccak256(raw)), result)
                if not isinstance(result, RpcError):
                    self.shown[shard].accept(batch.server, raw)
            results.append(result)
        return results

    async def _after_repeat(self, shard: int, sent: str, error: RpcError) -> object:
        """Return the hash of a transaction whose second attempt has failed only because the first succeeded. Else return an error."""
        is_accepted = error.message == "already known"
        if error.message.startswith("nonce too low"):
            try:
                (found,) = await self.call(shard, "eth_getTransactionByHash", [[sent]])
            except (PeerBusy, Unhosted) as unanswered:
                return unanswered.error if isinstance(unanswered, PeerBusy) else unanswered
            is_accepted = isinstance(found, msgspec.Raw) and found != msgspec.Raw(b"null")
        return msgspec.Raw(msgspec.json.encode(sent)) if is_accepted else error


def _no_response(shard: int) -> str:
    return f"shard {shard} is not hosted by this node, and no peer that hosts it has responded: try again"

"""Serves peers' requests from the core's memory, the node's store and the executors."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AbstractAsyncContextManager

from node.core.core import Core
from node.core.gossip import transaction_batches
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoints import checkpoint_page
from node.core.records import CHECKPOINT_KEYS, beacon_block_key, beacon_root_key, certificate_key
from node.driver.runtime import TRIO, Runtime
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests import calls, work
from node.faults.bundle_gate import BundleGate
from node.peers.addresses import AddressBook
from node.peers.rebuilds import RebuildLimit
from p2p.messages import (
    ANCESTORS_PER_RESPONSE_MAX,
    BLOCKS_PER_RESPONSE_MAX,
    BLOCKS_RESPONSE_BYTES_MAX,
    STATE_BYTES_MAX,
    Ancestry,
    AncestryOf,
    Blocks,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    Certificates,
    CertificatesByView,
    CheckpointAfter,
    Finality,
    Peers,
    Pooled,
    RpcCall,
    StateNodes,
    StateOf,
    Status,
    decode_request,
)
from p2p.network import PeerId
from primitives.errors import Busy, Interrupted, Unavailable
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, Summary
from primitives.votes import Certificate
from shard.pool import Pool
from shard.results import NEEDS_REBUILD

AnswerRpc = Callable[[str, int, bytes], Awaitable[bytes]]
"""A function (peer, chain, body) that serves a JSON-RPC batch from a peer. It returns the encoded response, or empty bytes to decline."""


class SyncServer:
    """Handles the state sync requests of peers."""

    def __init__(self, core: Core, runtime: Runtime, on_limit: Callable[[str], None]) -> None:
        self._core = core
        self._runtime = runtime
        self._on_limit = on_limit
        self._rebuilds: defaultdict[int, RebuildLimit] = defaultdict(RebuildLimit)
        self._reading: defaultdict[int, AbstractAsyncContextManager[object]] = defaultdict(runtime.lock)
        """One lock per shard, which lets peers run only one state read at a time.

        Peers' reads share an executor queue with the node's own reads, and must not crowd them out.
        """

    async def answer(self, peer: str, request: AncestryOf | StateOf | Pooled, link: Executor) -> bytes:
        """Return the encoded response to a sync request for a hosted shard, or empty bytes if the data is unavailable."""
        match request:
            case AncestryOf(_, root):
                headers, summary = await link.request(work.Ancestry(root, ANCESTORS_PER_RESPONSE_MAX))
                return Ancestry(headers, Summary.decode(summary)).encode() if summary else b""
            case StateOf(chain, parts):
                wanted = work.StateParts(tuple((part.kind, part.hash) for part in parts), STATE_BYTES_MAX)
                nodes = await self._read_state(chain, wanted, link)
                if nodes is None and await self._rebuild(peer, chain, parts[0].hash, link):
                    nodes = await self._read_state(chain, wanted, link)
                return StateNodes(nodes).encode() if nodes else b""
            case Pooled(chain, after):
                return _pooled(self._core.shards[chain].pool, after)

    async def _read_state(self, shard: int, wanted: work.StateParts, link: Executor) -> bytes | None:
        """Return the encoded trie nodes, or None if the request names the root of a state that must be rebuilt first."""
        try:
            async with self._reading[shard]:
                return await link.request(wanted)
        except Busy as error:
            if error.limit != NEEDS_REBUILD:
                raise
            return None

    async def _rebuild(self, peer: str, shard: int, state_root: bytes, link: Executor) -> bool:
        """Rebuild an old state for a peer. Return False if a limit prevents that."""
        if not self._rebuilds[shard].take(peer, self._runtime.now()):
            self._on_limit("rebuild_interval_seconds")
            return False
        try:
            await link.request(calls.RebuildState(state_root))
        except Interrupted as error:
            self._on_limit(error.limit)
            return False
        return True


def _pooled(pool: Pool, after: bytes) -> bytes:
    """Encode a page of pooled transactions, starting after the hash `after`. Start at the oldest if the pool lacks that hash."""
    last = pool.get(after)
    arrival = -1 if last is None else last.arrival
    following = (pooled.transaction.raw for pooled in pool.by_arrival() if pooled.arrival > arrival)
    batch = next(transaction_batches(itertools.islice(following, 1024)), None)
    return b"" if batch is None else batch.encode()


class Server:
    """Handles requests from peers. An empty response means that the data is not available here."""

    def __init__(
        self,
        core: Core,
        store: NodeStore,
        links: Mapping[int, Executor],
        book: AddressBook | None = None,
        answer_rpc: AnswerRpc | None = None,
        hear: Callable[[str, Certificate], None] = lambda peer, certificate: None,
        gate: BundleGate | None = None,
        runtime: Runtime = TRIO,
        on_limit: Callable[[str], None] = lambda limit: None,
    ) -> None:
        """Create the server. `links` has each shard's executor, `hear` receives peers' certificates, and `gate` injects bundle faults."""
        self._core = core
        self._store = store
        self._links = links
        self._book = book
        self._answer_rpc = answer_rpc
        self._hear = hear
        self._gate = gate
        self._sync = SyncServer(core, runtime, on_limit)

    async def answer(self, peer: str, payload: bytes) -> bytes:
        """Return the encoded response to a peer's request. Raise InvalidEncoding if the request is malformed."""
        try:
            return await self._answer(peer, payload)
        except Unavailable:
            return b""  # The executor is busy or restarting. The peer will try another node.

    async def _answer(self, peer: str, payload: bytes) -> bytes:
        match decode_request(payload):
            case Finality(certificate):
                self._hear(peer, certificate)
                return b""
            case Status(genesis_root, rows):
                self._core.peer_messages.on_status(peer, genesis_root, rows)
                return self._core.status().encode()
            case BlocksByRange(chain, first, count):
                return await self._range(chain, first, min(count, BLOCKS_PER_RESPONSE_MAX))
            case BlocksByRoot(chain, roots):
                return await self._blocks(chain, roots)
            case CertificatesByView(instance, first, last):
                followed = self._core.chain(instance.chain)
                if followed is None or followed.instance != instance:
                    return b""
                held = list(followed.engine.certificates(first, last))
                newest = followed.engine.newest_finalization
                if newest is not None and newest not in held:
                    held.append(newest)
                return Certificates(tuple(held[-256:])).encode() if held else b""
            case BundleByNonce(source, destination, first, end):
                if not 0 < end - first <= BUNDLE_RECEIPTS_MAX or end > self._crosslinked_count(source, destination):
                    return b""
                if source == self._core.beacon.number:
                    page = self._core.beacon.outgoing.page(destination, first, end)
                    return b"" if page is None else page.encode()
                data = await self._links[source].request(work.OutgoingBundle(destination, first, end - first))
                bundle = None if data is None else Bundle.decode(data)
                if bundle is None or len(bundle.receipts) != end - first:
                    return b""
                told = bundle if self._gate is None else await self._gate.answer(bundle)
                return b"" if told is None else told.encode()
            case Peers(port):
                return self._peers(peer, port)
            case RpcCall(chain, body):
                return b"" if self._answer_rpc is None else await self._answer_rpc(peer, chain, body)
            case AncestryOf() | StateOf() | Pooled() as request:
                if request.chain not in self._core.shards:
                    return b""
                if not isinstance(request, Pooled):
                    self._core.joiners.on_request(peer, request.chain, self._core.beacon.final_state.shards[request.chain].height)
                return await self._sync.answer(peer, request, self._links[request.chain])
            case CheckpointAfter(epoch):
                offered = checkpoint_page(self._store, self._core.context.parameters, epoch)
                return b"" if offered is None else offered.encode()

    def _peers(self, peer: str, port: int) -> bytes:
        if self._book is None:
            return b""
        self._book.announce(PeerId(peer), port)
        return self._book.known(PeerId(peer)).encode()

    async def _blocks(self, chain: int, roots: tuple[bytes, ...]) -> bytes:
        """Return the encoded response with the known blocks among `roots`, up to the response size limit."""
        found: list[bytes] = []
        size = 0
        for root in roots:
            data = await self._block(chain, root)
            if data is None:
                continue
            size += len(data)
            if found and size > BLOCKS_RESPONSE_BYTES_MAX:
                break
            found.append(data)
        return Blocks(tuple(found), ()).encode() if found else b""

    async def _range(self, chain: int, first: int, count: int) -> bytes:
        """Return an encoded response with up to `count` finalized blocks from height `first`, within the response size limit.

        The response stops at the last block that has a finalization certificate. That certificate also proves the earlier blocks.
        """
        followed = self._core.chain(chain)
        if followed is None or not 1 <= first <= followed.tree.head.info.height:
            return b""
        final = await self._final_blocks(chain, first, count)
        if count and not final and self._store.read(CHECKPOINT_KEYS[1]) is not None:
            # Only a node that prunes, or has joined such nodes, says so.
            return Blocks((), ()).encode()
        blocks: list[bytes] = []
        size = 0
        certified = 0
        finalization: Certificate | None = None
        for data in final:
            size += len(data)
            if blocks and size > BLOCKS_RESPONSE_BYTES_MAX:
                break
            blocks.append(data)
            stored = self._store.read(certificate_key(chain, first + len(blocks) - 1))
            if stored is None:
                continue
            found = Certificate.decode(stored)
            if finalization is not None and found.instance != finalization.instance:
                break  # The requester has not entered the next instance and does not know its committee.
            if followed.decode(data).root == found.root:  # Skip a certificate left behind by a forced close.
                certified = len(blocks)
                finalization = found
        if finalization is None:
            return b""
        return Blocks(tuple(blocks[:certified]), (finalization,)).encode()

    def _crosslinked_count(self, source: int, destination: int) -> int:
        """Return how many receipts from one chain to another are crosslinked. Peers may download only those."""
        chain = self._core.chain(source)
        if chain is None or destination > self._core.context.parameters.shard_count:
            return 0
        state = self._core.beacon.final_state
        # Receipts that are not crosslinked may be undone, and must not be delivered yet.
        return state.recorded_out(source, destination).count

    async def _final_blocks(self, chain: int, first: int, count: int) -> list[bytes]:
        if chain in self._links:
            return list(await self._links[chain].request(work.Blocks(first, count)))
        if chain != self._core.beacon.number or first < beacon_begins(self._store.read):
            return []
        found = []
        for height in range(first, first + count):
            data = self._store.read(beacon_block_key(chain, height))
            if data is None:
                break
            found.append(data)
        return found

    async def _block(self, chain: int, root: bytes) -> bytes | None:
        followed = self._core.chain(chain)
        held = followed.tree.get(root) if followed is not None else None
        if held is not None and held.data:
            return held.data
        if chain in self._links:
            return await self._links[chain].request(work.Body(root))
        height = self._store.read(beacon_root_key(chain, root))
        return None if height is None else self._store.read(beacon_block_key(chain, int.from_bytes(height, "big")))

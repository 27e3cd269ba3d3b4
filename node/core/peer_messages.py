"""Routes the gossip and responses of peers to the chains and pools, and polls the peers' status."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from consensus.simplex import events as simplex
from node.core import effects as fx
from node.core.backfill import Backfill
from node.core.bundles import BundleRouter
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.chain import Chain
from node.core.chains.responses import on_block_response, on_range_response
from node.core.chains.shard.chain import ShardChain
from node.core.checkpoint_sync import CheckpointSync
from node.core.context import Context
from node.core.operation_pool.contents import BeaconContents
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import (
    BlockNeed,
    BundleNeed,
    CertificatesNeed,
    CheckpointNeed,
    GapCheckpointNeed,
    GapRangeNeed,
    GreetingNeed,
    RangeNeed,
    StatusNeed,
)
from p2p.messages import (
    Blocks,
    BundleByNonce,
    Certificates,
    CertificatesByView,
    ChainStatus,
    CheckpointAfter,
    CheckpointPage,
    ConsensusBatch,
    GossipPayload,
    OperationBatch,
    ShardHead,
    Status,
    TransactionBatch,
)
from p2p.topics import Topic
from primitives.errors import ReceiptsReason
from primitives.receipts import Bundle


class PeerMessages:
    """Handles all messages that arrive from peers."""

    def __init__(
        self,
        context: Context,
        beacon: BeaconChain,
        shards: Mapping[int, ShardChain],
        *,
        chains: Callable[[], tuple[Chain[Any], ...]],
        chain: Callable[[int], Chain[Any] | None],
        status: Callable[[], Status],
        contents: BeaconContents,
        bundles: BundleRouter,
        checkpoints: CheckpointSync,
        backfill: Backfill,
    ) -> None:
        self._context = context
        self._beacon = beacon
        self._shards = shards
        self._chains = chains
        self._chain = chain
        self._status = status
        self._contents = contents
        self._bundles = bundles
        self._checkpoints = checkpoints
        self._backfill = backfill
        self.next_poll_ms = context.now.monotonic_ms
        self._polls = 0
        self.has_status = False
        """True once a peer of this network has responded to a status request."""

    def poll_if_due(self, now_ms: int) -> None:
        """Request the status of the next peer in round-robin order, at most once every two block times."""
        if now_ms >= self.next_poll_ms:
            self.next_poll_ms = now_ms + 2 * self._context.parameters.block_time_ms
            self._polls = self._polls + 1
            if peers := self._context.fetcher.peers:
                self._poll(peers[self._polls % len(peers)])

    def on_status(self, peer: str, genesis_root: bytes, rows: tuple[ChainStatus, ...]) -> None:
        """Record the chain heights and views that a peer reports. A peer with a different genesis gets no further requests."""
        if genesis_root == self._context.genesis.root:
            self._context.fetcher.set_heights(peer, {row.chain: row.height for row in rows})
            self._context.vote_recovery.on_peer_status(peer, rows)
            if self._is_awaited(peer):
                for chain in self._chains():
                    chain.post(simplex.ChainChanged())
        elif self._context.fetcher.mark_foreign(peer):
            self._context.observe("peers_of_other_networks", peer=peer, genesis_root=genesis_root.hex())

    def _is_awaited(self, peer: str) -> bool:
        """Return True if the beacon chain is still at genesis and `peer` is listed in this node's configuration."""
        return self._beacon.tree.head.info.height == 0 and peer in (self._context.expected_peers or ())

    def _poll(self, peer: str) -> None:
        self._context.request_from(peer, StatusNeed(peer), self._status())

    def on_gossip(self, peer: str, topic: Topic, message: GossipPayload) -> None:
        """Pass a gossip message to the chain or pool that it concerns."""
        match message:
            case ConsensusBatch():
                self._consensus(peer, topic.chain, message)
            case ShardHead():
                is_hosted = message.finalization.instance.chain in self._shards
                if not is_hosted and self._contents.heads.add(message, self._beacon.final_state, peer):
                    self._beacon.post(simplex.ChainChanged())
            case OperationBatch():
                if self._contents.readiness.add_batch(message, peer) | self._contents.instructions.add_batch(message, peer):
                    self._beacon.post(simplex.ChainChanged())
            case Bundle():
                if message.destination != topic.chain:
                    self._context.penalize(peer, ReceiptsReason.WRONG_CHANNEL)
                else:
                    self._bundles.add(peer, message)
            case TransactionBatch():
                raise AssertionError("transactions of peers go to admission")

    def _consensus(self, peer: str, number: int, batch: ConsensusBatch) -> None:
        chain = self._chain(number)
        if chain is None:
            return
        for certificate in batch.certificates:
            chain.receive(certificate.instance, simplex.CertificateReceived(peer, certificate))
        for proposal in batch.proposals:
            chain.receive(proposal.vote.instance, simplex.ProposalReceived(peer, proposal))
        for vote in batch.votes:
            chain.receive(vote.instance, simplex.VoteReceived(peer, vote))
        for wake in batch.wakes:
            chain.receive(wake.instance, simplex.WakeReceived(peer, wake))
        if chain is self._beacon:
            self._beacon.on_peer_evidence(batch.evidence, peer)

    def on_response(self, event: fx.ResponseReceived) -> None:
        """Pass a response to the component that sent the request. Ignore a response to an unknown request."""
        sent = self._context.fetcher.finish(event.request_id)
        if sent is None:
            return
        response = event.response
        match sent.need:
            case GreetingNeed() | StatusNeed():
                if isinstance(response, Status):
                    self._on_status_response(sent.peer, response)
            case RangeNeed(number):
                chain = self._chain(number)
                if chain is not None and not on_range_response(chain, sent, response if isinstance(response, Blocks) else None):
                    self._poll(sent.peer)  # to tell a refusal from a broken connection
            case BlockNeed(number, root):
                chain = self._chain(number)
                if chain is not None and isinstance(response, Blocks):
                    on_block_response(chain, sent.peer, root, response)
                elif chain is not None:
                    chain.blocks.on_fetch_failed(root, sent.peer)
            case CertificatesNeed(number):
                chain = self._chain(number)
                if chain is not None and isinstance(response, Certificates):
                    for certificate in response.certificates:
                        chain.post(simplex.CertificateReceived(sent.peer, certificate))
            case CheckpointNeed():
                assert isinstance(sent.request, CheckpointAfter)
                self._checkpoints.on_ended(sent)
                self._checkpoints.on_page(sent.peer, sent.request.epoch, response if isinstance(response, CheckpointPage) else None)
            case GapRangeNeed() | GapCheckpointNeed():
                self._backfill.on_response(sent, response)
            case BundleNeed():
                assert isinstance(sent.request, BundleByNonce)
                self._on_bundle_response(sent, sent.request, response if isinstance(response, Bundle) else None)

    def cancel_unwanted(self) -> None:
        """Cancel the overdue requests whose data is no longer needed. They would occupy a slow link for minutes."""
        fetcher = self._context.fetcher
        for request_id, sent in list(fetcher.overdue.items()):
            if not self._is_wanted(sent):
                self._context.emit(fetcher.cancel(request_id))

    def _is_wanted(self, sent: PendingRequest) -> bool:
        match sent.need:
            case GreetingNeed() | StatusNeed():
                return True
            case RangeNeed(number):
                chain = self._chain(number)
                return chain is not None and not chain.halted and chain.sync.requests.is_current(sent)
            case BlockNeed(number, root):
                chain = self._chain(number)
                return chain is not None and chain.awaits_block(root)
            case CertificatesNeed(number):
                assert isinstance(sent.request, CertificatesByView)
                chain = self._chain(number)
                return chain is not None and chain.instance == sent.request.instance and not self._context.fetcher.is_superseded(sent)
            case CheckpointNeed():
                return self._checkpoints.is_wanted(sent)
            case GapRangeNeed() | GapCheckpointNeed():
                return self._backfill.is_wanted(sent)
            case BundleNeed():
                assert isinstance(sent.request, BundleByNonce)
                return self._bundles.lacks(sent.request)

    def _on_status_response(self, peer: str, status: Status) -> None:
        self.on_status(peer, status.genesis_root, status.chains)
        if status.genesis_root != self._context.genesis.root:
            return
        self.has_status = True
        for chain in self._chains():
            chain.sync.sources.on_status(peer, self._context.now.monotonic_ms)
            if isinstance(chain, ShardChain) and chain.validation.lacks_reference:
                chain.mark_dirty()  # The beacon block may have been stored since. Look again before giving up on it.
            else:
                chain.catch_up()

    def _on_bundle_response(self, sent: PendingRequest, request: BundleByNonce, page: Bundle | None) -> None:
        if page is not None and (page.source, page.destination) != (request.source, request.destination):
            self._context.penalize(sent.peer, ReceiptsReason.WRONG_CHANNEL)
            page = None
        self._bundles.on_response(sent, request, page)

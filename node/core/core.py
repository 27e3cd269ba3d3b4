"""The node's state machine, which combines chains, consensus, receipts and pools. The daemon and the simulator both drive it."""

from __future__ import annotations

import functools
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Any

from consensus.beacon.state import BeaconState
from consensus.beacon.transition import process_block
from consensus.signatures import SignatureScheme
from consensus.simplex import events as simplex
from node.core import effects as fx
from node.core.backfill import Backfill
from node.core.bundles import BundleRouter, split_for_gossip
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.beacon.evidence import CLIENT
from node.core.chains.beacon.records import load_start
from node.core.chains.chain import Chain
from node.core.chains.shard.chain import ShardChain
from node.core.checkpoint_sync import CheckpointSync
from node.core.context import Context, KeyUse, Scan, Transition
from node.core.gossip import consensus_batches
from node.core.history.gaps import Gaps
from node.core.history.joiners import Joiners
from node.core.lost_votes import LostVotes
from node.core.operation_pool.contents import BeaconContents
from node.core.peer_messages import PeerMessages
from node.core.production.choice import production_for
from node.core.production.interface import ProductionFactory
from node.core.records import INCARNATION_KEY, Opening, instance_key, released_keys
from node.core.sync.needs import GreetingNeed
from node.core.transaction_batcher import TransactionBatcher
from p2p.messages import ChainStatus, Status
from p2p.topics import Topic, TopicKind
from primitives.blocks import BeaconBlock, Evidence
from primitives.errors import InvalidTransaction
from primitives.genesis import Genesis
from primitives.instructions import Instruction
from primitives.parameters import Committees
from primitives.settings.trust import TrustedBlock
from primitives.types import ValidatorIndex, View
from primitives.upgrades import known_versions
from primitives.votes import Proposal, Vote, Wake
from shard.pool import Added, Pool
from shard.results import HeadInfo


class Core:
    """Pure state machine that makes all of a node's decisions. It takes events and returns effects."""

    def __init__(
        self,
        *,
        genesis: Genesis,
        genesis_block: BeaconBlock,
        genesis_state: BeaconState,
        heads: Mapping[int, HeadInfo],
        pools: Mapping[int, Pool],
        scheme: SignatureScheme,
        local: tuple[ValidatorIndex, ...],
        read: Callable[[bytes], bytes | None],
        scan: Scan,
        now: fx.Now,
        production: ProductionFactory | None = None,
        transition: Transition = process_block,
        replay_blocks_max: int | None = None,
        archived_shards: frozenset[int] = frozenset(),
        has_peers: bool = True,
        trusted: TrustedBlock | None = None,
        checkpoint_start: bool = False,
        has_lost_votes: bool = False,
        accepted_version: int | None = None,
        unknown_versions: frozenset[int] = frozenset(),
    ) -> None:
        """Restore the node from its store. Set `has_lost_votes` if the store is known to hold less than the node once wrote to it.

        `production` creates the chains' policies. By default, the genesis and the local validators decide which.
        """
        self._make_context = functools.partial(
            Context,
            genesis=genesis,
            scheme=scheme,
            local=local,
            read=read,
            scan=scan,
            transition=transition,
            replay_blocks_max=replay_blocks_max,
            archived_shards=archived_shards,
            has_peers=has_peers,
            on_imbalance=self._abstain,
            trusted=trusted,
            checkpoint_start=checkpoint_start,
            known_versions=known_versions() - unknown_versions,
        )
        self._beacon_genesis = (genesis_block, genesis_state)
        self._make_production = production or production_for(genesis, local)
        self.reset(heads, pools, now)
        self.context.accepted_version = accepted_version
        if has_lost_votes:
            self._lost_votes.on_loss()
        for shard, head in heads.items():
            self._lost_votes.check_shard(shard, head)

    def reset(self, heads: Mapping[int, HeadInfo], pools: Mapping[int, Pool], now: fx.Now) -> None:
        """Rebuild all in-memory state from the store, given each hosted shard's head block and transaction pool. Then call `start`.

        This withdraws the acceptance of an upgrade. Otherwise a revert to a snapshot from before the upgrade would repeat it at once.
        """
        self.context = self._make_context(now=now)
        stored = self.context.read(INCARNATION_KEY)
        self.context.incarnation = 0 if stored is None else int.from_bytes(stored, "big")
        self.shards: dict[int, ShardChain] = {}
        self.production = self._make_production(self.context, self.shards)
        self.chains: tuple[Chain[Any], ...] = ()
        """All chains that this node follows: the shards in order, then the beacon chain."""
        start = load_start(self.context, *self._beacon_genesis)
        self.contents = BeaconContents(self.context, start.state, self.shards)
        self.beacon = BeaconChain(self.context, start, self.production.beacon, self.contents, self._beacon_final)
        for shard in sorted(heads):
            self.shards[shard] = self._create_shard(shard, heads[shard], pools[shard])
        self._index_chains()
        self.contents.inbox.fetch()  # from the shards that are now hosted
        self.bundles = BundleRouter(self.shards, self.beacon, self.contents.inbox)
        self.gaps = Gaps(self.context)
        self.checkpoints = CheckpointSync(self.context, self.beacon, self.gaps)
        self._backfill = Backfill(self.context, self.beacon, self.shards, self.gaps)
        self._lost_votes = LostVotes(self.context, self.beacon, self.shards, is_sole_producer=lambda: self.production.is_sole_producer)
        self.joiners = Joiners(self.context)
        if self.context.imbalance:
            self._abstain()
        self.peer_messages = PeerMessages(
            self.context,
            self.beacon,
            self.shards,
            chains=lambda: self.chains,
            chain=self.chain,
            status=self.status,
            contents=self.contents,
            bundles=self.bundles,
            checkpoints=self.checkpoints,
            backfill=self._backfill,
        )
        self._retry_ms: int | None = None
        self._batcher = TransactionBatcher(self.context.parameters, self._proposal_ms)

    def _proposal_ms(self, shard: int) -> int | None:
        return self.shards[shard].engine.due_ms if shard in self.shards else None

    def withhold_votes(self) -> None:
        """Cast no vote until a `KeysChecked` event says that no other node uses the keys. Call this before `start`."""
        self.context.keys = KeyUse.UNCHECKED
        self._abstain()

    def set_beacon_genesis(self, block: BeaconBlock, state: BeaconState) -> None:
        """Replace the beacon genesis, effective at the next `reset`. This is needed when the shards get new first blocks."""
        self._beacon_genesis = block, state

    def _create_shard(self, shard: int, head: HeadInfo, pool: Pool) -> ShardChain:
        return ShardChain(self.context, shard, self.beacon, head, pool, self.shards, self.production.create_shard_policy(shard))

    def _index_chains(self) -> None:
        self.chains = (*(self.shards[shard] for shard in sorted(self.shards)), self.beacon)
        self._by_number = {chain.number: chain for chain in self.chains}

    def host(self, shard: int, head: HeadInfo, pool: Pool, now: fx.Now) -> list[fx.Effect]:
        """Start following a shard whose executor has just started at `head`, and return the resulting effects."""
        self.context.now = now
        state = self.beacon.final_state
        chain = self._create_shard(shard, head, pool)
        self.shards[shard] = chain
        self._index_chains()
        self._lost_votes.check_shard(shard, head)
        chain.start()
        chain.follow_beacon(state)
        return self._finish_turn()

    def release(self, shard: int, now: fx.Now, *, is_resync: bool = False) -> list[fx.Effect]:
        """Stop following a shard and delete its records. Later events for the shard are ignored.

        Set `is_resync` if the node will sync the shard again. The node's votes are then kept, which prevents double voting.
        """
        self.context.now = now
        del self.shards[shard]
        self._index_chains()
        for key in released_keys(self.context.scan, shard, is_resync=is_resync):
            self.context.persist(key, None)
        return self._finish_turn()

    def chain(self, number: int) -> Chain[Any] | None:
        return self._by_number.get(number)

    @property
    def pools(self) -> dict[int, Pool]:
        return {number: shard.pool for number, shard in self.shards.items()}

    @property
    def has_local_quorum(self) -> bool:
        """True if this node's own validators form a quorum of the beacon committee."""
        committee = self.beacon.committee
        return committee.has_quorum([position for index in self.context.local if (position := committee.position(index)) is not None])

    def has_caught_up(self, shards: Container[int]) -> bool:
        """Return whether this node has nearly caught up on the beacon chain and the given shards.

        Return False until a peer has reported its status, unless this node's validators form a quorum on their own.
        """
        if not self.peer_messages.has_status and not self.has_local_quorum:
            return False
        return not self.beacon.is_behind and not any(chain.is_behind for shard, chain in self.shards.items() if shard in shards)

    def start(self) -> list[fx.Effect]:
        """Start every chain from its stored state, and return the resulting effects."""
        state = self.beacon.final_state
        for chain in self.chains:
            chain.start()
        self.contents.inbox.follow_state(state)
        for shard in self.shards.values():
            shard.follow_beacon(state)
        return self._finish_turn()

    def handle(self, event: fx.Event, now: fx.Now) -> list[fx.Effect]:
        """Process one event, and return the effects that the caller must perform."""
        return self.handle_all((event,), now)

    def handle_all(self, events: Iterable[fx.Event], now: fx.Now) -> list[fx.Effect]:
        """Process several events in order as one batch (a "turn"), and return the effects that the caller must perform."""
        self.context.now = now
        self.beacon.start_turn()
        for event in events:
            self._handle(event)
        return self._finish_turn()

    def _handle(self, event: fx.Event) -> None:
        shard = getattr(event, "shard", None)
        if shard is not None and shard not in self.shards:
            return  # the shard has been released since
        match event:
            case fx.Tick():
                self._tick()
            case fx.GossipReceived(peer, topic, message):
                self.peer_messages.on_gossip(peer, topic, message)
            case fx.PeerConnected(peer):
                self.context.fetcher.connect(peer)
                self.context.request_from(peer, GreetingNeed(peer), self.status())
            case fx.PeerDisconnected(peer):
                self.context.fetcher.disconnect(peer)
            case fx.ResponseReceived():
                self.peer_messages.on_response(event)
            case fx.RequestOverdue(request_id):
                self.context.effects += self.context.fetcher.on_overdue(request_id)
            case fx.SlowTransfer():
                self.context.slow_transfer_ms = self.context.now.monotonic_ms
            case fx.BlockExecuted(shard, root, result):
                self.shards[shard].validation.executed(root, result)
            case fx.ExecutionWithdrawn(shard, root, lacks_storage):
                self.shards[shard].validation.execution_withdrawn(root, lacks_storage=lacks_storage)
            case fx.BlockFilled(shard, parent, view, filled):
                self.shards[shard].proposer.block_filled(parent, View(view), filled)
            case fx.BlockBuilt(shard, parent, view, built):
                self.shards[shard].proposer.block_built(parent, View(view), built)
            case fx.ShardFinalized(shard, root, blocks):
                self.shards[shard].finalized(root, blocks)
                self._publish_head(shard)
                self.beacon.post(simplex.ChainChanged())
            case fx.ShardTruncated():
                self.shards[event.shard].truncated(event)
            case fx.OutgoingRead():
                self._outgoing(event)
            case fx.AcceptVersion(version):
                self.beacon.upgrades.accept(version)
                self.beacon.post(simplex.ChainChanged())
            case fx.KeysChecked(are_in_use):
                self._lost_votes.on_keys_checked(are_in_use=are_in_use)
            case fx.Control():
                self.production.handle(event, self.beacon)

    def submit(
        self, shard: int, root: bytes, submissions: Iterable[fx.Submission], now: fx.Now
    ) -> tuple[list[Added | InvalidTransaction], list[fx.Effect]]:
        """Add validated transactions to a shard's pool, and gossip those from local clients. Return (result per transaction, effects).

        `root` is the block at which the caller read the senders' nonces and balances. It must still be the shard's finalized head,
        or the pool could accept a nonce that is already used.
        """
        self.context.now = now
        chain = self.shards[shard]
        assert root == chain.tree.head.info.root, "an account is taken at the head it was read at"
        results: list[Added | InvalidTransaction] = []
        has_work = False
        has_added = False
        for transaction, sender, nonce, balance, is_local, is_delegated in submissions:
            try:
                added = chain.pool.add(transaction, sender, nonce, balance, now.monotonic_ms, is_delegated=is_delegated)
            except InvalidTransaction as error:
                results.append(error)
                continue
            results.append(added)
            chain.builder.senders.add(transaction.hash, sender)
            has_added = True
            has_work |= added.is_pending
            if is_local and self.context.has_peers:
                self._batcher.add(shard, transaction, now.monotonic_ms, chain.pool.counts()[0])
        if not has_added:
            return results, []
        if has_work:
            chain.post(simplex.ChainChanged())
        return results, self._finish_turn()

    def submit_instruction(self, instruction: Instruction, now: fx.Now) -> list[fx.Effect]:
        """Pool and gossip a validator's staking or governance request, submitted over JSON-RPC. Raise `InvalidBlock` if it is invalid."""
        self.context.now = now
        self.contents.instructions.submit(instruction)
        self.beacon.post(simplex.ChainChanged())
        return self._finish_turn()

    def submit_evidence(self, evidence: Evidence, now: fx.Now) -> list[fx.Effect]:
        """Pool and gossip slashing evidence from a client. Raise `InvalidBlock` if it is invalid, or `Busy` above the rate limit."""
        self.context.now = now
        self.beacon.add_evidence(evidence, CLIENT)
        return self._finish_turn()

    @property
    def deadline_ms(self) -> int | None:
        """Monotonic time at which the caller must deliver the next `Tick` event, or None if the core only waits for other events."""
        if self.beacon.has_more and not self.beacon.halted:
            return self.context.now.monotonic_ms
        own = (self.peer_messages.next_poll_ms if self.context.has_peers else None, self._retry_ms, self._batcher.due_ms)
        chains = [chain.engine.deadline_ms for chain in self.chains if not chain.halted]
        seals = [shard.builder.early_seal_ms for shard in self.shards.values() if not shard.halted]
        return min([due for due in (*own, *chains, *seals) if due is not None], default=None)

    def is_due(self, now: fx.Now) -> bool:
        """Return whether the caller must deliver a `Tick` event."""
        deadline_ms = self.deadline_ms
        return deadline_ms is not None and now.monotonic_ms >= deadline_ms

    def status(self) -> Status:
        """Return this node's status message: its epoch, view and final head on each followed chain."""
        rows = tuple(
            ChainStatus(c.number, c.instance.epoch, c.engine.view, c.tree.head.info.height, c.tree.head.info.root)
            for c in sorted(self.chains, key=lambda chain: chain.number)
        )
        return Status(self.context.genesis.root, rows)

    # -- events

    def _tick(self) -> None:
        now_ms = self.context.now.monotonic_ms
        for chain in self.chains:
            if (due := chain.engine.deadline_ms) is not None and due <= now_ms:
                chain.post(simplex.Tick())
        if self._retry_ms is not None and self._retry_ms <= now_ms:
            self._retry_ms = None
            for chain in self.chains:
                if chain.is_waiting:
                    chain.mark_dirty()
            self.bundles.fetch()
        self.peer_messages.poll_if_due(now_ms)

    def _outgoing(self, event: fx.OutgoingRead) -> None:
        self.bundles.read(event)
        is_news = not event.is_missing and event.destination != self.beacon.number
        if event.bundle is not None and is_news and self._proposed_head(event.source):
            for part in split_for_gossip(event.bundle, self.context.parameters.receipt_form):
                self.context.emit(fx.Publish(Topic(TopicKind.RECEIPTS, event.destination), part))

    def _proposed_head(self, source: int) -> bool:
        """Return whether this node proposed the finalized head of shard `source`. If so, it must gossip the header and receipts."""
        return self.context.has_peers and source in self.shards and self.shards[source].tree.head.info.proposer in self.context.local

    # -- between the chains

    def _publish_head(self, shard: int) -> None:
        """Gossip a shard's newest final header so that the beacon leader can crosslink it. Only the proposer's node does this."""
        if self.context.parameters.committees is not Committees.EVERYONE and self._proposed_head(shard):
            head = self.shards[shard].newest_final
            if head is not None:
                self.context.emit(fx.Publish(Topic(TopicKind.HEADS, self.beacon.number), head))

    def _beacon_final(self, state: BeaconState, openings: list[tuple[int, Opening]]) -> None:
        for number, opening in openings:
            if number in self.shards:
                self.shards[number].open_next(opening)
            else:
                # needed if this node hosts the shard later
                self.context.persist(instance_key(number, opening.members.epoch), opening.encode())
        self.contents.follow(state)
        for shard in self.shards.values():
            shard.follow_beacon(state)

    def _announce_readiness(self) -> bool:
        """Gossip which local validators have synced their next shard. Return True if any did and the beacon chain has work to do."""
        has_announced = not self.context.is_withheld and self.contents.readiness.announce(self.shards)
        if has_announced:
            self.beacon.post(simplex.ChainChanged())
        return has_announced and self.beacon.is_busy

    def _abstain(self) -> None:
        for chain in self.chains:
            chain.engine.abstain()

    def _is_waiting(self) -> bool:
        """Return whether any chain or channel is waiting for data, so that requests may need retrying."""
        return any([chain.is_waiting for chain in self.chains]) or self.bundles.is_waiting

    def _finish_turn(self) -> list[fx.Effect]:
        self.checkpoints.advance()
        self._backfill.advance()
        self._lost_votes.advance()
        while (busy := [chain for chain in self.chains if chain.is_busy]) or self._announce_readiness():
            for chain in busy:
                chain.drain()
            found = self.context.new_evidence
            self.context.new_evidence = []
            for evidence in found:
                self.beacon.add_evidence(evidence, None)
        for chain in self.shards.values():
            # A shard cannot follow blocks that reference the upgrade, and must not build on the beacon blocks before it.
            chain.halted = chain.halted or self.beacon.upgrades.stop_reason
            chain.dispatch()
        self.peer_messages.cancel_unwanted()
        if not self._is_waiting():
            self._retry_ms = None
        elif self._retry_ms is None:
            self._retry_ms = self.context.now.monotonic_ms + 2 * self.context.parameters.delta_ms
        broadcasts = self.context.broadcasts
        self.context.broadcasts = {}
        for number, messages in broadcasts.items():
            if self.context.imbalance:
                # also suppress votes cast earlier in this turn
                messages = [message for message in messages if not isinstance(message, Vote | Proposal | Wake)]
            is_limited = number in self.shards and self.shards[number].policy.limits.bytes_max is not None
            for batch in consensus_batches(messages, is_limited=is_limited):
                self.context.emit(fx.Publish(Topic(TopicKind.CONSENSUS, number), batch))
        self.context.effects += self._batcher.take(self.context.now.monotonic_ms)
        effects = self.context.effects
        self.context.effects = []
        return effects

"""Validators announce that they have synced their next shard (docs/reference/protocol/beacon.md#epochs-and-committees)."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.beacon.readiness import ready_error
from consensus.beacon.state import BeaconState, SeatedState
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context
from node.core.effects import Peer, Publish
from p2p.messages import OperationBatch
from p2p.topics import Topic, TopicKind
from primitives.blocks import OPERATIONS_PER_BLOCK_MAX
from primitives.errors import BlockReason, InvalidEncoding
from primitives.instructions import Instruction
from primitives.operations import Inbound, Ready, decode_operation, encode_operation, ready_signing_root
from primitives.votes import EMPTY_SIGNATURE


class ReadinessPool:
    """Holds `Ready` messages until a finalized beacon block includes them. Each says that a validator has synced a shard."""

    def __init__(self, context: Context, state: BeaconState) -> None:
        self._context = context
        self._state = state
        self._by_seat: dict[tuple[int, int], Ready] = {}
        """Pending announcements that a validator has synced a shard, keyed by (shard, validator)."""
        self._own: list[Ready] = []
        """`Ready` messages that local validators will sign and send as soon as this node has synced the shard named in them."""
        self.follow(state)

    def follow(self, state: BeaconState) -> None:
        """Switch to a new final beacon state. Drop obsolete `Ready` messages, and work out which ones our validators must still send."""
        self._state = state
        self._by_seat = {seat: ready for seat, ready in self._by_seat.items() if not ready_error(state, ready)}
        self._own = self._missing(state) if isinstance(state, SeatedState) else []

    def _missing(self, state: SeatedState) -> list[Ready]:
        found: dict[tuple[int, int], Ready] = {}
        for epoch in (members.epoch for members in state.epoch_sets[-2:]):
            for shard in range(state.beacon):
                for validator in self._context.local:
                    ready = Ready(validator, shard, epoch, EMPTY_SIGNATURE)
                    if (shard, validator) not in found and not ready_error(state, ready):
                        found[shard, validator] = ready
        return list(found.values())

    def announce(self, shards: Mapping[int, ShardChain]) -> bool:
        """Gossip a `Ready` message for each local validator that has synced its next shard. Return whether any was sent."""
        if not self._own or self._context.imbalance:
            return False
        due = [ready for ready in self._own if ready.shard in shards and self._has_state(shards[ready.shard])]
        if not due:
            return False
        self._own = [ready for ready in self._own if ready not in due]
        signed = [self._by_seat.get((ready.shard, ready.validator)) or self._sign(ready) for ready in due]
        for ready in signed:
            self._by_seat[ready.shard, ready.validator] = ready
            self._context.observe("ready_sent", shard=str(ready.shard))
        for first in range(0, len(signed), OPERATIONS_PER_BLOCK_MAX):
            batch = OperationBatch(tuple(map(encode_operation, signed[first : first + OPERATIONS_PER_BLOCK_MAX])))
            self._context.emit(Publish(Topic(TopicKind.OPERATIONS, self._state.beacon), batch))
        return True

    def _has_state(self, chain: ShardChain) -> bool:
        return not (chain.halted or chain.is_behind) and chain.tree.head.info.height >= self._state.shards[chain.number].height

    def _sign(self, ready: Ready) -> Ready:
        parameters = self._context.parameters
        genesis_root = self._context.genesis.root
        message = ready_signing_root(parameters.fork_version, genesis_root, ready.shard, ready.epoch)
        return Ready(ready.validator, ready.shard, ready.epoch, self._context.scheme.sign(ready.validator, message))

    def add_batch(self, batch: OperationBatch, peer: Peer) -> bool:
        """Pool a peer's `Ready` announcements, and return whether any was new. At the first invalid one, penalize the peer and stop."""
        is_new = False
        for encoded in batch.operations:
            try:
                ready = decode_operation(encoded)
            except InvalidEncoding as error:
                self._context.penalize(peer, error.reason)
                break
            match ready:
                case Ready():
                    pass
                case Instruction():
                    continue
                case Inbound():
                    self._context.penalize(peer, BlockReason.BAD_OPERATION)
                    break
            if (ready.shard, ready.validator) in self._by_seat or ready_error(self._state, ready):
                continue  # known, or the peer is at another beacon block
            if not self._context.verifier.ready(ready, self._state.validators[ready.validator].public_key):
                self._context.penalize(peer, BlockReason.BAD_OPERATION)
                break
            self._by_seat[ready.shard, ready.validator] = ready
            is_new = True
        return is_new

    def pending(self, state: BeaconState) -> tuple[Ready, ...]:
        """Return the `Ready` announcements to include in a beacon block on top of `state`."""
        valid = [ready for _, ready in sorted(self._by_seat.items()) if not ready_error(state, ready)]
        return tuple(valid[:OPERATIONS_PER_BLOCK_MAX])

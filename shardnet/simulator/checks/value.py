"""Conservation checks: no wei appears or vanishes, and each receipt is delivered at most once, in channel order."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.economy import open_ledger, term_mismatches
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState
from consensus.beacon.supply import imbalance
from primitives.blocks import ShardBlock
from primitives.headers import ShardHeader
from shardnet.simulator.node import SimulatedNode


class Value:
    """Checks the supply invariant and the delivery order of receipts, across all nodes."""

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._delivered: dict[bytes, dict[tuple[int, int], int]] = {}
        """Number of cross-shard receipts delivered so far, keyed first by finalized block hash and then by (source, destination)."""
        self._balanced: set[int] = set()
        """Beacon heights where the supply invariant has already been checked."""
        self._audited: set[bytes] = set()
        """Hashes of the shard blocks whose total balance has already been compared with the beacon chain's record."""

    def on_beacon_state(self, node: SimulatedNode, state: BeaconState) -> None:
        """Check a finalized beacon state: the total supply is conserved, and each shard holds as much wei as the state records."""
        if state.height not in self._balanced:
            self._balanced.add(state.height)
            if imbalance(state):
                self._report(f"supply is off by {imbalance(state)} wei at beacon height {state.height}")
            for term, wei in term_mismatches(state).items():
                self._report(f"{term} has {wei} wei more than the epoch's accounts give at beacon height {state.height}")
            if isinstance(state, StakedState):
                self._check_stakes(node, state)
            if any(wei < 0 for row in state.in_flight for wei in row):
                self._report(f"in-flight value is negative at beacon height {state.height}")
        for shard, record in enumerate(state.shards):
            if record.hash in self._audited or record.height == 0:
                continue
            held = node.total_wei(shard, record.hash)
            if held is None:
                continue  # this node does not host the shard, or has not executed that block yet
            self._audited.add(record.hash)
            if held != record.supply:
                self._report(f"accounts of shard {shard} hold {held} wei at height {record.height}, by the beacon chain {record.supply}")

    def _check_stakes(self, node: SimulatedNode, state: StakedState) -> None:
        """Check the staking accounts: all staked wei is accounted for, and each validator's delegation shares add up across shards."""
        if any(open_ledger(state, node.core.context.parameters).surplus()):
            self._report(f"stakes, requests and results do not add up to their terms at beacon height {state.height}")
        for index, v in enumerate(state.validators):
            if sum(v.held) != v.shares or (v.pool and not v.shares):
                self._report(f"the shares of validator {index} do not belong to the shards at beacon height {state.height}")

    def on_shard_block(self, body: bytes) -> None:
        """Check that a finalized shard block delivers the cross-shard receipts of each source in order, with no gap or duplicate."""
        block = ShardBlock.decode(body)
        header = ShardHeader.decode(block.header)
        delivered = self._delivered.get(header.parent_hash, {})
        if block.inbound:
            delivered = dict(delivered)
        for receipt in block.inbound:
            channel = (receipt.source, receipt.destination)
            expected = delivered.get(channel, 0)
            if receipt.nonce != expected:
                self._report(f"message {receipt.nonce} from {channel[0]} to {channel[1]} delivered where {expected} was next")
            delivered[channel] = expected + 1
        self._delivered[header.hash()] = delivered

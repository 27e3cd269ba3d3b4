"""Beacon blocks."""

from __future__ import annotations

from primitives.api.forms import BlockId, Data, Quantity, Record


class BeaconSummary(BlockId):
    """The fields that `BeaconHead` and `BeaconBlock` share."""

    epoch: Quantity
    """The block's epoch."""
    view: Quantity
    """The consensus view in which the block was proposed."""
    timestamp: Quantity
    """The block's timestamp, as Unix time in seconds."""
    proposer: Quantity
    """The index of the validator that proposed the block."""
    parent_root: Data
    """The hash of the parent block."""
    state_root: Data
    """The SSZ root of the beacon state after the block."""


class BeaconHead(BeaconSummary):
    """The latest finalized beacon block."""

    crosslinks: list[CrosslinkedBlock]
    """The latest crosslinked block of each shard, in the order of the shards. Before a shard's first crosslink, this is its genesis."""


class CrosslinkedBlock(Record):
    """A shard block that the beacon chain has recorded."""

    shard: Quantity
    """The shard's number."""
    number: Quantity
    """The number of the shard block."""
    hash: Data
    """The hash of the shard block."""
    base_fee_per_gas: Quantity
    """The base fee of the shard block, in wei per gas."""


class BeaconBlock(BeaconSummary):
    """A finalized beacon block."""

    randao_reveal: Data
    """The proposer's BLS signature that contributes to the randomness from which committees are drawn."""
    parent_certificate: Certificate
    """The certificate that notarized or finalized the parent block."""
    crosslinks: list[Crosslink]
    """The crosslinks that this block adds: at most one per shard, in the order of the shards."""
    evidence: list[Evidence]
    """The evidence with which this block slashes validators."""
    size: Quantity
    """The size of the block's SSZ encoding, in bytes."""


class Crosslink(CrosslinkedBlock):
    """The record of a shard block in a beacon block. It finalizes that shard block and all its ancestors."""

    timestamp: Quantity
    """The timestamp of the shard block, as Unix time in seconds."""
    gas_used: Quantity
    """The gas that the shard block used."""
    burned: Quantity
    """The total that the shard has burned since genesis, in wei."""
    fees: Quantity
    """The total fees that the shard has passed to the beacon chain's fee pool since genesis, in wei."""
    finalization: Certificate
    """The certificate with which the shard's committee confirmed the block."""


class RecordedCrosslink(Crosslink):
    """A crosslink, with the beacon block that contains it."""

    beacon: TimedBlockId
    """The beacon block that contains the crosslink."""


class TimedBlockId(BlockId):
    """A block, with its timestamp."""

    timestamp: Quantity
    """The block's timestamp, as Unix time in seconds."""


class Ballot(Record):
    """The fields that `Vote` and `Certificate` share."""

    chain: Quantity
    """The shard's number. For the beacon chain, this is the number of shards."""
    epoch: Quantity
    """The epoch in which the voting committee started to serve. A committee can serve for several epochs."""
    view: Quantity
    """The consensus view."""
    kind: str
    """`notarize` accepts a block, `finalize` finalizes it, and `nullify` skips the view."""
    root: Data
    """The hash of the block that was voted for. It is zero for `nullify`."""


class Certificate(Ballot):
    """Identical votes from members that hold more than two thirds of a committee's voting weight."""

    kind: str
    """`notarize` or `finalize`. A committee's first block has an unsigned placeholder of kind `base` as its parent certificate."""
    root: Data
    """The hash of the certified block."""
    positions: list[Quantity]
    """The signers' positions in the committee, counted from 0. These are not validator indices."""


class Vote(Ballot):
    """One validator's signed vote."""

    validator: Quantity
    """The index of the validator that voted."""
    signature: Data
    """The validator's BLS signature."""


class Evidence(Record):
    """Proof that a validator cast two conflicting votes in one view."""

    validator: Quantity
    """The index of the validator."""
    votes: list[Vote]
    """The two conflicting votes."""


class RecordedEvidence(Evidence):
    """Evidence, with the beacon block that contains it."""

    beacon: BlockId
    """The beacon block that contains the evidence and slashed the validator."""

"""Validators, committees and finality proofs."""

from __future__ import annotations

from primitives.api.beacon import Certificate
from primitives.api.forms import BlockId, Data, Quantity, Record


class RegisteredValidator(Record):
    """A validator in the beacon chain's registry."""

    index: Quantity
    """The validator's index in the registry."""
    public_key: Data
    """The validator's BLS public key."""
    stake: Quantity
    """The validator's own stake in wei, without delegations."""
    fee_address: Data
    """The fee recipient of the shard blocks that the validator proposes."""
    active: bool
    """Whether the validator is in the active set, which is the beacon chain's committee for the epoch of the next beacon block. Each set
    is chosen in advance, so a validator that is slashed in epoch N stays active until epoch N + 2 begins."""
    slashed_at: Quantity | None
    """The number of the beacon block that slashed the validator, or null if it has never been slashed."""
    votes_due: Quantity
    """The number of certificates in this epoch that the validator could have signed as a committee member."""
    votes_seen: Quantity
    """The number of those certificates that the validator signed."""


class EpochCommittees(Record):
    """The committees of all chains in one epoch."""

    epoch: Quantity
    """The epoch."""
    seed: Data
    """The epoch's random seed, from which sampled committees are drawn."""
    committees: list[ChainCommittee]
    """The committee of each shard, in the order of the shards, followed by the beacon chain's committee."""


class ChainCommittee(Record):
    """The validators that run one chain."""

    chain: Quantity
    """The shard's number. For the beacon chain, this is the number of shards."""
    chain_id: Quantity
    """The chain ID."""
    instance_epoch: Quantity
    """The epoch in which this committee started to serve. Its members have not changed since then."""
    members: list[CommitteeMember]
    """The members, in the order that a certificate's `positions` refer to."""


class CommitteeMember(Record):
    """A validator in a committee."""

    validator: Quantity
    """The validator's index."""
    stake: Quantity
    """The member's voting weight, in wei. In a sampled shard committee, every member has the weight 1."""


class FinalityProof(BlockId):
    """A finalized beacon block, with the data that a light client needs to verify it."""

    header: Data
    """The block's `BeaconHeader`, encoded in SSZ."""
    finalization: SignedCertificate
    """The certificate that finalized the block."""
    members: list[KnownMember]
    """The beacon committee that the light client already trusts."""
    shard: ProvenBlock | None
    """The shard's latest crosslinked block. It is null if the beacon block only proves `successor`."""
    successor: Data | None
    """The `SetProof` of a later beacon committee, encoded in SSZ. It is null if the trusted committee still serves."""


class SignedCertificate(Certificate):
    """A certificate, with its signature."""

    signature: Data
    """The aggregate BLS signature of the signers."""


class KnownMember(Record):
    """A member of the beacon committee that a light client trusts."""

    validator: Quantity
    """The validator's index."""
    public_key: Data
    """The validator's BLS public key."""
    stake: Quantity
    """The member's voting weight, in wei."""
    signed: bool
    """Whether the member signed the certificate in `finalization`."""


class ProvenBlock(BlockId):
    """A shard block, with the proof that the beacon state contains its hash."""

    branch: list[Data]
    """The Merkle branch from the shard block's hash to the beacon block's state root."""

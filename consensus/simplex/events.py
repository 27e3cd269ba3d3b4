"""The engine's interface: its input events, its output effects, and its queries about the chain."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from consensus.simplex.pacing import Pace
from primitives.blocks import Evidence
from primitives.errors import Reason
from primitives.types import Height, Root, ValidatorIndex, View
from primitives.votes import Certificate, Proposal, Vote, Wake

Peer = str
"""The ID of the peer that delivered a message. The engine treats it as opaque."""


@dataclass(frozen=True, slots=True)
class BlockInfo:
    """The facts about a block that consensus needs."""

    root: Root
    parent: Root
    height: Height
    view: View
    """The view in which the block was first proposed. It stays the same if the block is proposed again in a later view."""
    epoch: int
    """Identifies the committee that built the block: the epoch in which that committee took over. A committee can serve many epochs."""
    proposer: ValidatorIndex
    is_boundary: bool
    """Whether this is the last block before a new committee takes over (docs/reference/protocol/beacon.md#epochs-and-committees)."""


class ChainView(Protocol):
    """Read-only queries that the engine makes about its chain. The node's core implements them."""

    def block(self, root: Root) -> BlockInfo | None:
        """Return the block's info if this node has its body, executed or not."""

    def sees_work(self, parent: Root) -> bool:
        """Return whether transactions or other work are waiting for the next block. An idle chain builds blocks less often."""

    def wants_now(self, parent: Root) -> bool:
        """Return whether the next block should be built at once. This happens on request, or in a new network."""

    def pace(self, parent: Root) -> Pace:
        """Return the rule for when the next block is due, unless it is wanted at once."""

    def extra_wait_ms(self, view: View) -> int:
        """Return how many ms to add to the time limits for building and for validating the block of `view`. Usually 0."""


class Verdict(Enum):
    """The result of validating a proposed block. There is no verdict while validation is waiting for missing data."""

    VALID = "valid"
    INVALID = "invalid"
    REFUSED = "refused"
    """The block may be valid, but this node will not vote for it, for example because its timestamp is in the future."""


# Events ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Tick:
    """Event: the engine's `deadline_ms` has been reached."""


@dataclass(frozen=True, slots=True)
class ProposalReceived:
    """A peer delivered a proposal."""

    peer: Peer
    proposal: Proposal


@dataclass(frozen=True, slots=True)
class VoteReceived:
    """A peer delivered a vote."""

    peer: Peer
    vote: Vote


@dataclass(frozen=True, slots=True)
class CertificateReceived:
    """A peer delivered a certificate."""

    peer: Peer
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class WakeReceived:
    """Event: a peer has work for the next block. If the chain is idle, its leader should propose early."""

    peer: Peer
    wake: Wake


@dataclass(frozen=True, slots=True)
class BlockBuilt:
    """Event: the block requested by a `Build` effect is ready, or building it failed."""

    view: View
    parent_root: Root
    block: bytes | None
    """The encoded block, or None if building failed."""
    info: BlockInfo | None


@dataclass(frozen=True, slots=True)
class BlockChecked:
    """Event: validation of a proposed block has finished. If the block could be decoded, `ChainView.block` must now return it."""

    root: Root
    view: View
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class ChainChanged:
    """Event: blocks or transactions have arrived, so the engine should check again whether it can propose or vote."""


@dataclass(frozen=True, slots=True)
class BlockFinalized:
    """Event: the block that `certificate` finalizes, and all its ancestors, are now stored and final on this node."""

    certificate: Certificate


Event = (
    Tick | ProposalReceived | VoteReceived | CertificateReceived | WakeReceived | BlockBuilt | BlockChecked | ChainChanged | BlockFinalized
)


# Effects -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Persist:
    """Effect: write a database record, or delete it if `value` is None. The write must finish before any message is sent."""

    key: bytes
    value: bytes | None


@dataclass(frozen=True, slots=True)
class PersistBlock:
    """Effect: store a block that this node is voting for. The block must reach the disk before the vote is sent."""

    root: Root


@dataclass(frozen=True, slots=True)
class Broadcast:
    """Effect: gossip a message to all nodes of this chain."""

    message: Proposal | Vote | Certificate | Wake


@dataclass(frozen=True, slots=True)
class SendTo:
    """Effect: send a certificate to one peer."""

    peer: Peer
    message: Certificate


@dataclass(frozen=True, slots=True)
class Prepare:
    """Effect: start executing transactions for a block that this node will propose soon. A `Build` effect follows when it is due."""

    parent_root: Root
    view: View
    leader: ValidatorIndex
    due_ms: int
    """Expected time of the proposal, in local monotonic ms."""


@dataclass(frozen=True, slots=True)
class Build:
    """Effect: build a block for a view that a local validator leads. The response is `BlockBuilt`."""

    parent: Certificate
    """Certificate of the votes for the parent block. A beacon block embeds this certificate, and a shard block does not."""
    parent_root: Root
    view: View
    leader: ValidatorIndex


@dataclass(frozen=True, slots=True)
class Check:
    """Effect: validate a proposed block. The node responds with `BlockChecked` when it has decided."""

    root: Root
    block: bytes
    """The encoded block to validate. If these bytes are empty or do not hash to `root`, the node must fetch the block from peers."""
    view: View
    parent: Certificate
    """Certificate of the proposed block's parent. If an old block is being proposed again, this is that block's own certificate."""
    leader: ValidatorIndex
    is_reproposal: bool
    """True if the leader is proposing an already notarized block again. A committee does so with its last block until that is final."""
    peer: Peer | None
    """The peer that delivered the block. It is penalized if the bytes do not match `root`."""


@dataclass(frozen=True, slots=True)
class CertificateAdded:
    """Effect: a new notarization or finalization was stored, so its block should be executed or finalized."""

    certificate: Certificate


@dataclass(frozen=True, slots=True)
class FetchBlock:
    """Effect: fetch a block's body, trying several peers."""

    root: Root


@dataclass(frozen=True, slots=True)
class FetchCertificates:
    """Effect: fetch the certificates of an inclusive range of views, trying several peers."""

    from_view: View
    to_view: View


@dataclass(frozen=True, slots=True)
class Penalize:
    """Effect: report a peer for a rejected message. The peer's score drops only if the peer is at fault."""

    peer: Peer
    reason: Reason


@dataclass(frozen=True, slots=True)
class EvidenceFound:
    """Effect: a validator signed two contradicting votes. Both signatures are verified."""

    evidence: Evidence


@dataclass(frozen=True, slots=True)
class Observe:
    """Effect: update a metric. If the name ends in `_total`, `value` is added to a counter. Otherwise it sets a gauge."""

    name: str
    value: int
    labels: Mapping[str, str] = field(default_factory=dict)


Effect = (
    Persist
    | PersistBlock
    | Broadcast
    | SendTo
    | Prepare
    | Build
    | Check
    | CertificateAdded
    | FetchBlock
    | FetchCertificates
    | Penalize
    | EvidenceFound
    | Observe
)

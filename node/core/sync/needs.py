"""The keys of the core's requests. Requests with equal keys are for the same data, and a key's type says who handles the response."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.effects import Peer


@dataclass(frozen=True, slots=True)
class GreetingNeed:
    """The first status of a peer, which is requested when it connects."""

    peer: Peer


@dataclass(frozen=True, slots=True)
class StatusNeed:
    """A later status of a peer."""

    peer: Peer


@dataclass(frozen=True, slots=True)
class BlockNeed:
    """A single block that consensus or a queued range lacks."""

    chain: int
    root: bytes


@dataclass(frozen=True, slots=True)
class CertificatesNeed:
    """The certificates that a chain's consensus engine lacks."""

    chain: int


@dataclass(frozen=True, slots=True)
class BundleNeed:
    """The page of a channel's receipts that ends before `end_nonce`."""

    source: int
    destination: int
    end_nonce: int


@dataclass(frozen=True, slots=True)
class RangeNeed:
    """A chain's next final blocks from one peer. A scan requests later ranges, and then their parents by root."""

    chain: int
    peer: Peer
    is_scan: bool = False


@dataclass(frozen=True, slots=True)
class CheckpointNeed:
    """A peer's checkpoint to skip to, and the committee changes that prove it."""

    peer: Peer


@dataclass(frozen=True, slots=True)
class GapRangeNeed:
    """Skipped beacon blocks from one peer, for the gap that ends at height `gap_end`."""

    peer: Peer
    gap_end: int
    is_scan: bool = False


@dataclass(frozen=True, slots=True)
class GapCheckpointNeed:
    """A peer's checkpoint among the skipped beacon blocks."""

    peer: Peer


Need = GreetingNeed | StatusNeed | BlockNeed | CertificatesNeed | BundleNeed | RangeNeed | CheckpointNeed | GapRangeNeed | GapCheckpointNeed

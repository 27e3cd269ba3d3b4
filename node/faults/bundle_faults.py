"""Fault injection for batches ("bundles") of cross-shard receipts (docs/guide/fault-injection.md#message-faults). It does no I/O.

A fault can intercept a batch in two places: when this node has just produced it, before it is gossiped, and when a peer requests it.
The node's consensus core is unaware of the faults.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Annotated

import msgspec

from p2p.network import Observe
from primitives.receipts import Bundle, ReceiptForm

FAULTS_MAX = 8
"""Maximum number of injected cross-shard message faults that may be active on a node at once. Further faults are rejected."""
FAULT_SECONDS_MAX = 4000.0
FAULT_DELAY_MS_MAX = 60_000
HELD_BUNDLES_MAX = 64
"""Maximum number of receipt batches that injected faults may delay at once. Any more are dropped, and must be fetched again."""
CORRUPTED_SENT_MAX = 3
"""Maximum number of corrupted receipt batches that one injected fault sends to peers. After that, it sends nothing.

Peers penalize this node for each corrupted batch (`p2p.scoring`). Without the limit they would disconnect the node, which would then
stay cut off after the fault has ended.
"""
NONCE_MAX = 2**63 - 1
_RECEIPT_ID = re.compile("0x[0-9a-f]{64}")


class FaultKind(StrEnum):
    """The way in which a fault tampers with a bundle of receipts."""

    HOLD = "hold"
    """Deliver the batch of cross-shard receipts only when the fault ends."""
    DROP = "drop"
    """Discard the batch of cross-shard receipts."""
    DUPLICATE = "duplicate"
    """Deliver the batch of cross-shard receipts twice."""
    REORDER = "reorder"
    """Deliver the batch of cross-shard receipts after the next batch, or when the fault ends if no other batch comes."""
    DELAY = "delay"
    """Deliver the batch of cross-shard receipts after a delay, or when the fault ends if that is sooner."""
    CORRUPT = "corrupt"
    """Change the amount of the first cross-shard receipt in the batch."""


class FaultSite(StrEnum):
    """The places where fault injection can intercept a batch of cross-shard receipts."""

    OWN = "own"
    """The fault intercepted receipts that this node had just produced, before its consensus core saw them."""
    PUSH = "push"
    """The receipts were intercepted as they were published to gossip."""
    ANSWER = "answer"
    """The fault intercepted receipts that this node was sending in response to a peer's request."""


class BundleFault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An injected fault, such as a drop or a delay, that affects the receipts sent from shard `source` to shard `destination`."""

    kind: FaultKind
    source: Annotated[int, msgspec.Meta(ge=0, le=2**32 - 1)]
    destination: Annotated[int, msgspec.Meta(ge=0, le=2**32 - 1)]
    seconds: Annotated[float, msgspec.Meta(ge=0, le=FAULT_SECONDS_MAX)]
    """Duration of the fault in seconds. 0 ends an active fault."""
    first_nonce: Annotated[int, msgspec.Meta(ge=0, le=NONCE_MAX)] = 0
    last_nonce: Annotated[int, msgspec.Meta(ge=0, le=NONCE_MAX)] = NONCE_MAX
    """Inclusive end of the range of receipt nonces that the fault targets. One receipt in the range makes it affect the whole batch."""
    receipt: str = ""
    """If not empty, the fault affects only the batch that contains the receipt with this id (0x and 64 lower-case hex digits)."""
    delay_ms: Annotated[int, msgspec.Meta(ge=0, le=FAULT_DELAY_MS_MAX)] = 0

    def __post_init__(self) -> None:
        if self.first_nonce > self.last_nonce:
            raise ValueError(f"the first nonce ({self.first_nonce}) is greater than the last nonce ({self.last_nonce})")
        if self.receipt and not _RECEIPT_ID.fullmatch(self.receipt):
            raise ValueError(f"{self.receipt!r} is not a message id: use 0x and 64 lower-case hex digits")
        if (self.kind is FaultKind.DELAY) != (self.delay_ms > 0) and self.seconds > 0:
            raise ValueError(
                "delay_ms is set, but this is not a delay fault" if self.delay_ms else "the delay fault lacks a positive delay_ms"
            )

    @property
    def nonces(self) -> tuple[int, int] | None:
        """The first and last receipt nonce that this fault affects, or None if it affects all nonces."""
        named = (self.first_nonce, self.last_nonce)
        return None if named == (0, NONCE_MAX) else named

    def meets(self, bundle: Bundle, form: ReceiptForm) -> bool:
        """Return whether this fault targets `bundle`. The shards, the nonce range and any receipt id must all match."""
        if (bundle.source, bundle.destination) != (self.source, self.destination):
            return False
        end = bundle.first_nonce + len(bundle.receipts)
        if end <= self.first_nonce or bundle.first_nonce > self.last_nonce:
            return False
        return not self.receipt or any("0x" + one.identity(form).hex() == self.receipt for one in bundle.receipts)


def corrupted(bundle: Bundle) -> Bundle:
    """Return the bundle with its first receipt's amount changed. It stays well formed, but is not what the source sent."""
    first = bundle.receipts[0]
    return replace(bundle, receipts=(replace(first, amount=first.amount ^ 1), *bundle.receipts[1:]))


@dataclass(slots=True)
class ActiveFault:
    """An injected fault that currently disrupts cross-shard receipts. Holds its expiry time and statistics."""

    fault: BundleFault
    until: float
    """Time at which the fault expires, in seconds on a monotonic clock."""
    margin_seconds: float = 0.0
    """Grace period after the fault's requested duration. If no command has ended the fault by then, it expires. `until` includes it."""
    met: dict[FaultSite, int] = field(default_factory=dict)
    """Number of receipt batches that the fault has affected so far, by the place where it intercepted them."""
    corrupted_sends: int = 0
    """Number of times that the fault has tried to send a corrupted batch of receipts to peers."""


@dataclass(slots=True)
class _Waiting:
    active: ActiveFault
    due: float
    bundle: Bundle


class BundleFaults:
    """Delays or otherwise disrupts cross-shard receipts for fault injection. Times are in monotonic seconds."""

    def __init__(self, form: ReceiptForm, observe: Observe) -> None:
        self._form = form
        self._observe = observe
        self._active: list[ActiveFault] = []
        self._waiting: list[_Waiting] = []

    def begin(self, fault: BundleFault, now: float, margin_seconds: float = 0.0) -> bool:
        """Start injecting a fault for its duration plus `margin_seconds`. Return False if too many faults are active.

        It replaces any active fault of the same kind on the same channel. A duration of 0 only removes that fault.
        """
        for old in [one for one in self._active if _key(one.fault) == _key(fault)]:
            self._end(old, now)
        if fault.seconds > 0:
            if len(self.active(now)) >= FAULTS_MAX:
                self._observe("limit_hits", {"limit": "bundle_faults_max"}, 1)
                return False
            self._active.append(ActiveFault(fault, now + fault.seconds + margin_seconds, margin_seconds))
        return True

    def active(self, now: float) -> list[ActiveFault]:
        """Return the active faults, oldest first, and discard the expired ones."""
        self._active = [one for one in self._active if one.until > now]
        return self._active

    def own(self, bundle: Bundle, now: float) -> tuple[Bundle, ...]:
        """Apply the active faults to a receipt batch that this node produced. Return the batches to deliver now, if any."""
        active = self._find(bundle, now)
        if active is None:
            return (bundle,)
        self._count(active, FaultSite.OWN)
        match active.fault.kind:
            case FaultKind.DROP:
                return ()
            case FaultKind.DUPLICATE:
                return (bundle, bundle)
            case FaultKind.CORRUPT:
                return (corrupted(bundle),)
            case FaultKind.HOLD:
                self._wait(active, active.until, bundle)
            case FaultKind.DELAY:
                self._wait(active, min(now + active.fault.delay_ms / 1000, active.until), bundle)
            case FaultKind.REORDER:
                ahead = [one for one in self._waiting if one.active is active and one.bundle != bundle]
                if ahead:
                    self._waiting = [one for one in self._waiting if one not in ahead]
                    return (bundle, *(one.bundle for one in ahead))
                self._wait(active, active.until, bundle)
        return ()

    def answer(self, bundle: Bundle, now: float) -> tuple[Bundle | None, float]:
        """Apply the active faults to a batch of receipts that a peer requested. Return (the batch to send or None, seconds to wait)."""
        active = self._find(bundle, now)
        if active is None or active.fault.kind in (FaultKind.DUPLICATE, FaultKind.REORDER):
            return bundle, 0.0  # a single response cannot be duplicated or reordered
        self._count(active, FaultSite.ANSWER)
        match active.fault.kind:
            case FaultKind.DELAY:
                return bundle, min(active.fault.delay_ms / 1000, active.until - now)
            case FaultKind.CORRUPT:
                return corrupted(bundle) if self._may_send_corrupted(active) else None, 0.0
            case FaultKind.DROP | FaultKind.HOLD:
                return None, 0.0  # There is no need to keep a held batch, because the peer will request it again.

    def may_push(self, bundle: Bundle, now: float) -> bool:
        """Return whether a receipt batch may be gossiped. It may, unless a corruption fault targets it and has used up its send limit."""
        active = self._find(bundle, now)
        if active is None or active.fault.kind is not FaultKind.CORRUPT:
            return True
        self._count(active, FaultSite.PUSH)
        return self._may_send_corrupted(active)

    def due(self, now: float) -> list[Bundle]:
        """Remove and return the held-back receipt batches whose release time has come, earliest first."""
        found = sorted((one for one in self._waiting if one.due <= now), key=lambda one: one.due)
        self._waiting = [one for one in self._waiting if one.due > now]
        return [one.bundle for one in found]

    def next_due(self) -> float:
        """Return the release time of the next held-back receipt batch, or infinity if there is none."""
        return min((one.due for one in self._waiting), default=float("inf"))

    def _find(self, bundle: Bundle, now: float) -> ActiveFault | None:
        return next((one for one in self.active(now) if one.fault.meets(bundle, self._form)), None)

    def _end(self, active: ActiveFault, now: float) -> None:
        self._active.remove(active)
        for one in self._waiting:
            if one.active is active:
                one.due = now

    def _wait(self, active: ActiveFault, due: float, bundle: Bundle) -> None:
        if any(one.bundle == bundle for one in self._waiting):
            return  # The bundle was requested again while held. Deliver it only once.
        if len(self._waiting) >= HELD_BUNDLES_MAX:
            self._observe("limit_hits", {"limit": "held_bundles_max"}, 1)
            return
        self._waiting.append(_Waiting(active, due, bundle))

    def _may_send_corrupted(self, active: ActiveFault) -> bool:
        active.corrupted_sends += 1
        if active.corrupted_sends > CORRUPTED_SENT_MAX:
            self._observe("limit_hits", {"limit": "corrupted_told_max"}, 1)
        return active.corrupted_sends <= CORRUPTED_SENT_MAX

    def _count(self, active: ActiveFault, way: FaultSite) -> None:
        fault = active.fault
        active.met[way] = active.met.get(way, 0) + 1
        self._observe("bundles_altered", {"channel": f"{fault.source}:{fault.destination}", "fault": fault.kind, "way": way}, 1)


def _key(fault: BundleFault) -> tuple[FaultKind, int, int]:
    return fault.kind, fault.source, fault.destination

"""Injects faults, such as delays and drops, into the cross-shard receipt traffic of a running node."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

import trio

from node.faults.bundle_faults import BundleFault, BundleFaults
from p2p.network import Observe
from primitives.receipts import Bundle, ReceiptForm

DELAYED_RESPONSES_MAX = 64
"""Maximum number of responses to peers that injected faults may delay at once. Further requests get an empty response."""


class BundleGate:
    """Applies injected faults to a node's outgoing receipt bundles. Without an active fault, bundles pass unchanged."""

    def __init__(self, form: ReceiptForm, observe: Observe) -> None:
        self._faults = BundleFaults(form, observe)
        self._observe = observe
        self._changed = trio.Event()
        self._delayed = 0

    def begin(self, fault: BundleFault, margin_seconds: float = 0.0) -> bool:
        """Start injecting a fault, or stop it if its duration is 0. Return False if too many faults are already active."""
        is_begun = self._faults.begin(fault, trio.current_time(), margin_seconds)
        self._changed.set()
        return is_begun

    def own(self, bundle: Bundle) -> tuple[Bundle, ...]:
        """Apply the active faults to a batch of receipts that this node produced. Return the batches to deliver now, if any."""
        passed = self._faults.own(bundle, trio.current_time())
        self._changed.set()
        return passed

    def may_push(self, bundle: Bundle) -> bool:
        """Return whether a batch of cross-shard receipts may be gossiped under the active faults."""
        return self._faults.may_push(bundle, trio.current_time())

    async def answer(self, bundle: Bundle) -> Bundle | None:
        """Apply the injected faults to a receipt batch that this node sends to a peer. Return None if a fault drops the batch."""
        told, seconds = self._faults.answer(bundle, trio.current_time())
        if seconds <= 0:
            return told
        if self._delayed >= DELAYED_RESPONSES_MAX:
            self._observe("limit_hits", {"limit": "delayed_answers_max"}, 1)
            return None
        self._delayed += 1
        try:
            await trio.sleep(seconds)
        finally:
            self._delayed -= 1
        return told

    async def run(self, release: Callable[[Bundle], Awaitable[None]]) -> None:
        """Run until cancelled, calling `release` with each delayed batch of cross-shard receipts when its delay is over."""
        while True:
            self._changed = trio.Event()
            for bundle in self._faults.due(trio.current_time()):
                await release(bundle)
            with trio.move_on_at(self._faults.next_due()):
                await self._changed.wait()

    def report(self) -> list[dict[str, Any]]:
        """Describe each active fault for `/health`: its kind, its target, its remaining seconds and how many batches it has affected."""
        now = trio.current_time()
        return [
            {
                "kind": one.fault.kind.value,
                "channel": f"{one.fault.source}:{one.fault.destination}",
                "nonces": one.fault.nonces,
                "receipt": one.fault.receipt or None,
                "delay_ms": one.fault.delay_ms,
                "seconds_left": round(max(0.0, one.until - one.margin_seconds - now), 1),
                "pages": {way.value: count for way, count in one.met.items()},
            }
            for one in self._faults.active(now)
        ]

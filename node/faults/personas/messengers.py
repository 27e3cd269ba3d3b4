"""Misbehaving validators that delay gossip, lie about their chain heights, or withhold and forge cross-shard receipts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from node.core.effects import Effect, Publish, SendRequest
from node.faults.personas.persona import Action, Persona, Send
from p2p.messages import Blocks, BlocksByRange, BundleByNonce, Status, request_type
from primitives.receipts import Bundle

LAG_MS = (500, 6000)
"""(minimum, maximum) of the random delay that a `Lagger` validator adds to each gossip message, in milliseconds."""
HEIGHTS_LIED_MAX = 1000
"""Maximum number of blocks that a `HeightLiar` validator adds to its real chain height when it reports to peers."""
_AHEAD_SHARE = 0.8
"""Probability that a `HeightLiar` validator overstates its chain heights in a status message. Otherwise it claims height 0."""
_WEI_FORGED = 10**18
"""Wei added to the amount of each forged receipt."""


class Lagger(Persona):
    """A misbehaving validator that sends and receives all gossip late."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        yield Send(effect, self.lag_ms()) if isinstance(effect, Publish) else effect

    def lag_ms(self) -> int:
        return self._chance.randint(*LAG_MS)


class HeightLiar(Persona):
    """A misbehaving validator that reports false chain heights. It also answers block range requests with incomplete or empty results."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """Put false chain heights into the status requests that this node sends to peers."""
        if isinstance(effect, SendRequest) and isinstance(effect.request, Status):
            effect = replace(effect, request=self._lie(effect.request))
        yield effect

    def answer(self, request: bytes, honest: bytes) -> bytes:
        kind = request_type(request)
        if honest and kind is Status:
            return self._lie(Status.decode(honest)).encode()
        if honest and kind is BlocksByRange:
            blocks = Blocks.decode(honest)
            return self._chance.choice((b"", replace(blocks, blocks=blocks.blocks[:-1]).encode()))
        return honest

    def _lie(self, status: Status) -> Status:
        is_ahead = self._chance.random() < _AHEAD_SHARE
        by = self._chance.randint(0, HEIGHTS_LIED_MAX)
        rows = tuple(
            replace(row, view=row.view + by if is_ahead else 0, height=row.height + by if is_ahead else 0, root=b"\7" * 32)
            for row in status.chains
        )
        return replace(status, chains=rows)


class BundleWithholder(Persona):
    """A misbehaving validator that withholds half of its batches of cross-shard receipts, and inflates the amounts in the rest."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        if not (isinstance(effect, Publish) and isinstance(effect.message, Bundle)):
            yield effect
        elif self._chance.random() < 0.5:
            yield replace(effect, message=_forged(effect.message))

    def answer(self, request: bytes, honest: bytes) -> bytes:
        if not honest or request_type(request) is not BundleByNonce:
            return honest
        return self._chance.choice((b"", _forged(Bundle.decode(honest)).encode()))


def _forged(bundle: Bundle) -> Bundle:
    """Return the bundle with every receipt's amount inflated."""
    return replace(bundle, receipts=tuple(replace(receipt, amount=receipt.amount + _WEI_FORGED) for receipt in bundle.receipts))

"""Personas that are late, or lie about heights and receipts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from node.core.effects import Effect, Publish, SendRequest
from node.faults.personas.persona import Action, Persona, Send
from p2p.messages import Blocks, BlocksByRange, BundleByNonce, Status, request_type
from primitives.receipts import Bundle

LAG_MS = (500, 6000)
"""Delay of each message that a lagger sends or receives."""
HEIGHTS_LIED_MAX = 1000
"""How far ahead a height liar claims to be, at most."""
_AHEAD_SHARE = 0.8
"""Share of a height liar's claims that are too high. The others say that it is at the start."""
_WEI_FORGED = 10**18
"""Added to the amount of each forged receipt."""


class Lagger(Persona):
    """Sends and receives all gossip late."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`."""
        yield Send(effect, self.lag_ms()) if isinstance(effect, Publish) else effect

    def lag_ms(self) -> int:
        """See `Persona`."""
        return self._chance.randint(*LAG_MS)


class HeightLiar(Persona):
    """Claims to be far ahead or at the start. Leaves out the last block that a peer asks for, or all of them."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`: a request for a peer's heights carries the node's own."""
        if isinstance(effect, SendRequest) and isinstance(effect.request, Status):
            effect = replace(effect, request=self._lie(effect.request))
        yield effect

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """See `Persona`."""
        kind = request_type(request)
        if honest and kind is Status:
            return self._lie(Status.decode(honest)).encode()
        if honest and kind is BlocksByRange:
            blocks = Blocks.decode(honest)
            return self._chance.choice((b"", replace(blocks, blocks=blocks.blocks[:-1]).encode()))
        return honest

    def _lie(self, status: Status) -> Status:
        is_ahead, by = self._chance.random() < _AHEAD_SHARE, self._chance.randint(0, HEIGHTS_LIED_MAX)
        rows = tuple(
            replace(row, view=row.view + by if is_ahead else 0, height=row.height + by if is_ahead else 0, root=b"\7" * 32)
            for row in status.chains
        )
        return replace(status, chains=rows)


class BundleWithholder(Persona):
    """Withholds half of its bundles of receipts, and forges the others."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`."""
        if not (isinstance(effect, Publish) and isinstance(effect.message, Bundle)):
            yield effect
        elif self._chance.random() < 0.5:
            yield replace(effect, message=_forged(effect.message))

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """See `Persona`."""
        if not honest or request_type(request) is not BundleByNonce:
            return honest
        return self._chance.choice((b"", _forged(Bundle.decode(honest)).encode()))


def _forged(bundle: Bundle) -> Bundle:
    """Returns receipts for more value than was sent."""
    return replace(bundle, receipts=tuple(replace(receipt, amount=receipt.amount + _WEI_FORGED) for receipt in bundle.receipts))

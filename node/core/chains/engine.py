"""The interface of the engine that orders a chain's blocks. The chain's production policy creates it."""

from __future__ import annotations

from collections import deque
from typing import Protocol

from consensus.committee import Committee
from consensus.simplex import events as simplex
from primitives.types import ValidatorIndex, View
from primitives.votes import Certificate, Instance


class Engine(Protocol):
    """Asks for blocks and certifies them, during one committee's term. `consensus.simplex.Simplex` documents the members."""

    @property
    def instance(self) -> Instance: ...

    @property
    def committee(self) -> Committee: ...

    @property
    def view(self) -> View: ...

    @property
    def leads(self) -> bool: ...

    @property
    def ended(self) -> bool: ...

    @property
    def deadline_ms(self) -> int | None: ...

    @property
    def due_ms(self) -> int | None: ...

    @property
    def has_proposal(self) -> bool: ...

    @property
    def delta_ms(self) -> int: ...

    @property
    def newest_notarization(self) -> Certificate: ...

    @property
    def newest_finalization(self) -> Certificate | None: ...

    def certificates(self, first: int, last: int) -> tuple[Certificate, ...]: ...

    def is_overdue(self, now_ms: int) -> bool: ...

    def missing_voters(self, now_ms: int) -> tuple[ValidatorIndex, ...]: ...

    def with_all_votes(self, certificate: Certificate) -> Certificate: ...

    def abstain(self) -> None: ...

    def start(self, now_ms: int) -> list[simplex.Effect]: ...

    def handle_all(self, events: deque[simplex.Event], now_ms: int) -> list[simplex.Effect]: ...

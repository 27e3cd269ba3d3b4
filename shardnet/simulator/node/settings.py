"""The configuration of a simulated node."""

from __future__ import annotations

from dataclasses import dataclass

from node.faults.personas.persona import Persona
from primitives.settings.retention import Retention
from primitives.settings.trust import TrustedBlock


@dataclass(slots=True)
class Settings:
    """The release and the options with which a node starts. A change takes effect when the node next starts."""

    shards: frozenset[int]
    """The shards that the node always hosts, unless it `follows_seats`."""
    validator: int | None
    """Index of the validator whose key the node has, or None."""
    follows_seats: bool = False
    """True if the node starts and stops hosting shards as its validator joins and leaves their committees."""
    retention: Retention | None = None
    """The history that the node keeps, or None for all of it."""
    is_compact: bool = False
    """True if the node writes the compact storage format."""
    replay_blocks_max: int | None = None
    archived_shards: frozenset[int] = frozenset()
    """The shards whose whole history the node wants, whatever `replay_blocks_max` is."""
    trusted: TrustedBlock | None = None
    checkpoint_start: bool = False
    accepted_version: int | None = None
    unknown_versions: frozenset[int] = frozenset()
    """The block versions that the node's release lacks."""
    persona_type: type[Persona] | None = None
    """The class that implements the node's misbehaviour, or None if the node is honest."""

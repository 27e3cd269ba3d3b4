"""Formats the progress of a node's replays for `eth_syncing` and `shard_getNetwork`."""

from __future__ import annotations

from node.backend.interface import NetworkBackend
from primitives.api.forms import Quantity, optional_quantity, to_json
from primitives.api.network import Replay


def replays_of(backend: NetworkBackend) -> list[Replay]:
    """Return the progress of each chain that is replaying."""
    return [
        Replay(
            chain=Quantity(replay.chain),
            current_block=Quantity(replay.height),
            highest_block=Quantity(replay.target),
            seconds_left=optional_quantity(replay.seconds_left),
        )
        for replay in backend.replays()
    ]


def replay_fields(backend: NetworkBackend) -> dict[str, object]:
    """Return the field `replaying` of `eth_syncing`, or {} if no chain is replaying."""
    replays = replays_of(backend)
    return {"replaying": to_json(replays)} if replays else {}

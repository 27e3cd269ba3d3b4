"""Formats the progress of a node's replays for `eth_syncing` and `shard_getNetwork`."""

from __future__ import annotations

from node.backend.interface import NetworkBackend


def replay_fields(backend: NetworkBackend) -> dict[str, object]:
    """Return the field `replaying`, or {} if no chain is replaying."""
    entries = [
        {
            "chain": hex(replay.chain),
            "currentBlock": hex(replay.height),
            "highestBlock": hex(replay.target),
            "secondsLeft": None if replay.seconds_left is None else hex(replay.seconds_left),
        }
        for replay in backend.replays()
    ]
    return {"replaying": entries} if entries else {}

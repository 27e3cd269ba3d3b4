"""A node's health and status in its steady state, so that their fields do not depend on the moment or on the machine's speed.

A node reports problems while it is slow. After a revert or a committee change, it briefly lacks votes or cannot judge its quorum.
"""

from __future__ import annotations

import json
from typing import Any

from tests.e2e.harness import wait_for
from tests.released.devnet import Answered, Network, Told


def health(network: Network, port: int, method: str = "GET") -> Answered:
    """Wait until the node is healthy and sees all votes. Return that response of `/health`, without the disk forecast."""

    def poll() -> Answered | None:
        response = network.fetch(port, method, "/health")
        if response.status != 200:
            return None
        if method == "HEAD":
            return response
        report = json.loads(response.body)
        _clear_forecast(report["disk"])
        return response._replace(body=json.dumps(report).encode()) if _has_all_votes(report["quorum"]["chains"]) else None

    return wait_for("healthy node that sees all votes", poll)


def status(network: Network) -> Told:
    """Wait until `shardnet status` shows healthy nodes with all votes. Return that output, without the disk forecast."""

    def poll() -> Told | None:
        output = network.command("status")
        report = output.lines[-1]
        # `status` leaves out the details of a node that responds late.
        is_complete = all(node["ready"] and node["version"] and node["disk"] and not node["problems"] for node in report["nodes"])
        if not is_complete or not _has_all_votes(report["quorum"]):
            return None
        for node in report["nodes"]:
            _clear_forecast(node["disk"])
        return output

    return wait_for("status of a healthy node that sees all votes", poll)


def _has_all_votes(chains: list[dict[str, Any]]) -> bool:
    return bool(chains) and all(chain["failures_tolerated"] is not None and not chain["missing"] for chain in chains)


def _clear_forecast(disk: dict[str, Any]) -> None:
    """Set the forecast's fields to null if they exist. They get values after some minutes, if any program fills the disk."""
    for name in disk.keys() & {"seconds_left", "warning"}:
        disk[name] = None

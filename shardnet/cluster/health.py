"""Fetches the `/health` report of a node (docs/guide/operating.md#health)."""

from __future__ import annotations

import http.client
import json
from typing import Any

from shardnet.client.endpoints import Endpoint
from shardnet.cluster.layout import Options

HEALTH_TIMEOUT_SECONDS = 2.0
HEALTH_BYTES_MAX = 256 * 1024


def fetch_health(options: Options, node: int) -> dict[str, Any] | None:
    """Return the `/health` report from a node's metrics port, or None if the node does not respond."""
    return fetch_health_at(options.metrics_url(node))


def fetch_health_at(url: str) -> dict[str, Any] | None:
    """Return the `/health` report at `url`, or None if the node does not respond. To see injected faults, use the metrics port's URL."""
    endpoint = Endpoint(url, "--rpc")
    connection = endpoint.connection(HEALTH_TIMEOUT_SECONDS)
    try:
        connection.request("GET", endpoint.target("/health"), headers=endpoint.headers)
        health = json.loads(connection.getresponse().read(HEALTH_BYTES_MAX))
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()
    return health if isinstance(health, dict) else None

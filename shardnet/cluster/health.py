"""Fetches the `/health` report of a node (docs/guide/monitoring.md#health)."""

from __future__ import annotations

import http.client
import json
from typing import Any

from primitives.support.json_depth import exceeds_depth
from shardnet.client.endpoints import Endpoint
from shardnet.client.responses import limit_responses, read_body
from shardnet.cluster.layout import Options

HEALTH_TIMEOUT_SECONDS = 2.0
HEALTH_BYTES_MAX = 256 * 1024
HEALTH_DEPTH_MAX = 16


def fetch_health(options: Options, node: int, timeout_seconds: float | None = None) -> dict[str, Any] | None:
    """Return the `/health` report from a node's metrics port, or None if the node does not respond."""
    return fetch_health_at(options.metrics_url(node).removesuffix("/metrics"), timeout_seconds)


def fetch_health_at(url: str, timeout_seconds: float | None = None) -> dict[str, Any] | None:
    """Return the `/health` report at `url`, or None without a response. The report lists injected faults only on the metrics port."""
    endpoint = Endpoint(url, "--rpc")
    seconds = timeout_seconds or HEALTH_TIMEOUT_SECONDS
    connection = endpoint.connection(seconds)
    limit_responses(connection, 2 * seconds, 2 * HEALTH_BYTES_MAX)
    try:
        connection.request("GET", endpoint.target("/health"), headers=endpoint.headers)
        body = read_body(connection.getresponse(), HEALTH_BYTES_MAX)
        health = None if exceeds_depth(body, HEALTH_DEPTH_MAX) else json.loads(body.decode())
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()
    return health if isinstance(health, dict) else None

"""What a node of a local network says at its metrics port of how well it is."""

from __future__ import annotations

import http.client
import json
from typing import Any
from urllib.parse import urlsplit

from shardnet.cluster.layout import Options

HEALTH_TIMEOUT_SECONDS = 2.0
"""For one node to answer."""
HEALTH_BYTES_MAX = 256 * 1024


def fetch_health(options: Options, node: int) -> dict[str, Any] | None:
    """The document of a node's /health (docs/guide/operating.md) at its metrics port; None when it does not answer."""
    return fetch_health_at(options.metrics_url(node))


def fetch_health_at(url: str) -> dict[str, Any] | None:
    """The document of /health at any HTTP port of a node. Only that of the metrics port has `faults` and `waiting`."""
    parts = urlsplit(url)
    assert parts.hostname is not None, "the address was checked"
    connection = http.client.HTTPConnection(parts.hostname, parts.port, timeout=HEALTH_TIMEOUT_SECONDS)
    try:
        connection.request("GET", "/health")
        health = json.loads(connection.getresponse().read(HEALTH_BYTES_MAX))
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()
    return health if isinstance(health, dict) else None

"""Contents of /health and /ready, which both the JSON-RPC ports and the metrics port serve (docs/guide/monitoring.md#health)."""

from __future__ import annotations

from collections.abc import Callable

from node.backend.interface import NetworkBackend


def probe_ready(backend: NetworkBackend) -> tuple[int, dict[str, object]]:
    """Return the HTTP status and the JSON fields of /ready."""
    ready = backend.is_ready()
    return (200 if ready else 503), {"ready": ready}


def probe_health(backend: NetworkBackend, more: Callable[[], dict[str, object]]) -> tuple[int, dict[str, object]]:
    """Return the HTTP status and the JSON fields of /health. `more` returns the fields that follow the common ones."""
    problems = backend.health()
    fields = {"status": "unhealthy" if problems else "ok", "problems": problems, "peers": backend.peers()}
    return (503 if problems else 200), fields | more()

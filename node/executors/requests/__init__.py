"""The operations of a shard executor, one request type each.

`base` defines the request queues. `work` has the node's own requests, `reads` the quick client reads, and `calls` the slow ones. To add an
operation, add its type here and its handler in `node.executors.handlers`.
"""

from __future__ import annotations

from typing import Any

from node.executors.requests import calls, reads, work
from node.executors.requests.base import Request

REQUESTS: dict[str, type[Request[Any]]] = {
    name: kind
    for module in (work, reads, calls)
    for name, kind in vars(module).items()
    if isinstance(kind, type) and issubclass(kind, Request) and kind.__module__ == module.__name__
}
"""Every request type by class name. The name identifies the type in frames to the executor process."""

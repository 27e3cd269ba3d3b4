"""Remembers the verdicts of a closure that only reads. It repeats its verdict whenever it gets the same responses."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field

from shardnet.dev.exploring.states.records import Verdict
from shardnet.dev.exploring.states.serving import Request


@dataclass(slots=True)
class ReadTree:
    """A decision tree. A node has the closure's next request and a child for each known response, or else its verdict."""

    request: Request | None = None
    children: dict[bytes, ReadTree] = field(default_factory=dict)
    verdict: Verdict | None = None

    def add(self, responses: Mapping[Request, bytes], verdict: Verdict) -> None:
        """Add a run, unless it contradicts the earlier ones. Concurrent requests may arrive in any order."""
        remaining = dict(responses)
        node = self
        while remaining and node.verdict is None:
            node.request = node.request or next(iter(remaining))
            if node.request not in remaining:
                return
            node = node.children.setdefault(remaining.pop(node.request), ReadTree())
        if node.request is None and node.verdict is None:
            node.verdict = verdict

    async def find(self, respond: Callable[[Request], Awaitable[bytes]]) -> Verdict | None:
        """Return the verdict for the responses that `respond` gives, or None if no run has had them."""
        node: ReadTree | None = self
        while node is not None and node.request is not None:
            node = node.children.get(await respond(node.request))
        return None if node is None else node.verdict

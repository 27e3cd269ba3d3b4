"""Caches an executor's small responses about a shard's head. Many clients ask for the same data, and ask again before the next block.

The cache belongs to one head, which callers identify by an object: the outcome of the head block. A new block, an account edit, a rollback
and a snapshot revert all replace that object, whereas an edit keeps the block's hash. Errors are never cached, and neither is `pending`.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

import trio

from node.executors.requests.base import Request, Result
from node.executors.requests.calls import Call, FeeHistory
from node.executors.requests.reads import Account, Header, Outline, Storage
from primitives.settings.retention import KEPT_BLOCKS_MIN
from shard.views import BlockOutline, BlockSelector, CallOutcome

HEAD_CACHE_BYTES_MAX = 12 * 1024 * 1024
"""Memory for the cached responses about one shard's head. It holds the accounts of over 16,000 senders."""
CACHED_CALL_BYTES_MAX = 2048
"""A call is cached only if neither its input nor its output is longer than this."""
CACHED_TIPS_MAX = 256
"""A fee history is cached only if it has at most this many tips."""
# Upper bounds of what Python allocates, in bytes.
_ENTRY_BYTES = 704
_CALL_BYTES = 768
_VALUE_BYTES = 96
_FEE_BLOCK_BYTES = 320


def deciding_block(request: Request[Any]) -> BlockSelector | None:
    """Return the block whose state alone decides the response to a request. Return None if the request is not suitable for the cache."""
    if isinstance(request, (Account, Header, Outline, Storage)):
        return request.selector
    if isinstance(request, Call) and request.next_block is None:
        call = request.request
        is_small = len(call.data) <= CACHED_CALL_BYTES_MAX and not (call.overrides or call.access_list or call.authorizations)
        return request.selector if is_small else None
    # Pruning can shorten a longer fee history while the head stays the same.
    if isinstance(request, FeeHistory) and request.count <= KEPT_BLOCKS_MIN:
        return request.newest if request.count * len(request.percentiles) <= CACHED_TIPS_MAX else None
    return None


class HeadCache:
    """The responses about one shard's head. Clients' reads and the validation of transactions share it."""

    def __init__(self, observe: Callable[[str, Mapping[str, str], float], None] = lambda *observation: None) -> None:
        self._observe = observe
        self._head: object = None
        self._responses: dict[Request[Any], Any] = {}
        self._running: dict[Request[Any], trio.Event] = {}
        self._size_bytes = 0

    def clear(self) -> None:
        """Drop all responses."""
        self._head = None
        self._responses = {}
        self._running = {}
        self._size_bytes = 0

    def get(self, head: object, request: Request[Result]) -> Result | None:
        """Return the cached response to a request about the current head, or None."""
        self._follow(head)
        return self._responses.get(request)

    def put(self, head: object, request: Request[Result], response: Result) -> None:
        """Cache a response. `head` must have been the current head from before the request was sent until now."""
        self._follow(head)
        size = _size_of(request, response)
        if size is None or request in self._responses:
            return
        if self._size_bytes + size > HEAD_CACHE_BYTES_MAX:
            self._observe("limit_hits", {"limit": "head_cache_bytes_max"}, 1)
            self._responses = {}
            self._size_bytes = 0
        self._responses[request] = response
        self._size_bytes += size

    async def read(
        self, current_head: Callable[[], object], request: Request[Result], send: Callable[[Request[Result]], Awaitable[Result]]
    ) -> Result:
        """Return the response to a request about the current head, from the cache or else from `send`.

        A request waits for an equal one that is running, and is sent only if that one fails or is cancelled. A call never waits,
        because its timeout would start late.
        """
        head = current_head()
        found = self.get(head, request)
        if found is None and (running := self._running.get(request)) is not None:
            await running.wait()
            found = self.get(head, request) if current_head() is head else None
            return await send(request) if found is None else found
        if found is not None:
            return found
        running_requests = self._running
        if not isinstance(request, Call):
            running_requests[request] = trio.Event()
        try:
            response = await send(request)
            if current_head() is head and self._running is running_requests:
                self.put(head, request, response)
            return response
        finally:
            if request in running_requests:
                running_requests.pop(request).set()

    def _follow(self, head: object) -> None:
        if head is not self._head:
            self.clear()
            self._head = head


def _size_of(request: Request[Any], response: object) -> int | None:
    """Return the memory that a cached response and its request take, or None if the response must not be cached."""
    if response is None:
        return None
    if isinstance(request, Call) and isinstance(response, CallOutcome):
        size = _ENTRY_BYTES + _CALL_BYTES + len(request.request.data) + len(response.output) + len(response.error)
        return size if len(response.output) <= CACHED_CALL_BYTES_MAX else None
    if isinstance(request, FeeHistory):
        return _ENTRY_BYTES + request.count * _FEE_BLOCK_BYTES + (request.count + 1) * len(request.percentiles) * _VALUE_BYTES
    if isinstance(response, BlockOutline):
        return _ENTRY_BYTES + len(response.header) + len(response.transaction_hashes) * _VALUE_BYTES
    return _ENTRY_BYTES + (len(response) if isinstance(response, bytes) else 0)

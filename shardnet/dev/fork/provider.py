"""Sends calls to another chain's JSON-RPC endpoint, and adapts to that endpoint's limits, such as its batch size."""

from __future__ import annotations

import hashlib
import re
import secrets
import threading
import time
import weakref
from collections.abc import Iterator, Sequence
from typing import Any
from urllib.parse import urlsplit

import msgspec

from primitives.errors import OriginFailed
from shardnet.client.endpoints import HIDDEN, QUOTED_CHARACTERS_MIN, public_url
from shardnet.client.rpc import CallRefused, Calls, Client, RateLimited, Unreachable

BATCH_CALLS_MAX = 50
CONNECTIONS_MAX = 8
"""Maximum number of requests to one provider at a time. Further ones wait."""
TIMEOUT_SECONDS = 15.0
RETRY_PAUSES_SECONDS = (0.2, 1.0)
"""Pauses before a call is repeated after a broken connection or a server error. The client itself waits out rate limits."""
MESSAGE_CHARACTERS_MAX = 1000
"""A provider's error message is cut to this length."""
OWN_AGENT = f"shardnet ({secrets.token_hex(4)})".encode()
"""The User-Agent of this process, by which it recognizes its own requests."""
_PLAIN_PATH = re.compile(r"(/shard/[0-9]+)?/?")


def _close(clients: list[Client]) -> None:
    for client in clients:
        client.close()


class Provider:
    """A thread-safe client for one JSON-RPC endpoint of a remote chain."""

    def __init__(self, url: str, option: str = "--fork-url") -> None:
        """Create the provider without connecting. If the URL is invalid, raise InvalidConfig, naming the flag `option`."""
        self._url = url
        self._option = option
        Client(url, option=option).close()
        path = urlsplit(url.strip()).path
        public = urlsplit(public_url(url.strip()))
        self.name = public.geturl() if _PLAIN_PATH.fullmatch(path) else f"{public.scheme}://{public.netloc}/{HIDDEN}"
        """The URL without any part that could be a key, for messages."""
        self.digest = hashlib.sha256(url.encode(errors="replace")).hexdigest()[:32]
        """Identifies the URL in the cache."""
        self._segments = [segment for segment in path.split("/") if len(segment) >= QUOTED_CHARACTERS_MIN]
        self._idle: list[Client] = []
        weakref.finalize(self, _close, self._idle)  # A reset drops a provider while other threads may still use it.
        self._connections = threading.Semaphore(CONNECTIONS_MAX)
        self._batch_calls_max = BATCH_CALLS_MAX

    def send(self, calls: Calls) -> list[Any]:
        """Return the results of `calls`. Raise `CallRefused` if the provider refuses one, and `OriginFailed` if it does not respond."""
        return list(self.results(calls))

    def results(self, calls: Calls) -> Iterator[Any]:
        """Send JSON-RPC calls in batches, and yield the results as they arrive.

        If batches keep failing while single calls succeed, halve the batch size. No standard error code says that a batch is too large.
        """
        done = 0
        size = self._batch_calls_max
        failures = 0
        while part := calls[done : done + size]:
            try:
                results = self._post(part, RETRY_PAUSES_SECONDS if len(part) == 1 else ())
            except (CallRefused, OriginFailed):
                if len(part) == 1:
                    raise
                results = self._post(part[:1], RETRY_PAUSES_SECONDS)
                failures += 1
                size = size if failures == 1 else len(part) // 2
            done += len(results)
            yield from results
        self._batch_calls_max = min(size, self._batch_calls_max)

    def _post(self, calls: Calls, pauses: Sequence[float]) -> list[Any]:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        try:
            return self._exchange(calls)
        except CallRefused as error:
            data = error.data if isinstance(error.data, str) and re.fullmatch("0x[0-9a-fA-F]*", error.data) else None
            raise CallRefused(error.method, error.code, self._hide(error.message), data) from None
        except Unreachable as error:
            if isinstance(error, RateLimited) or not pauses or time.monotonic() >= deadline:
                raise OriginFailed(self._hide(str(error))) from None
        time.sleep(pauses[0])
        return self._post(calls, pauses[1:])

    def _exchange(self, calls: Calls) -> list[Any]:
        with self._connections:
            try:
                client = self._idle.pop()
            except IndexError:
                client = Client(self._url, TIMEOUT_SECONDS, hint=lambda: f"check {self._option}", option=self._option)
                client.url = self.name
                client.is_foreign = True
                client.headers["User-Agent"] = OWN_AGENT.decode()
            try:
                results = client.batch(calls)
                msgspec.json.encode(results)  # Python's parser accepts text that no response to a client can hold.
                return results
            except UnicodeError:
                raise Unreachable(f"{self.name} sent a response with invalid Unicode: try again, or use another endpoint") from None
            finally:
                self._idle.append(client)

    def _hide(self, text: str) -> str:
        for segment in self._segments:
            text = re.sub(re.escape(segment), HIDDEN, text, flags=re.IGNORECASE)
        return text[:MESSAGE_CHARACTERS_MAX]

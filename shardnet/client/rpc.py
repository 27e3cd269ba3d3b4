"""A small, synchronous JSON-RPC client with one connection to one node. It avoids slow imports, so that commands start quickly."""

from __future__ import annotations

import http.client
import json
import os
import threading
from collections.abc import Callable, Sequence
from typing import Any, Protocol
from urllib.parse import urlsplit

from primitives.errors import InvalidConfig, UserError
from primitives.json_depth import exceeds_depth
from primitives.texts import printable
from shardnet.client.hints import CommandTarget

RESPONSE_BYTES_MAX = 32 * 1024 * 1024
RESPONSE_DEPTH_MAX = 4096
"""Maximum JSON nesting depth of a response. It must fit a call trace, which nests two JSON levels for each of up to 1,024 nested calls."""
CALL_TIMEOUT_SECONDS = 15.0
ERROR_HINTS = {
    -32601: "the node runs another version, or this is not a development network",
    -32002: "it takes longer than the node may spend on it",
    -32005: "the node is busy, try again in a moment",
}
"""Advice appended to JSON-RPC errors, by code (docs/reference/json-rpc.md#errors). Most other errors explain themselves."""
BUSY_CODES = (-32002, -32005)
"""Error codes of a busy node: the same call may succeed a moment later."""


_ADDRESS_HINT = "the status command shows the addresses of a local network's nodes"
_HERE = CommandTarget()

Calls = Sequence[tuple[str, Sequence[object]]]
"""A batch of JSON-RPC calls, each a method name with its parameters."""


class Unreachable(UserError):
    """The node did not respond, or its response was not JSON-RPC."""


class CallRefused(UserError):
    """The node responded to a call with a JSON-RPC error."""

    def __init__(self, method: str, code: int, message: str, data: object = None) -> None:
        self.method, self.code, self.message, self.data = method, code, printable(message), data
        advice = f": {ERROR_HINTS[self.code]}" if self.code in ERROR_HINTS else ""
        super().__init__(f"{method} was refused: {self.message} ({self.code}){advice}")


class Client:
    """A thread-safe JSON-RPC client for one URL. If the connection is lost, the next call reconnects."""

    def __init__(
        self, url: str, timeout: float = CALL_TIMEOUT_SECONDS, place: CommandTarget = _HERE, hint: Callable[[], str] | None = None,
        option: str = "--rpc",
    ) -> None:  # fmt: skip
        """Create a client without connecting. If `url` is invalid, raise InvalidConfig and blame the command-line flag `option`.

        `place` is the network and node to use in suggested commands. `hint()` returns advice to show when the node is unreachable.
        """
        parts = urlsplit(url)
        self.url, self.place, self._hint = url, place, hint
        self._path = parts.path or "/"
        try:
            port = parts.port
        except ValueError as error:
            raise InvalidConfig(option, f"{url} is not a valid JSON-RPC URL: write http://HOST:PORT") from error
        if parts.scheme != "http" or not parts.hostname:
            raise InvalidConfig(option, f"{url} is not a valid JSON-RPC URL: write http://HOST:PORT")
        self._connection = http.client.HTTPConnection(parts.hostname, port or 80, timeout=timeout)
        self._lock = threading.Lock()

    def call(self, method: str, *arguments: object) -> Any:
        """Return the result of one call. Raise CallRefused if the node returns an error, and Unreachable if it does not respond."""
        return self.batch([(method, arguments)])[0]

    def batch(self, calls: Calls, path: str | None = None) -> list[Any]:
        """Send several calls in one request, to the client's URL or to `path` on the same host. Return their results in order.

        Raise CallRefused if any call returns an error, and Unreachable if the node does not respond.
        """
        body = [{"jsonrpc": "2.0", "id": i, "method": method, "params": list(arguments)} for i, (method, arguments) in enumerate(calls)]
        response = self._exchange(path or self._path, json.dumps(body).encode())
        try:
            decoded = _decode(response)
            if isinstance(decoded, dict) and decoded.get("id") is None and "error" in decoded:
                error = decoded["error"]  # the request as a whole was rejected
                raise CallRefused(calls[0][0], int(error["code"]), str(error["message"]))
            by_id = {entry["id"]: entry for entry in (decoded if isinstance(decoded, list) else [decoded])}
            entries = [_parse_entry(by_id[i]) for i in range(len(calls))]
        except (ValueError, TypeError, KeyError, RecursionError) as error:
            raise Unreachable(
                f"{self.url} sent a response that is not JSON-RPC: it may be another of the node's ports; {_ADDRESS_HINT}"
            ) from error
        for (method, _), (_, failure) in zip(calls, entries, strict=True):
            if failure is not None:
                raise CallRefused(method, *failure)
        return [result for result, _ in entries]

    def close(self) -> None:
        self._connection.close()

    def _exchange(self, path: str, body: bytes) -> bytes:
        with self._lock:
            return self._post_with_reconnect(path, body)

    def _post_with_reconnect(self, path: str, body: bytes) -> bytes:
        # A server that restarted has closed the old connection, so a failure on it is retried once on a new one.
        tries = 2 if self._connection.sock is not None else 1
        for left in reversed(range(tries)):
            try:
                return self._post(path, body)
            except (OSError, http.client.HTTPException) as error:
                self._connection.close()
                if left == 0 or isinstance(error, TimeoutError):
                    hint = _ADDRESS_HINT if self._hint is None else self._hint()
                    raise Unreachable(f"{self.url} does not answer ({_describe(error)}): {hint}") from error
        raise AssertionError("one try is the last")

    def _post(self, path: str, body: bytes) -> bytes:
        self._connection.request("POST", path, body, {"Content-Type": "application/json"})
        content = self._connection.getresponse().read(RESPONSE_BYTES_MAX + 1)
        if len(content) > RESPONSE_BYTES_MAX:
            raise http.client.HTTPException(f"a response over {RESPONSE_BYTES_MAX} bytes")
        return content


class BatchClient(Protocol):
    """The part of `Client` that `ShardClient` needs."""

    def batch(self, calls: Calls, path: str | None = None) -> list[Any]: ...


class ShardClient:
    """Sends JSON-RPC calls to one shard over a shared connection. Without `shard`, it calls the client's own URL."""

    def __init__(self, client: BatchClient, shard: int | None = None) -> None:
        self._client, self._path = client, None if shard is None else f"/shard/{shard}"

    def call(self, method: str, *arguments: object) -> Any:
        return self.batch([(method, arguments)])[0]

    def batch(self, calls: Calls) -> list[Any]:
        return self._client.batch(calls, self._path)


def _decode(response: bytes) -> Any:
    """Parse a JSON response. Raise ValueError if it is nested too deeply."""
    # Python's recursion limit is no protection here, because eth_account raises it to 100,000.
    if response.count(b"[") + response.count(b"{") > RESPONSE_DEPTH_MAX:
        if exceeds_depth(response, RESPONSE_DEPTH_MAX):
            raise ValueError("nested too deeply")
    return json.loads(response.decode())  # the check above holds only for UTF-8


def _parse_entry(entry: dict[str, Any]) -> tuple[Any, tuple[int, str, object] | None]:
    """Split one JSON-RPC response into its result and its error (code, message, data). Raise a built-in exception if it is malformed."""
    if "error" not in entry:
        return entry["result"], None
    error = entry["error"]
    return None, (int(error["code"]), str(error["message"]), error.get("data"))


def _describe(error: Exception) -> str:
    """Describe a connection error in lower case, without its errno."""
    number = error.errno if isinstance(error, OSError) else None
    return (os.strerror(number) if number is not None and number > 0 else str(error)).lower() or type(error).__name__

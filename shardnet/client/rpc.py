"""A small, synchronous JSON-RPC client with one connection to one node. It avoids slow imports, so that commands start quickly."""

from __future__ import annotations

import copy
import http.client
import json
import os
import re
import ssl
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from contextvars import ContextVar
from typing import Any, Protocol

from primitives.errors import InvalidConfig, UserError
from primitives.support.json_depth import count_values, measure_json
from primitives.support.texts import printable
from shardnet.client.api.network import get_shard_count
from shardnet.client.endpoints import Endpoint, advise_path, public_url
from shardnet.client.hints import CommandTarget
from shardnet.client.responses import limit_responses, read_body

RESPONSE_BYTES_MAX = 32 * 1024 * 1024
RESPONSE_DEPTH_MAX = 4096
"""Maximum JSON nesting depth of a response. It must fit a call trace, which nests two JSON levels for each of up to 1,024 nested calls."""
RESPONSE_VALUES_MAX = 4_000_000
"""Maximum number of JSON values in a response, as `JsonShape` counts them. It is three times what the largest list of logs needs."""
CALL_TIMEOUT_SECONDS = 15.0
"""Default time for which a node may be silent."""
RESPONSE_TIMEOUTS_MAX = 4
"""A response that keeps arriving must be complete within this many timeouts."""
ERROR_HINTS = {
    -32601: "the node runs another version, or this is not a development network",
    -32002: "it takes longer than the node may spend on it",
    -32005: "the node is busy, try again in a moment",
}
"""Advice appended to JSON-RPC errors, by code (docs/reference/json-rpc.md#errors). Most other errors explain themselves."""
TIMEOUT_CODE = -32002
BUSY_CODES = (TIMEOUT_CODE, -32005)
"""Error codes of a busy node: the same call may succeed a moment later."""
REVERTED_CODE = 3
PRUNED_CODE = 4444
"""Error code of a node that lacks an old block (EIP-4444)."""
BACKOFF_SECONDS = 0.1
"""The first pause after a rate limit has rejected a call. Each further pause is twice the one before."""
BACKOFF_SECONDS_MAX = 4.0
"""The longest pause after a rate limit has rejected a call."""
_RATE_LIMIT = re.compile(r"rate.?limit|too many requests|request (rate|limit|count)|(requests|calls|units) (per|a) second", re.IGNORECASE)
"""Providers share no error code for their rate limits, but their messages are alike."""
_REVERT = re.compile(
    r"revert|invalid (opcode|jump|instruction)|evm error|vm execution error|out of gas|stack underflow|code size exceeded$", re.IGNORECASE
)
_TEMPORARY = re.compile(r"^busy|^batch too slow|^shard \d+ is not hosted by this node.*(retry|try again)|^the peer .* did not respond")
"""The messages of a node that is overloaded or has lost its peers. Their codes also stand for errors that a retry cannot fix."""
_NO_SUCH_SHARD = re.compile(rb"no such shard: (this network has shards 0 to \d{1,9})\n")
"""The body of a node's response to `/shard/N` if its network has no shard N."""

_Answer = tuple[Any, tuple[int, str, object, bool, str] | None]
"""The result of a call, and its error (code, message, data, innerOutOfGas, advice) if it failed."""
_CERTIFICATE_HINTS = (
    ((2, 7, 18, 19, 20, 21), "set SSL_CERT_FILE to the certificate of the authority that issued it"),
    ((9, 10), "renew the certificate, or correct this machine's clock"),
    ((62, 64), "use a host name that the certificate lists, or reissue it for this one"),
)
"""Remedies by OpenSSL's `X509_V_ERR` codes: for an unknown issuer, a wrong date, and a wrong host."""
_REISSUE_HINT = "reissue the certificate or its authority without this defect, which Python before 3.13 may have tolerated"
"""Remedy for all other codes. Python 3.13 enforces RFC 5280, which the authority of a plain `openssl req -x509` violates."""
_ADDRESS_HINT = "the status command shows the addresses of a local network's nodes"
_HERE = CommandTarget()
PROTOCOL_TAGS_AGENT = "shardnet (protocol tags)"
"""The User-Agent for which `safe` and `finalized` keep the protocol's meaning, although `dev` runs with `--slots-in-an-epoch`."""
_EXTRA_HEADERS: ContextVar[dict[str, str] | None] = ContextVar("extra_headers", default=None)

Calls = Sequence[tuple[str, Sequence[object]]]
"""A batch of JSON-RPC calls, each a method name with its parameters."""


class Unreachable(UserError):
    """Raised when the node does not respond, or its response is not JSON-RPC."""

    def __init__(self, message: str, *, is_temporary: bool = True) -> None:
        super().__init__(message)
        self.is_temporary = is_temporary
        """False if the endpoint has turned the request away, and would do so again."""


class RateLimited(Unreachable):
    """Raised when the endpoint keeps rejecting requests because of its rate limit. The calls themselves may be valid."""


class _TooManyRequests(Exception):
    """Raised on an HTTP 429 response, which asks the client to wait for `seconds`."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds


class CallRefused(UserError):
    """Raised when the node responds to a call with a JSON-RPC error."""

    def __init__(
        self, method: str, code: int, message: str, data: object = None, is_inner_out_of_gas: bool = False, advice: str = ""
    ) -> None:
        self.method = method
        self.code = code
        self.message = printable(message)
        self.data = data
        self.is_inner_out_of_gas = is_inner_out_of_gas
        self.advice = printable(advice)
        hint = self.advice or ERROR_HINTS.get(self.code)
        super().__init__(f"{method} was refused: {self.message} ({self.code}){f': {hint}' if hint else ''}")

    @property
    def advised_message(self) -> str:
        """The message, followed by the node's advice if it has given any."""
        return f"{self.message}: {self.advice}" if self.advice else self.message

    @property
    def is_busy(self) -> bool:
        return self.code in BUSY_CODES

    @property
    def is_temporary(self) -> bool:
        """Whether the same call may succeed later. A call that is too slow or too large for the node is busy, but not temporary."""
        return _TEMPORARY.search(self.message) is not None or (self.code == -32005 and self.method != "eth_getLogs")

    @property
    def is_revert(self) -> bool:
        """Whether the error means that the contract ran and failed, as opposed to a problem with the node or the request."""
        return self.code == REVERTED_CODE or (not self.is_busy and _REVERT.search(self.message) is not None)


@contextmanager
def suppress_pruned() -> Iterator[None]:
    """Leave the `with` block without an error if the node refuses a call because it has pruned the block."""
    try:
        yield
    except CallRefused as error:
        if error.code != PRUNED_CODE:
            raise


@contextmanager
def suppress_unless_busy() -> Iterator[None]:
    """Suppress `CallRefused` in a `with` block, but let it propagate if it means that the node is busy."""
    try:
        yield
    except CallRefused as error:
        if error.is_busy:
            raise


@contextmanager
def protocol_tags() -> Iterator[None]:
    """Let the calls of a `with` block see the shards' real finality. An imitated lag would never end on a chain that mines on demand."""
    token = _EXTRA_HEADERS.set({"User-Agent": PROTOCOL_TAGS_AGENT})
    try:
        yield
    finally:
        _EXTRA_HEADERS.reset(token)


class RequestGuard(Protocol):
    """Performs requests in place of `Client.batch`. See `shardnet.client.sent`."""

    def request(self, client: Client, calls: Calls, path: str | None) -> list[Any]: ...


REQUEST_GUARD: ContextVar[RequestGuard | None] = ContextVar("request_guard", default=None)


class Client:
    """A thread-safe JSON-RPC client for one URL. If the connection is lost, the next call reconnects."""

    def __init__(
        self,
        url: str,
        timeout: float = CALL_TIMEOUT_SECONDS,
        place: CommandTarget = _HERE,
        hint: Callable[[], str] | None = None,
        option: str = "--rpc",
    ) -> None:
        """Create a client without connecting. Raise InvalidConfig if the URL is invalid.

        For error messages: `option` is the URL's command-line flag, `place` identifies the node, and `hint` gives advice if it is down.
        """
        self._endpoint = Endpoint(url, option)
        self.headers = self._endpoint.headers
        self.url = public_url(url)
        """The URL without its credentials, for messages."""
        self.place = place
        self.option = option
        self._hint = hint
        self._prepare_connection(timeout)

    def _prepare_connection(self, timeout: float) -> None:
        self._timeout = timeout
        self._connection = self._endpoint.connection(timeout)
        limit_responses(self._connection, RESPONSE_TIMEOUTS_MAX * timeout, 2 * RESPONSE_BYTES_MAX)
        self._lock = threading.Lock()

    def with_timeout(self, timeout: float) -> Client:
        """Return a client of the same node with its own connection and timeout. The caller closes it."""
        other = copy.copy(self)
        other._prepare_connection(timeout)
        return other

    def call(self, method: str, *arguments: object) -> Any:
        """Return the result of one call. Raise CallRefused if the node returns an error, and Unreachable if it does not respond."""
        return self.batch([(method, arguments)])[0]

    def batch(self, calls: Calls, path: str | None = None) -> list[Any]:
        """Send several calls in one request, to the client's URL or to `path` on the same host. Return their results in order.

        Raise CallRefused if any call returns an error, and Unreachable if the node does not respond.
        Retry rate-limited calls with exponential backoff, and raise RateLimited if they are still rejected at the timeout.
        """
        guard = REQUEST_GUARD.get()
        return self.batch_unguarded(calls, path) if guard is None else guard.request(self, calls, path)

    def batch_unguarded(self, calls: Calls, path: str | None) -> list[Any]:
        """Send a request as `batch` does, but bypass the command's `RequestGuard`. Return the results."""
        answers: dict[int, _Answer] = {}
        deadline = time.monotonic() + self._timeout
        pause = BACKOFF_SECONDS
        while True:
            wanted = 0.0
            try:
                answers |= self._ask({i: call for i, call in enumerate(calls) if i not in answers}, path)
            except _TooManyRequests as refusal:
                wanted = refusal.seconds
            if len(answers) == len(calls):
                break
            if time.monotonic() + max(pause, wanted) > deadline:
                raise RateLimited(f"{self.url} limits the rate of requests: try again later, or use another endpoint")
            time.sleep(max(pause, wanted))
            pause = min(2 * pause, BACKOFF_SECONDS_MAX)
            self.disconnect()  # On the old connection, a transaction whose response is lost would be sent again unnoticed.
        for i, (method, _) in enumerate(calls):
            if (failure := answers[i][1]) is not None:
                raise CallRefused(method, failure[0], self._endpoint.hide(failure[1]), *failure[2:4], self._endpoint.hide(failure[4]))
        return [answers[i][0] for i in range(len(calls))]

    def _ask(self, calls: dict[int, tuple[str, Sequence[object]]], path: str | None) -> dict[int, _Answer]:
        """Send one HTTP request. Return the JSON-RPC responses by id, omitting those of rate-limited calls."""
        body = [{"jsonrpc": "2.0", "id": i, "method": method, "params": list(arguments)} for i, (method, arguments) in calls.items()]
        response = self._exchange(self._endpoint.target(path), json.dumps(body).encode())
        try:
            decoded = decode_response(response)
            by_id = {entry.get("id"): entry for entry in (decoded if isinstance(decoded, list) else [decoded])}
            # An error without an id rejects the request as a whole.
            whole = by_id[None] if "error" in by_id.get(None, ()) else None
            answers = {i: _parse_entry(by_id[i] if whole is None else by_id.get(i, whole)) for i in calls}
        except (AttributeError, ValueError, TypeError, KeyError, OverflowError, RecursionError) as error:
            hint = advise_path(self._endpoint.path) or f"it may be another of the node's ports; {_ADDRESS_HINT}"
            raise Unreachable(f"{self.url} sent a response that is not JSON-RPC: {hint}") from error
        return {i: answer for i, answer in answers.items() if not _is_rate_limit(calls[i][0], answer[1])}

    def get(self, path: str, query: str, timeout: float, bytes_max: int) -> tuple[int, bytes]:
        """Send one GET request to the node, and return the status and the body. Raise Unreachable if it fails or exceeds a limit.

        It has its own connection, so that a server which does not expect it cannot disturb JSON-RPC. Redirects are not followed.
        """
        target = self._endpoint.target(path)
        with closing(self._endpoint.connection(timeout)) as connection:
            limit_responses(connection, timeout, 2 * bytes_max)
            try:
                connection.request("GET", f"{target}{'&' if '?' in target else '?'}{query}", headers=self.headers)
                response = connection.getresponse()
                return response.status, read_body(response, bytes_max)
            except (OSError, http.client.HTTPException) as error:
                raise Unreachable(f"{self.url} does not answer ({self._endpoint.hide(describe_failure(error))}): try again") from error

    def secret_url(self, shard: int) -> str:
        """Return a shard's URL with its credentials, for another program."""
        return self._endpoint.origin + self._endpoint.target(f"/shard/{shard}")

    def disconnect(self) -> None:
        """Make the next request use a new connection, on which a failed request is not repeated."""
        with self._lock:
            self._connection.close()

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
                    hint = tls_hint(error) or (_ADDRESS_HINT if self._hint is None else self._hint())
                    raise Unreachable(f"{self.url} does not answer ({self._endpoint.hide(describe_failure(error))}): {hint}") from error
        raise AssertionError("unreachable: the retry loop ended without a result or an error")

    def _post(self, path: str, body: bytes) -> bytes:
        self._connection.request("POST", path, body, self._endpoint.headers | (_EXTRA_HEADERS.get() or {}))
        response = self._connection.getresponse()
        content = read_body(response, RESPONSE_BYTES_MAX)
        if http.client.MULTIPLE_CHOICES <= response.status < http.client.BAD_REQUEST:
            # Following it would hand the credentials to whichever host it names.
            problem = f"{self.url} redirects elsewhere (HTTP {response.status})"
            raise Unreachable(f"{problem}: give the final URL, which may begin with https", is_temporary=False)
        if response.status == http.client.TOO_MANY_REQUESTS:
            seconds = response.getheader("Retry-After", "")
            raise _TooManyRequests(float(seconds) if seconds.isdecimal() else 0.0)
        if response.status == http.client.UNAUTHORIZED or (response.status == http.client.FORBIDDEN and b'"jsonrpc"' not in content):
            problem = f"{self.url} denies access (HTTP {response.status})"
            raise Unreachable(f"{problem}: check the URL's host name, key, user and password", is_temporary=False)
        if response.status == http.client.NOT_FOUND and (found := _NO_SUCH_SHARD.fullmatch(content)):
            raise UserError(f"there is no shard {path.partition('?')[0].rstrip('/').rpartition('/')[2]}: {found[1].decode()}")
        if response.status >= http.client.INTERNAL_SERVER_ERROR and b'"jsonrpc"' not in content:
            raise Unreachable(f"{self.url} is out of service (HTTP {response.status}): try again later")
        return content


class BatchClient(Protocol):
    """The part of `Client` that `ShardClient` needs."""

    def batch(self, calls: Calls, path: str | None = None) -> list[Any]: ...


class ShardClient:
    """Sends JSON-RPC calls to one shard over a shared connection. If no shard is given, the connection's URL is used as is."""

    def __init__(self, client: BatchClient, shard: int | None = None) -> None:
        self._client = client
        self.shard = shard
        self._path = None if shard is None else f"/shard/{shard}"

    def call(self, method: str, *arguments: object) -> Any:
        return self.batch([(method, arguments)])[0]

    def batch(self, calls: Calls) -> list[Any]:
        return self._client.batch(calls, self._path)


def check_shards(client: Client, by_option: dict[str, int]) -> int:
    """Return the number of shards. Raise InvalidConfig if an option names a shard that does not exist."""
    count = get_shard_count(client)
    for option, shard in by_option.items():
        if shard >= count:
            raise InvalidConfig(option, f"there is no shard {shard}, this network has shards 0 to {count - 1}")
    return count


def decode_response(response: bytes) -> Any:
    """Parse a JSON response. Raise ValueError if it is nested too deeply or has too many values."""
    # Python's recursion limit is no protection here, because eth_account raises it to 100,000.
    if response.count(b"[") + response.count(b"{") > RESPONSE_DEPTH_MAX or count_values(response) > RESPONSE_VALUES_MAX:
        shape = measure_json(response, RESPONSE_DEPTH_MAX, RESPONSE_VALUES_MAX)
        if shape.depth > RESPONSE_DEPTH_MAX or shape.values > RESPONSE_VALUES_MAX:
            raise ValueError("the JSON nests too deeply, or has too many values")
    text = response.decode()  # the check above holds only for UTF-8
    try:
        return json.loads(text)
    except RecursionError:
        # Without eth_account, the limit is too low for a deep call trace.
        sys.setrecursionlimit(max(sys.getrecursionlimit(), 2 * RESPONSE_DEPTH_MAX))
        return json.loads(text)


def _parse_entry(entry: dict[str, Any]) -> _Answer:
    """Split one JSON-RPC response into its result and its error. Raise a built-in exception if it is malformed."""
    if "error" not in entry:
        return entry["result"], None
    error = entry["error"]
    advice = str(error["advice"]) if "advice" in error else ""
    return None, (int(error["code"]), str(error["message"]), error.get("data"), error.get("innerOutOfGas") is True, advice)


def _is_rate_limit(method: str, failure: tuple[int, str, object, bool, str] | None) -> bool:
    if failure is None:
        return False
    code, message, *_ = failure
    if code == REVERTED_CODE or _REVERT.search(message):
        return False  # a contract's reason may be any text
    # The bare message of EIP-1474 is also used for log searches that are too large.
    is_standard = (code, message.lower()) == (-32005, "limit exceeded") and method != "eth_getLogs"
    return is_standard or code == http.client.TOO_MANY_REQUESTS or _RATE_LIMIT.search(message) is not None


def tls_hint(error: Exception) -> str | None:
    """Return the remedy if an https request failed because of the server's certificate, or its lack of TLS. Otherwise return None."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return next((hint for codes, hint in _CERTIFICATE_HINTS if error.verify_code in codes), _REISSUE_HINT)
    is_plain = isinstance(error, ssl.SSLError) and getattr(error, "reason", None) in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
    return "check the port, or write http:// for a local server" if is_plain else None


def describe_failure(error: Exception) -> str:
    """Describe a connection error in lower case, without its errno."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is not trusted: {error.verify_message.rstrip('.')}"
    if isinstance(error, ssl.SSLError):
        return "it does not speak https"
    number = error.errno if isinstance(error, OSError) else None
    return (os.strerror(number) if number is not None and number > 0 else str(error)).lower() or type(error).__name__

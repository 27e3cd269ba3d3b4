"""Sends one request to a provider, and turns whatever happens into a result or a `Failure` for each call. It never retries a failure."""

from __future__ import annotations

import http.client
import itertools
import json
import re
import ssl
import threading
import time
import weakref
from email.utils import mktime_tz, parsedate_tz
from functools import cache
from typing import Any

import msgspec

from primitives.support.texts import printable
from shardnet.client.rpc import CallRefused, Calls, decode_response, describe_failure, tls_hint
from shardnet.dev.fork import causes
from shardnet.dev.fork.causes import Failure, find_cause
from shardnet.dev.fork.channels import HttpChannel, Response, WebSocketChannel
from shardnet.dev.fork.location import Location

CONNECTIONS_MAX = 8
"""Maximum number of requests to one provider at a time. Further ones wait."""
MESSAGE_CHARACTERS_MAX = 1000
"""A provider's error message is cut to this length."""
SEARCHED_CHARACTERS_MAX = 64 * 1024
"""A message is cut to this length before its keys are hidden, because a search blocks all other threads."""
_SERVER_ERROR = -32000
_TUNNEL_REFUSED = re.compile(r"Tunnel connection failed: ([0-9]{3})")


def _close(channels: list[HttpChannel]) -> None:
    for channel in channels:
        channel.close()


def _wait_seconds(retry_after: str) -> float:
    """Return the pause that a `Retry-After` header demands, as seconds or as a date. Return 0 if it is invalid."""
    if re.fullmatch(r"[0-9]{1,12}(\.[0-9]*)?", retry_after.strip()):
        return float(retry_after)
    try:
        date = parsedate_tz(retry_after)
        return 0.0 if date is None else max(0.0, mktime_tz(date) - time.time())
    except (ValueError, OverflowError):
        return 0.0


class Exchange:
    """A thread-safe pool of connections to one provider."""

    def __init__(self, location: Location, timeout_seconds: float) -> None:
        self._location = location
        self._timeout_seconds = timeout_seconds
        self._idle: list[HttpChannel] = []
        weakref.finalize(self, _close, self._idle)  # A reset drops a provider while other threads may still use it.
        self._connections = threading.Semaphore(CONNECTIONS_MAX)
        self._ids = itertools.count()

    def send(self, calls: Calls) -> list[Any]:
        """Send `calls` in one request. Return the result or the `Failure` of each."""
        # Ids are never reused, so a late or repeated response cannot pass for that of another call.
        body = [{"jsonrpc": "2.0", "id": next(self._ids), "method": method, "params": list(arguments)} for method, arguments in calls]
        with self._connections:
            try:
                channel = self._idle.pop()
            except IndexError:
                channel = (WebSocketChannel if self._location.is_websocket else HttpChannel)(self._location, self._timeout_seconds)
            try:
                # Some providers accept no batch, not even one of a single call.
                response = self._post(channel, json.dumps(body if len(body) > 1 else body[0]).encode())
                outcomes = [response] * len(body) if isinstance(response, Failure) else self._read(response, body)
                if any(isinstance(each, Failure) and each.refusal is None for each in outcomes):
                    channel.close()
                return outcomes
            finally:
                self._idle.append(channel)

    def _post(self, channel: HttpChannel, body: bytes) -> Response | Failure:
        was_open = channel.is_open
        try:
            if not was_open:
                channel.open()
        except (OSError, http.client.HTTPException) as error:
            return self._failure_to_connect(error)
        try:
            return channel.exchange(body)
        except TimeoutError:
            return Failure(causes.TIMEOUT, f"{self._timeout_seconds:g} s")
        except (OSError, http.client.HTTPException) as error:
            if was_open and isinstance(error, OSError):  # Servers close idle connections.
                channel.close()
                return self._post(channel, body)
            is_too_large = str(error).startswith(("the response is over", "the response is too large"))
            return Failure(causes.TOO_LARGE if is_too_large else causes.BROKEN, self._quote(describe_failure(error)))

    def _failure_to_connect(self, error: Exception) -> Failure:
        if refused := _TUNNEL_REFUSED.match(str(error)):
            return Failure(causes.DENIED if refused[1] in ("403", "407") else causes.DOWN, f"the proxy sent HTTP {refused[1]}")
        if isinstance(error, TimeoutError):
            return Failure(causes.TIMEOUT, f"no connection within {self._timeout_seconds:g} s")
        detail = self._quote(describe_failure(error)) + ("" if self._location.proxy is None else ", through the proxy")
        if isinstance(error, ssl.SSLCertVerificationError):
            return Failure(causes.UNTRUSTED, detail, advice=tls_hint(error))
        is_wrong = isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError)
        return Failure(causes.MISADDRESSED if is_wrong else causes.DOWN, detail)

    def _read(self, response: Response, calls: list[dict[str, Any]]) -> list[Any]:
        try:
            decoded = decode_response(response.body)
        except (ValueError, RecursionError):
            decoded = None
        entries = [each for each in (decoded if isinstance(decoded, list) else [decoded]) if isinstance(each, dict)]
        by_id = {each["id"]: each for each in entries if type(each.get("id")) is int}
        # An error without an id, or a lone one, rejects the request as a whole.
        whole = next((each for each in entries if each.get("error") and (each.get("id") is None or len(entries) == 1)), {})

        @cache
        def without_entry(method: str) -> Any:
            outcome = self._outcome(response, method, whole, bool(by_id))
            # A provider may put any id on an error about itself. But a rejection with another id is about another call.
            is_foreign = whole.get("id") is not None and outcome.cause is causes.REJECTED
            return Failure(causes.BROKEN, f"no response to {method}") if is_foreign else outcome

        return [
            self._outcome(response, call["method"], by_id[call["id"]], True) if call["id"] in by_id else without_entry(call["method"])
            for call in calls
        ]

    def _outcome(self, response: Response, method: str, entry: dict[str, Any], is_json_rpc: bool) -> Any:
        status = response.status
        refusal = None
        if error := entry.get("error"):
            fields = error if isinstance(error, dict) else {"message": error}
            text = str(fields.get("message", ""))
            code = fields["code"] if type(fields.get("code")) is int and abs(fields["code"]) < 2**63 else _SERVER_ERROR
            data = fields.get("data")
            is_hex = isinstance(data, str) and re.fullmatch("0x[0-9a-fA-F]*", data)
            refusal = CallRefused(method, code, self._quote(text), data if is_hex else None)
            detail = refusal.message
        elif "result" in entry and (status == http.client.OK or entry["result"]):
            return self._checked(entry["result"])
        else:
            # The words of a web page or of a cut result say nothing about the cause.
            is_message = status != http.client.OK and not re.search(b'<|"result"', response.body)
            text = response.body.decode(errors="replace") if is_message else ""
            missing = f"no response to {method}" if is_json_rpc else "not JSON-RPC"
            detail = missing if status == http.client.OK else f"HTTP {status}"
        cause = find_cause(status, text[:MESSAGE_CHARACTERS_MAX], refusal)
        return Failure(cause, detail, refusal, _wait_seconds(response.retry_after))

    def _checked(self, result: object) -> Any:
        try:
            text = msgspec.json.encode(result).decode()  # Python's parser accepts text that no response to a client can hold.
            hidden = self._location.hide_in_json(text)
            return result if hidden is text else json.loads(hidden)
        except (ValueError, RecursionError):
            return Failure(causes.BROKEN, "invalid Unicode")

    def _quote(self, text: str) -> str:
        return printable(self._location.hide(text[:SEARCHED_CHARACTERS_MAX])[:MESSAGE_CHARACTERS_MAX])

"""Sends calls to another chain's JSON-RPC endpoint, and treats each failure as the table in `causes` says."""

from __future__ import annotations

import hashlib
import re
import secrets
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from shardnet.client.rpc import Calls
from shardnet.dev.fork.batch_size import BatchSize
from shardnet.dev.fork.causes import LAGGING, REJECTED, REORGED, TIMEOUT, Cause, Failure, ProviderFailed
from shardnet.dev.fork.exchange import Exchange
from shardnet.dev.fork.location import Location
from shardnet.dev.settings import FORK_BACKOFF_MS, FORK_TIMEOUT_MS, Settings

TIMEOUT_SECONDS = FORK_TIMEOUT_MS / 1000
PAUSE_SECONDS_MAX = 4.0
"""The pause before a retry doubles up to this length."""
HASH_TRIALS_MAX = 3
"""Number of fetches that test whether a provider reads state by block hash. If all fail, it gets block numbers."""
OWN_AGENT = f"shardnet ({secrets.token_hex(4)})".encode()
"""The User-Agent of this process, by which it recognizes its own requests."""
_DEFAULTS = Settings()
_DEVELOPMENT_CLIENTS = re.compile("anvil|hardhat|ganache", re.IGNORECASE)

Call = tuple[str, Sequence[object]]
Check = Callable[[Call, Any], Failure | None]
"""Returns what is wrong with the result of a call, or None."""


def _accept(call: Call, result: object) -> None:
    return None


class Provider:
    """A thread-safe client for one JSON-RPC endpoint of a remote chain."""

    def __init__(self, url: str, settings: Settings = _DEFAULTS) -> None:
        """Create the provider without connecting. Raise InvalidConfig if the URL is invalid."""
        headers = settings.fork_headers if _is_on_command_line(url, settings) else ()
        location = Location(url, headers)
        if not any(name.lower() == "user-agent" for name, _ in headers):
            location.headers["User-Agent"] = OWN_AGENT.decode()
        self.name = location.name
        """The URL without any part that could be a key, for messages."""
        self.is_public = location.name.rstrip("/") == location.url.strip().rstrip("/") and not headers
        """True if `name` is enough to reach the provider."""
        self.digest = hashlib.sha256(location.url.encode(errors="replace")).hexdigest()[:32]
        """Identifies the URL in the cache."""
        self.backoff_ms = FORK_BACKOFF_MS if settings.fork_backoff_ms is None else settings.fork_backoff_ms
        self.reads_by_hash = False
        """True once the provider has shown that it heeds a block hash (EIP-1898)."""
        self.has_served = False
        """True once the provider has returned a result. If it has not, a fork has started offline."""
        self.hash_trials_left = HASH_TRIALS_MAX
        self._retries = settings.fork_retries
        self._timeout_seconds = settings.fork_timeout_ms / 1000 if settings.fork_timeout_ms else TIMEOUT_SECONDS
        self._exchange = Exchange(location, self._timeout_seconds)
        self._size = BatchSize()
        self._resume_at = 0.0
        """Monotonic time before which no thread may send, because of `Retry-After`."""

    @property
    def batch_calls_max(self) -> int:
        """The number of calls that the provider is believed to accept in one request."""
        return self._size.calls_max

    def send(self, calls: Calls, check: Check = _accept, *, witness: Call | None = None, has_cache: bool = False) -> list[Any]:
        """Return the results of `calls`, which have passed `check`. Raise `ProviderFailed` once a failure permits no further retry.

        `witness` is a call that joins each batch, to show that the responding node has the right chain. If it fails, the batch does.
        With `has_cache`, the caller can do without the results, so failures get fewer retries.
        """
        results: dict[int, Any] = {}
        retries = 0
        trial_size = None
        suspect: tuple[int, Cause] | None = None
        lacks_witness = False
        while pending := [index for index in range(len(calls)) if index not in results]:
            size = trial_size or self._size.calls_max
            extra = [witness] if witness is not None and size > 1 else []
            part = pending[: size - len(extra)]
            outcomes = self._attempt([*(calls[index] for index in part), *extra], check)
            count = len(outcomes)
            # A provider that serves only the start of a batch never reaches the witness. Such a batch is too large.
            is_served = not all(isinstance(each, Failure) for each in (outcomes[-1:] if extra else outcomes))
            if is_served and suspect is not None:
                self._size.blame(*suspect)
                suspect = None
                trial_size = None
            if is_served and witness is not None and not extra:
                if self._size.calls_max > 1:  # This call has only tested the batch size. It is repeated with its witness.
                    continue
                lacks_witness = True
            outcomes = _witnessed(outcomes) if extra else outcomes
            gained = {index: each for index, each in zip(part, outcomes, strict=True) if not isinstance(each, Failure)}
            results |= gained
            retries = 0 if gained else retries
            if len(gained) == len(part):
                continue
            failure = min((each for each in outcomes if isinstance(each, Failure)), key=lambda each: each.cause.retries)
            allowed = self._allowed_retries(failure.cause, has_cache)
            can_wait = failure.wait_seconds <= self._timeout_seconds
            may_shrink = can_wait and not is_served and not (has_cache and failure.cause is TIMEOUT)
            if may_shrink and (smaller := self._size.smaller(count, failure.cause)):
                suspect = (count, failure.cause)
                trial_size = smaller
            elif not can_wait or (not gained and retries >= allowed):
                if witness is not None and failure.cause is REJECTED and not (extra and is_served):  # A revert is a result too.
                    self.send([witness], check)
                raise self._failed(failure)
            elif not gained:
                retries += 1
            if allowed:
                time.sleep(self._pause_seconds(retries))
        if witness is not None and lacks_witness:
            self.send([witness], check)
        return [results[index] for index in range(len(calls))]

    def try_once(self, calls: Calls, check: Check = _accept) -> list[Any]:
        """Return the result or the `Failure` of each call, without any retry. This is for calls that the caller can do without."""
        outcomes: list[Any] = []
        while part := calls[len(outcomes) : len(outcomes) + self._size.calls_max]:
            outcomes += self._attempt(part, check)
            if len(part) > 1 and all(isinstance(each, Failure) for each in outcomes):
                return outcomes + outcomes[:1] * (len(calls) - len(outcomes))
        return outcomes

    def is_development_chain(self) -> bool:
        """Request whether the chain is a development chain, on which an edit changes the state of a block but not its hash. Blocking."""
        calls: Calls = [("web3_clientVersion", ()), ("hardhat_metadata", ())]
        version, metadata = self.try_once(calls)
        if isinstance(version, Failure) and version.cause.retries > 0:  # A brief fault must not pass for a live chain.
            with suppress(ProviderFailed):
                (version,) = self.send(calls[:1], has_cache=True)
                (metadata,) = self.try_once(calls[1:])
        # `up --nodes 1` has the version of an ordinary node, and a proxy in front of anvil may block the development methods.
        return isinstance(metadata, dict) or (isinstance(version, str) and _DEVELOPMENT_CLIENTS.match(version) is not None)

    def _attempt(self, calls: Calls, check: Check) -> list[Any]:
        if (seconds := self._resume_at - time.monotonic()) > 0:
            time.sleep(seconds)
        outcomes = self._exchange.send(calls)
        served = sum(not isinstance(each, Failure) for each in outcomes)
        self._size.served(served)
        self.has_served = self.has_served or served > 0
        wait_seconds = max((each.wait_seconds for each in outcomes if isinstance(each, Failure)), default=0.0)
        if 0 < wait_seconds <= self._timeout_seconds:
            self._resume_at = max(self._resume_at, time.monotonic() + wait_seconds)
        return [each if isinstance(each, Failure) else check(call, each) or each for call, each in zip(calls, outcomes, strict=True)]

    def _allowed_retries(self, cause: Cause, has_cache: bool) -> int:
        default = cause.retries_before_cache if has_cache and cause.retries_before_cache is not None else cause.retries
        return default if self._retries is None or default == 0 else self._retries

    def _pause_seconds(self, retries: int) -> float:
        first = self.backoff_ms / 1000
        return min(first * 2.0 ** min(max(retries - 1, 0), 30), max(first, PAUSE_SECONDS_MAX))

    def _failed(self, failure: Failure) -> ProviderFailed:
        if failure.wait_seconds > self._timeout_seconds:
            failure = replace(failure, detail=f"{failure.detail}; it demands a pause of {failure.wait_seconds:.0f} s")
        return ProviderFailed(self.name, failure)


def _witnessed(outcomes: list[Any]) -> list[Any]:
    """Return the outcomes of a batch without the last, its witness. If the witness has failed, no result can be trusted."""
    *others, witness = outcomes
    if not isinstance(witness, Failure):
        return others
    return [each if isinstance(each, Failure) and witness.cause not in (LAGGING, REORGED) else witness for each in others]


def _is_on_command_line(url: str, settings: Settings) -> bool:
    """Return whether a --fork-url names the server of `url`. Only such a server gets the headers, which may contain keys."""
    if not settings.fork_headers:
        return False
    wanted, *given = ((each.is_secure, each.host, each.port) for each in map(Location, (url, *(fork.url for fork in settings.forks))))
    return wanted in given

"""Records what a command sends, and from then on repeats its requests through temporary errors."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from primitives.errors import UserError
from shardnet.client.rpc import BACKOFF_SECONDS, REQUEST_GUARD, CallRefused, Calls, Client, Unreachable
from shardnet.client.sent.failures import is_duplicate, is_turned_away, may_have_run
from shardnet.client.sent.requests import LOOKUPS, SENDING, Sent, describe, reported_hash, signed_hash

OUTAGE_SECONDS_MAX = 120.0
"""Time for which a failing request is repeated if the command has no time limit at that point."""
PAUSE_SECONDS_MAX = 1.0
"""The longest pause between two attempts."""


class Guard:
    """The record of one command's transactions. `notice.explain` turns it into advice."""

    def __init__(self, timeout: float | None, warn: Callable[[UserError], None], *, is_resumable: bool) -> None:
        """`timeout` is the command's --timeout, if it has one. `warn` gets the first error of each request that is repeated."""
        self._timeout = timeout
        self._warn = warn
        self._has_sent = False
        self.is_resumable = is_resumable
        """Whether a repeated command would skip the transactions that are mined, in place of paying for them again."""
        self.follow_up = ""
        """A different command that finishes this one's work, if there is one."""
        self.count = 0
        """Number of accepted transactions since `end_preparation`. Only the first and the last are stored."""
        self.first: Sent | None = None
        self.last: Sent | None = None
        self.unconfirmed: Sent | None = None
        """A later transaction whose request has no response, so the node may have it."""
        self.has_given_up = False
        """Whether a wait or a request has failed since the last transaction, so that its outcome may be unknown."""
        self.deadline: float | None = None
        """The end of the current `waiting_until` block."""
        self.handled: tuple[type[UserError], ...] = ()
        """The errors of the enclosing `handling` blocks."""

    def request(self, client: Client, calls: Calls, path: str | None) -> list[Any]:
        """Perform a request of `Client.batch`, and return its results."""
        if any(method in SENDING for method, _ in calls):
            ((method, arguments),) = calls
            return [self._send(client, method, arguments, path)]
        if not self._has_sent and self.unconfirmed is None:
            return client.batch_unguarded(calls, path)
        return self._repeat(lambda: client.batch_unguarded(calls, path))

    def note(self, sent: Sent) -> None:
        """Record something that was accepted."""
        self._has_sent = True
        self.count += 1
        self.first = self.first or sent
        self.last = sent
        self.unconfirmed = None
        self.has_given_up = False

    def _send(self, client: Client, method: str, arguments: Sequence[object], path: str | None) -> Any:
        """Send a transaction, and return the result. It counts as unconfirmed from the start, because Ctrl-C may come any time."""
        hash = signed_hash(method, arguments)
        earlier = self.unconfirmed
        self.unconfirmed = describe(client, method, arguments, hash)
        may_have_arrived = False
        was_always_turned_away = True

        def attempt() -> list[Any]:
            nonlocal may_have_arrived, was_always_turned_away
            client.disconnect()  # On an old connection, the client would repeat a failed request without telling us.
            try:
                return client.batch_unguarded([(method, arguments)], path)
            except (Unreachable, CallRefused) as error:
                if may_have_run(method, error):
                    may_have_arrived = True
                    was_always_turned_away &= is_turned_away(error)
                raise

        result = None
        try:
            (result,) = attempt() if hash is None else self._repeat(attempt)
        except (Unreachable, CallRefused) as error:
            is_known = None
            if may_have_arrived and hash is not None and not error.is_temporary:
                is_known = is_duplicate(error) or self._look_up(client, LOOKUPS[method], hash, path)
            if not may_have_arrived or (was_always_turned_away and is_known is False):
                self.unconfirmed = earlier
                raise
            # If our attempts were turned away, a known transaction is probably that of another command, which signed the same bytes.
            if was_always_turned_away or not is_known:
                self.has_given_up = True
                raise
        self.note(describe(client, method, arguments, hash or reported_hash(client, method, result)))
        return hash or result

    def _look_up(self, client: Client, lookup: str, hash: str, path: str | None) -> bool | None:
        """Return whether the node knows a transaction or operation, or None if it does not say."""
        with suppress(Unreachable, CallRefused):
            return self.request(client, [(lookup, (hash,))], path)[0] is not None
        return None

    def _repeat(self, attempt: Callable[[], list[Any]]) -> list[Any]:
        """Call `attempt` until it has no temporary error, and return its result. Raise the last error at the time limit."""
        deadline = self.deadline or time.monotonic() + (self._timeout or OUTAGE_SECONDS_MAX)
        pause = 0.0
        while True:
            try:
                return attempt()
            except (Unreachable, CallRefused) as error:
                if not error.is_temporary or isinstance(error, self.handled):
                    raise
                if time.monotonic() >= deadline:
                    self.has_given_up = True
                    raise
                if not pause:
                    self._warn(error)
            pause = min(2 * pause or BACKOFF_SECONDS, PAUSE_SECONDS_MAX)
            time.sleep(pause)


def _current() -> Guard:
    """Return this thread's guard, or else a new one that no request uses."""
    guard = REQUEST_GUARD.get()
    return guard if isinstance(guard, Guard) else Guard(None, lambda _: None, is_resumable=False)


@contextmanager
def guarding(guard: Guard) -> Iterator[None]:
    """Pass all requests that this thread makes in the `with` block through `guard`."""
    token = REQUEST_GUARD.set(guard)
    try:
        yield
    finally:
        REQUEST_GUARD.reset(token)


@contextmanager
def waiting_until(deadline: float) -> Iterator[None]:
    """Declare a wait with a `time.monotonic` deadline. Failing requests are repeated until then, and a later error is a timeout."""
    guard = _current()
    outer = guard.deadline
    guard.deadline = deadline
    try:
        yield
    except UserError:
        guard.has_given_up |= time.monotonic() >= deadline
        raise
    finally:
        guard.deadline = outer


@contextmanager
def handling(*kinds: type[UserError]) -> Iterator[None]:
    """Raise errors of these kinds immediately in the `with` block, because the caller can continue without the response."""
    guard = _current()
    outer = guard.handled
    guard.handled = outer + kinds
    try:
        yield
    finally:
        guard.handled = outer


def end_preparation(follow_up: str = "") -> None:
    """Declare that a repeated command would pay again for the next transaction. `follow_up` is a command that finishes the work."""
    guard = _current()
    guard.is_resumable = False
    guard.follow_up = follow_up
    guard.count = 0
    guard.first = None
    guard.last = None


def note_sent(name: str, check: str) -> None:
    """Record a payment that was sent without JSON-RPC. The arguments are the fields of `Sent`."""
    _current().note(Sent(name, check))

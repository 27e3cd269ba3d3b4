"""Tells `dev` that a search is running, and prints the cautions that `dev` finds. Mirrors shardnet-kit's order-session.js."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from typing import NamedTuple

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.rpc import Client
from shardnet.testing.orders.cautions import unreported
from shardnet.testing.shards import Shard, new_connection

_GUARD_TIMEOUT_SECONDS = 3600.0
"""Far above the time for which `dev` holds the request. A timeout would look like the death of this process."""


class Session(NamedTuple):
    """A call of `explore`, as `dev` knows it."""

    id: int
    never_skips: bool
    """True if the network's protocol version runs every call and callback, however high the base fee is."""


def refusal(reason: str) -> UserError:
    """Return the error for a scenario that the search over states cannot run."""
    return UserError(f'search="states" cannot run, because {printable(reason)}: use search="delays"')


@contextmanager
def exploring(shard: Shard, snapshot: str, *, searches_states: bool) -> Iterator[Session]:
    """Yield a session in `dev`. If this process dies, `dev` reverts to `snapshot`."""
    __tracebackhide__ = True
    begun = shard.rpc("dev_beginExploring", snapshot, "states" if searches_states else "orders")
    if "refusal" in begun:
        raise refusal(begun["refusal"])
    if searches_states:
        threading.Thread(target=_guard, args=(new_connection(shard, _GUARD_TIMEOUT_SECONDS), begun["id"]), daemon=True).start()
    try:
        yield Session(begun["id"], begun.get("neverSkips", False))
    finally:
        with suppress(UserError):  # If the network has stopped, that must not hide the search's own error.
            for caution in shard.rpc("dev_endExploring", begun["id"]):
                print(f"Caution: {printable(caution)}", file=sys.stderr)
                unreported.append(f"Caution: {printable(caution)}")


def _guard(connection: Client, id: int) -> None:
    """Keep a request open until the session ends, so that `dev` notices the death of this process."""
    with closing(connection), suppress(UserError):
        while connection.batch([("dev_guardExploring", (id,))], "/shard/0")[0]:
            pass

"""Follows calls through the contracts that are on all shards, such as tokens, adapters and routers, to the contracts at their ends.

Such a *shared* contract is local to every caller, so it ties nobody to a shard. Whoever calls it is tied to whatever it calls on their
behalf, on the same shard or through a message.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from shard.placement.measure import ShardLoad
from shard.placement.names import name_of, split_addresses, users_of
from shard.placement.paths import UNKNOWN, USERS, CallPath, Departure

MESSAGES_MAX = 4
"""Number of consecutive messages between shared contracts through which a call is traced back to its caller."""
THROUGH_MAX = 8
"""Maximum number of shared contracts that are listed for one pair."""


class FollowedCalls(NamedTuple):
    """The calls per epoch that reach a contract through shared contracts."""

    caller: bytes
    """The name of the calling contract, or of the users of a shard."""
    callee: bytes
    calls: int
    gas: int
    """Gas used by the callee's own code."""
    through: tuple[bytes, ...]
    """The addresses of the shared contracts, starting at the caller."""


class _Origin(NamedTuple):
    """The nearest caller that is not shared, and the addresses of the shared contracts that it called."""

    name: bytes
    through: tuple[bytes, ...]


def follow_calls(loads: Mapping[int, ShardLoad], everywhere: Collection[bytes]) -> list[FollowedCalls]:
    """Return the pairs that call each other through the contracts at the addresses `everywhere`."""
    if not everywhere:
        return []
    tracer = _Tracer(loads, everywhere)
    calls = defaultdict[tuple[bytes, bytes], float](float)
    gas = defaultdict[tuple[bytes, bytes], float](float)
    through = defaultdict[tuple[bytes, bytes], dict[bytes, None]](dict)
    for shard, load in loads.items():
        for path in load.paths.counted:
            *callers, callee = split_addresses(path.addresses)
            if callee in everywhere:
                continue
            for origin, share in tracer.origins(shard, path, callers, callee):
                pair = origin.name, name_of(shard, callee)
                # Direct calls are in the report's edges already.
                if origin.through and pair[0] != pair[1]:
                    calls[pair] += share * path.count
                    gas[pair] += share * path.gas
                    through[pair].update(dict.fromkeys(origin.through))
    found = [FollowedCalls(*pair, round(calls[pair]), round(gas[pair]), tuple(through[pair])[:THROUGH_MAX]) for pair in calls]
    return [one for one in found if one.calls or one.gas]


class _Tracer:
    """Finds the origins of call paths. It joins the shards' samples to find those of messages."""

    def __init__(self, loads: Mapping[int, ShardLoad], everywhere: Collection[bytes]) -> None:
        self._everywhere = everywhere
        self._departures: dict[tuple[int, int, int], Departure] = {
            (shard, one.destination, one.nonce): one for shard, load in loads.items() for one in load.paths.departures
        }
        self._senders = defaultdict[tuple[int, int, bytes, bytes], Counter[_Origin]](Counter)
        """The origins of the sampled messages, by source shard, destination shard, receiver and contract that the delivery reached."""
        for shard, load in loads.items():
            for arrival in load.paths.arrivals:
                origin = self._sender(arrival.source, shard, arrival.nonce)
                if origin is not None:
                    reached = split_addresses(arrival.addresses)
                    for address in dict.fromkeys(reached):
                        self._senders[arrival.source, shard, reached[0], address][origin] += 1

    def origins(self, shard: int, path: CallPath, callers: Sequence[bytes], callee: bytes) -> Iterator[tuple[_Origin, float]]:
        """Yield each origin of a path that `shard` has counted, with its share of the path's calls."""
        local = self._local_origin(shard, path.source, callers)
        if local is not None:
            yield local, 1.0
        elif path.source != UNKNOWN:
            receiver = callers[0] if callers else callee
            # Without a sampled message, only the shard of the callers is known.
            senders = self._senders.get((path.source, shard, receiver, callee)) or Counter([_Origin(users_of(path.source), ())])
            total = senders.total()
            for origin, count in senders.items():
                yield _Origin(origin.name, (*origin.through, *callers)), count / total

    def _local_origin(self, shard: int, source: int, callers: Sequence[bytes]) -> _Origin | None:
        """Return the origin of a call that `callers` made on `shard`. Return None if a message or a callback caused it."""
        for index in reversed(range(len(callers))):
            if callers[index] not in self._everywhere:
                return _Origin(name_of(shard, callers[index]), tuple(callers[index + 1 :]))
        return _Origin(users_of(shard), tuple(callers)) if source == USERS else None

    def _sender(self, source: int, destination: int, nonce: int) -> _Origin | None:
        """Return the origin of a message, or None if the samples do not show it."""
        through: tuple[bytes, ...] = ()
        for _ in range(MESSAGES_MAX):
            departure = self._departures.get((source, destination, nonce))
            if departure is None:
                return None
            callers = split_addresses(departure.addresses)
            origin = self._local_origin(source, departure.source, callers)
            if origin is not None:
                return _Origin(origin.name, (*origin.through, *through))
            through = (*callers, *through)
            destination = source
            source = departure.source
            nonce = departure.cause
        return None

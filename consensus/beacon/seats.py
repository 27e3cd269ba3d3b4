"""Shard committees: seats of equal weight, drawn for each epoch (docs/reference/protocol/beacon.md#epochs-and-committees)."""

from __future__ import annotations

from collections.abc import Sequence

from consensus.shuffling import compute_shuffled_index

SEATS_MIN = 4
"""Minimum size of a shard's committee. If the whole network has fewer validators, all of them serve on every shard."""
TURNOVER_DIVISOR = 3
"""With a value of 3, under a third of a shard's committee is rotated out per epoch. Validators that exit can raise that share."""

Seats = tuple[tuple[int, ...], ...]
"""All shard committees: for each shard, the sorted validator indices of its members."""


def tolerated(validators: int) -> int:
    """Return how many byzantine validators a set of this size tolerates if all votes are equal: fewer than a third."""
    return (validators - 1) // 3


def sizes(validators: int, shards: int, *, is_wide: bool = False) -> list[int]:
    """Return each shard's committee size. Validators are split evenly. If there are too few, each may serve on several shards.

    A wide committee has at least 3/2 seats per tolerated byzantine validator. Its quorum, over two thirds, then outnumbers them all.
    """
    seats_min = max(SEATS_MIN, (3 * tolerated(validators) + 1) // 2) if is_wide else SEATS_MIN
    if validators < seats_min * shards:
        return [min(seats_min, validators)] * shards
    share, rest = divmod(validators, shards)
    return [share + (shard < rest) for shard in range(shards)]


def _shuffled(validators: Sequence[int], seed: bytes) -> list[int]:
    places = {compute_shuffled_index(i, len(validators), seed): index for i, index in enumerate(validators)}
    return [places[place] for place in range(len(validators))]


def draw_seats(validators: Sequence[int], shards: int, seed: bytes, *, is_wide: bool = False) -> Seats:
    """Assign shuffled validators to all shard committees. If there are too few validators, some serve on several committees."""
    order = _shuffled(validators, seed)
    drawn = []
    at = 0
    for size in sizes(len(order), shards, is_wide=is_wide):
        drawn.append(tuple(sorted(order[(at + seat) % len(order)] for seat in range(size))))
        at += size
    return tuple(drawn)


def redraw_seats(validators: Sequence[int], before: Seats, seed: bytes, *, is_wide: bool = False) -> Seats:
    """Draw the next shard committees, given the current ones (`before`). Most members stay, as they already have the shard's state.

    Validators that are no longer eligible lose their seats first. A free seat goes to the validator with the fewest seats.
    """
    order = _shuffled(validators, seed)
    place = {index: i for i, index in enumerate(order)}
    kept = []
    free = []
    for members, size in zip(before, sizes(len(order), len(before), is_wide=is_wide), strict=True):
        staying = sorted((index for index in members if index in place), key=place.__getitem__, reverse=True)
        staying = staying[: size - (size - 1) // TURNOVER_DIVISOR]
        kept.append(set(staying))
        free.append(size - len(staying))
    held = dict.fromkeys(order, 0)
    for committee in kept:
        for index in committee:
            held[index] += 1
    for committee, count in zip(kept, free, strict=True):
        # The sort is stable, so the shuffled order breaks ties.
        candidates = sorted((index for index in order if index not in committee), key=held.__getitem__)
        for chosen in candidates[:count]:
            committee.add(chosen)
            held[chosen] += 1
    return tuple(tuple(sorted(committee)) for committee in kept)

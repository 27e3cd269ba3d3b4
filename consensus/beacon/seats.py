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


def sizes(validators: int, shards: int) -> list[int]:
    """Return each shard's committee size. Validators are split evenly. If there are too few, each may serve on several shards."""
    if validators < SEATS_MIN * shards:
        return [min(SEATS_MIN, validators)] * shards
    share, rest = divmod(validators, shards)
    return [share + (shard < rest) for shard in range(shards)]


def _shuffled(validators: Sequence[int], seed: bytes) -> list[int]:
    places = {compute_shuffled_index(i, len(validators), seed): index for i, index in enumerate(validators)}
    return [places[place] for place in range(len(validators))]


def draw_seats(validators: Sequence[int], shards: int, seed: bytes) -> Seats:
    """Assign shuffled validators to all shard committees. If there are too few validators, some serve on several committees."""
    order = _shuffled(validators, seed)
    drawn = []
    at = 0
    for size in sizes(len(order), shards):
        drawn.append(tuple(sorted(order[(at + seat) % len(order)] for seat in range(size))))
        at += size
    return tuple(drawn)


def redraw_seats(validators: Sequence[int], before: Seats, seed: bytes) -> Seats:
    """Draw the next shard committees, given the current ones (`before`). Most members stay, as they already have the shard's state.

    Validators that are no longer eligible lose their seats first. A free seat goes to the validator with the fewest seats.
    """
    order = _shuffled(validators, seed)
    place = {index: i for i, index in enumerate(order)}
    kept = []
    free = []
    for members, size in zip(before, sizes(len(order), len(before)), strict=True):
        staying = sorted((index for index in members if index in place), key=place.__getitem__, reverse=True)
        staying = staying[: size - (size - 1) // TURNOVER_DIVISOR]
        kept.append(set(staying))
        free.append(size - len(staying))
    held = dict.fromkeys(order, 0)
    for committee in kept:
        for index in committee:
            held[index] += 1
    for committee, count in zip(kept, free, strict=True):
        for _ in range(count):
            chosen = min((index for index in order if index not in committee), key=lambda index: (held[index], place[index]))
            committee.add(chosen)
            held[chosen] += 1
    return tuple(tuple(sorted(committee)) for committee in kept)

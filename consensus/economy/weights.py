"""Computes validators' voting weights and their eligibility for shard committees (docs/reference/protocol/economy.md#voting-weights)."""

from __future__ import annotations

from consensus.economy.ledger import Ledger
from consensus.shuffling import compute_shuffled_index
from primitives.economy import BP

DRIFT = 10
"""Voting weights are updated only if one of them would change by more than 1/DRIFT of its value, or if a validator joins.

Smaller changes wait, because every update of the weights forces a committee change.
"""
UNTRUSTED = 1
"""The negligible voting weight (1 wei) of an offline validator, and of a new one until it has voted reliably for an epoch."""


def update_trust(ledger: Ledger) -> None:
    """Update each validator's `trust`: the number of epochs that the validator may still be offline before losing its voting weight.

    Casting at least half of an epoch's expected votes resets `trust` to the maximum. Casting under a quarter lowers `trust` by one.
    """
    for i, v in enumerate(ledger.validators):
        due = ledger.votes_due[i]
        seen = ledger.votes_seen[i]
        if due and 2 * seen >= due:
            trust = ledger.rules.idle
        else:
            trust = max(v.trust - (4 * seen < due), 0)
        if trust != v.trust:
            ledger.change(i, trust=trust)


def update_seating(ledger: Ledger, seed: bytes) -> None:
    """Update which validators may join shard committees. Remove idle, leaving and slashed ones, and add a few new ones."""
    for i, v in enumerate(ledger.validators):
        if v.seated and not (v.works and v.trust):
            ledger.change(i, seated=0)
    if not _grows(ledger):
        return
    waiting = [i for i, v in enumerate(ledger.validators) if v.works and v.trust and not v.seated]
    free = max(sum(v.seated for v in ledger.validators) // ledger.rules.growth, 1)
    for place in range(min(free, len(waiting))):
        ledger.change(waiting[compute_shuffled_index(place, len(waiting), seed)], seated=1)


def next_weights(ledger: Ledger) -> dict[int, int]:
    """Return the beacon voting weights, by validator index, for the epoch after next."""
    old = ledger.weights
    able = {i: v.total if v.trust else UNTRUSTED for i, v in enumerate(ledger.validators) if v.works}
    kept = {i: weight if able[i] > UNTRUSTED else UNTRUSTED for i, weight in old.items() if i in able}
    if all(weight == UNTRUSTED for weight in kept.values()):
        return _recovery_weights(kept, able)
    if not _grows(ledger):
        return kept
    new = _grown({i: min(old.get(i, 0), stake) for i, stake in able.items()}, able, ledger)
    drifts = any(abs(new.get(i, 0) - weight) * DRIFT > weight for i, weight in kept.items())
    return new if drifts or new.keys() != kept.keys() else kept


def _recovery_weights(weights: dict[int, int], stakes: dict[int, int]) -> dict[int, int]:
    """Return new voting weights for a beacon committee whose weights have all dropped to the minimum of 1 wei.

    Weights normally grow by a fraction of their total. From 1 wei, online members would take too long to outweigh offline ones.
    So every member that votes regularly gets the same new weight at once: the smallest stake among those members.
    If no member votes, return an empty dict, which keeps the old committee.
    """
    trusted = {i: stakes[i] for i in weights if stakes[i] > UNTRUSTED}
    return weights | dict.fromkeys(trusted, min(trusted.values())) if trusted else {}


def _grows(ledger: Ledger) -> bool:
    return (ledger.epoch + 1) % ledger.rules.reweigh == 0


def _grown(weights: dict[int, int], stakes: dict[int, int], ledger: Ledger) -> dict[int, int]:
    """Return the weights after one epoch's growth towards `stakes`. Each validator's weight is capped, and so is the total increase."""
    kept = sum(weights.values())
    most = kept * ledger.rules.weight_max_bp // BP if len(stakes) >= 4 else max(stakes.values(), default=0)
    rest = kept // ledger.rules.growth
    wishes = sorted((min(stake, max(most, weights[i])) - weights[i], i) for i, stake in stakes.items())
    # The total increase is shared equally among the validators that can still grow.
    for left, (wish, i) in zip(range(len(wishes), 0, -1), wishes, strict=True):
        part = min(wish, rest // left)
        weights[i] += part
        rest -= part
    return {i: weights[i] for i in sorted(weights) if weights[i]}

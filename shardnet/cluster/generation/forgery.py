"""Tells the user whether a network's committees allow a forged crosslink (docs/reference/sizing.md#odds).

`shardnet up` imports this module at every start. So the slow imports wait until a network needs its odds computed.
"""

from __future__ import annotations

from shardnet.cluster.layout import Options

DAY_MS = 86_400_000
SHARDS_SAFE_MAX = 2
"""With at most this many shards, sampled committees are as large as wide ones."""
VALIDATORS_SAFE_MAX = 9
"""With at most this many validators, the smallest quorum of a sampled committee outnumbers the byzantine ones."""
_IMPOSSIBLE = "a forged crosslink is impossible while under a third of the eligible validators are byzantine"
_REMEDY = "create the network with --committees wide"


def describe_committees(options: Options) -> str:
    """Return a line that names the kind of committees, which `auto` would otherwise choose silently."""
    growth = "" if options.is_sampled else ", so new validators add no capacity"
    return f"committees are permanently '{options.chosen_committees}'{growth}"


def forgery_fields(options: Options) -> dict[str, object]:
    """Return JSON fields with the kind of committees, and the odds per day that just under a third of the validators forge a crosslink."""
    chance = 0.0
    if is_forgery_possible(options):
        from shardnet.cluster.generation.odds import chance_in_any, chance_of_forgery

        chance = chance_in_any(chance_of_forgery(options.validators, options.shards), _draws_per_day(options))
    return {"committees": options.chosen_committees, "forged_crosslink_chance_per_day": float(f"{chance:.6g}")}


def describe_forgery(options: Options) -> str:
    """Return one or two lines that say whether a crosslink can be forged, with the odds per day and the remedy."""
    if not _can_become_possible(options):
        return _IMPOSSIBLE
    if not is_forgery_possible(options):
        return f"{_IMPOSSIBLE}, up to {VALIDATORS_SAFE_MAX} validators: to grow beyond that safely, {_REMEDY}"
    from consensus.beacon.seats import sizes, tolerated
    from shardnet.cluster.generation.odds import chance_in_any, chance_of_forgery, percent

    chance = chance_of_forgery(options.validators, options.shards)
    draws = _draws_per_day(options)
    quorum = 2 * min(sizes(options.validators, options.shards)) // 3 + 1
    colluding = tolerated(options.validators)
    fewer = f", and {quorum} can be enough" if quorum < colluding else ""
    return (
        f"a forged crosslink is possible: {percent(chance_in_any(chance, draws))} per day, "
        f"if {colluding} of {options.validators} validators with equal stakes collude{fewer}\n"
        f"that assumes independent draws, {draws:,} per busy day, at about {percent(chance)} each; to rule it out, {_REMEDY}"
    )


def _can_become_possible(options: Options) -> bool:
    return options.is_sampled and not options.is_wide and options.shards > SHARDS_SAFE_MAX


def is_forgery_possible(options: Options) -> bool:
    """Return whether under a third of the validators can fill a quorum of a shard's committee."""
    return _can_become_possible(options) and options.validators > VALIDATORS_SAFE_MAX


def _draws_per_day(options: Options) -> int:
    """Return the number of epochs that start in a day without idle blocks, rounded up."""
    return -(-DAY_MS // (options.epoch_length * options.block_time_ms))

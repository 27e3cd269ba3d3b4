"""Draws orders beyond the bound of `delays`: with other turns, and with longer and more delays.

A step often reverts until its user's earlier messages have arrived. So most steps here wait for those, while other users act.
"""

from __future__ import annotations

from collections.abc import Mapping

from shardnet.dev.exploring.chains.forced import variants
from shardnet.dev.exploring.searches.schedules import Chooser, NamedWorld, PlayedMove, play, serial_moves

_MIXES = ((50, 0), (100, 100), (10, 0), (100, 0), (25, 25), (60, 100))
"""Successive orders use these percentages of delayed messages, and of hasty steps, which do not wait for their user's messages."""
_FAILURE_PERCENTS = (20, 5, 40, 10, 0)
"""Successive orders fail this share of the messages that can fail. Low shares let a failure reach the last messages."""
_TICKS_PER_TURN = 4
"""A delay ends at one of several times between two steps, so that delayed messages also overtake each other."""


def run_varied(world: NamedWorld, step_counts: Mapping[str, int], choose: Chooser, number: int) -> list[PlayedMove]:
    """Run the drawn order with this number, and return it. Each move gets a time, and the earliest ready one runs."""
    turns = _draw_turns(step_counts, choose)
    delayed_percent, hasty_percent = _MIXES[number % len(_MIXES)]
    hasty = {step for step in turns if choose(range(100)) < hasty_percent}
    times = {step: at * _TICKS_PER_TURN for at, step in enumerate(turns)}
    delays = range(1, (len(turns) + 1) * _TICKS_PER_TURN + 1)
    now = 0
    order = []
    while origins := {move: world.origin_of(move) for move in serial_moves(world, list(step_counts))}:
        for origin in origins.values():
            if origin not in times:
                times[origin] = now + choose(delays) if choose(range(100)) < delayed_percent else -1
        waiting = world.waiting_users()
        due = {move: times[origin] for move, origin in origins.items() if move not in waiting or origin in hasty}
        move = min(due, key=due.__getitem__)
        now = max(now, due[move])
        if (failing := variants(move, world.ready())) and choose(range(100)) < _FAILURE_PERCENTS[number % len(_FAILURE_PERCENTS)]:
            move = choose(failing)
        order.append(play(world, move))
    return order


def _draw_turns(step_counts: Mapping[str, int], choose: Chooser) -> list[str]:
    """Return the origins of all steps in a drawn sequence: one user after another, in rounds, or mixed."""
    style = choose(("users", "rounds", "mixed", "mixed"))
    taken = dict.fromkeys(step_counts, 0)
    turns = []
    user = None
    while left := [name for name, count in step_counts.items() for _ in range(count - taken[name])]:
        if style == "rounds":
            fewest = min(taken[name] for name in left)
            left = [name for name in left if taken[name] == fewest]
        if user is None or style != "users" or user not in left:
            user = choose(left)
        taken[user] += 1
        turns.append(f"{user}>{taken[user]}")
    return turns

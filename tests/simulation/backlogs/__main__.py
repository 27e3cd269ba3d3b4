"""Prints what each seeded load skips, how long it takes and what it does to local users, under rules 4 and 5. Arguments select seeds."""

import statistics
import sys

from tests.simulation.backlogs.loads import SEEDS, draw_load
from tests.simulation.backlogs.world import drain

COLUMNS = ("seed", "messages", "reserved gas", "used, %", "offer, %", "local, %", "burst")
RULES = (4, 5)
RESULTS = tuple(f"{name}, rules {rules}" for rules in RULES for name in ("skipped", "seconds", "peak fee", "local TPS"))


def cells_of(load):
    return (
        load.seed,
        f"{load.messages:,} " + " and ".join(kind.value for kind in load.kinds),
        f"{load.reserved_gas:,}",
        ", ".join(map(str, load.used_percents)),
        ", ".join(map(str, load.offer_percents)),
        load.local_percent,
        f"{load.burst_blocks} blocks at {load.quiet_seconds + load.burst_second} s" if load.burst_blocks else "none",
    )


def summary_of(runs):
    """Return the total of skipped calls and of seconds, the median peak of the base fee, and the mean rate of local transactions."""
    seconds = sum(run.seconds for run in runs)
    peak_fee = statistics.median(run.peak_fee for run in runs)
    local_rate = sum(run.local_transactions for run in runs) / seconds
    return sum(run.skipped for run in runs), seconds, f"{peak_fee:,.1f}", f"{local_rate:.1f}"


def print_row(*cells):
    print("", *cells, "", sep="|", flush=True)


def main(seeds):
    print_row(*COLUMNS, *RESULTS)
    print_row(*"-" * len(COLUMNS + RESULTS))
    runs = {rules: [] for rules in RULES}
    for load in map(draw_load, seeds):
        for rules in RULES:
            runs[rules].append(drain(load, rules))
        print_row(*cells_of(load), *(cell for rules in RULES for cell in summary_of(runs[rules][-1:])))
    print_row("all", *[""] * len(COLUMNS[1:]), *(cell for rules in RULES for cell in summary_of(runs[rules])))


if __name__ == "__main__":
    main([int(each) for each in sys.argv[1:]] or SEEDS)

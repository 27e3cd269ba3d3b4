"""Prints how many calls each seeded load skips, and how long its backlog takes, under rules 3 and 4. The arguments select seeds."""

import sys

from tests.simulation.backlogs.loads import SEEDS, draw_load
from tests.simulation.backlogs.world import drain

COLUMNS = ("seed", "messages", "reserved gas", "used, %", "offer, %", "local, %", "burst")
RESULTS = ("skipped, rules 3", "skipped, rules 4", "seconds, rules 3", "seconds, rules 4")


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


def print_row(*cells):
    print("", *cells, "", sep="|", flush=True)


def main(seeds):
    print_row(*COLUMNS, *RESULTS)
    print_row(*"-" * len(COLUMNS + RESULTS))
    for load in map(draw_load, seeds):
        old = drain(load, rules=3)
        new = drain(load, rules=4)
        print_row(*cells_of(load), old.skipped, new.skipped, old.seconds, new.seconds)


if __name__ == "__main__":
    main([int(each) for each in sys.argv[1:]] or SEEDS)

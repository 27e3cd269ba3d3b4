"""The long run: `make differential-dev`. It prints the seed to resume from, and exits with 1 after an unlisted difference."""

import argparse
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from tests.shardnet.dev.differential.comparison import Comparison
from tests.shardnet.dev.differential.forks.comparison import comparing_forks
from tests.shardnet.dev.differential.hardhat_2 import comparing_hardhat_2
from tests.shardnet.dev.differential.nodes import HARDHAT, missing, running_nodes


@contextmanager
def _comparing(mode: str) -> Iterator[list[Comparison]]:
    if mode == "new":
        with running_nodes() as (peers, devs), comparing_hardhat_2(devs[HARDHAT]) as older:
            yield [Comparison(peers, devs), older]
    else:
        with comparing_forks(has_faults=mode == "faults") as comparison:
            yield [comparison]


def main() -> int:
    parser = argparse.ArgumentParser(description="Compare dev with anvil and Hardhat's node on random sequences of requests.")
    parser.add_argument("--seconds", type=float, default=1800)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument(
        "--mode",
        choices=("new", "forks", "faults"),
        default="new",
        help="compare new chains, forks, or forks with and without faults of the provider",
    )
    options = parser.parse_args()
    if (name := missing()) is not None:
        parser.error(f"{name} is missing: run make clients")
    seed, unlisted = options.seed, Counter[tuple[str, str, str]]()
    with _comparing(options.mode) as comparisons:
        end = time.monotonic() + options.seconds
        while time.monotonic() < end:
            for comparison in comparisons:
                if (found := comparison.first_unlisted(comparison.draw(seed))) is not None:
                    unlisted[found.kind] += 1
                    shown = comparison.shrink(found) if unlisted[found.kind] == 1 else found.kind
                    print(f"seed {seed}, {type(comparison).__name__}:", shown, flush=True)
            seed += 1
    steps = sum(each.compared_steps for each in comparisons)
    print(f"{seed - options.seed} sequences, {steps} steps compared, {unlisted.total()} unlisted differences")
    print(f"resume with SEED={seed}")
    return 1 if unlisted else 0


if __name__ == "__main__":
    sys.exit(main())

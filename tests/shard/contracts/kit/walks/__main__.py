"""Run random walks over one of the library's contracts."""

import argparse
import sys

from shard.contracts.library import FILES
from tests.shard.contracts.kit.walks.catalog import walk_of
from tests.shard.contracts.kit.walks.driver import WalkFailed, run_walks
from tests.shard.contracts.kit.world import PLANTED


def main():
    versions = [*FILES.values(), *(path.stem for path in PLANTED.glob("*.json"))]
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("contract", choices=versions, metavar="CONTRACT", help="a file name, such as pool_v2, or a planted bug")
    parser.add_argument("--first-seed", type=int, default=0, help="the seed of the first walk (default: 0)")
    parser.add_argument("--seeds", type=int, default=100, help="the number of walks (default: 100)")
    parser.add_argument("--steps", type=int, default=100, help="the length of each walk (default: 100)")
    options = parser.parse_args()
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    try:
        missed = run_walks(walk_of(options.contract), options.contract, seeds, options.steps)
    except WalkFailed as failure:
        sys.exit(str(failure))
    print(f"{options.contract}: every walk passed." + (f" Not covered: {', '.join(sorted(missed))}." if missed else ""))


if __name__ == "__main__":
    main()

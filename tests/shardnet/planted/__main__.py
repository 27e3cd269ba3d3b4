"""Search for each planted bug, and print the orders that this took. The searches take turns, so their speeds are paired."""

import argparse
import contextlib
import io
import tempfile
from functools import partial
from itertools import product
from pathlib import Path

import psutil

from shardnet.testing import OrderFailed, start_network
from tests.shardnet.planted.bugs import BUGS, compile_into, deploy
from tests.shardnet.planted.failures import FAILURE_BUGS, deploy_mendable

SEARCHES = {"random": {"search": "random"}, "delays": {"search": "delays"}}


def processor_seconds():
    """Return the time that this process and the network have used."""
    own = psutil.Process()
    return sum(sum(each.cpu_times()[:2]) for each in (own, *own.children(recursive=True)))


def search(explore, options):
    """Return whether the search failed, and how many orders it ran."""
    try:
        with contextlib.redirect_stdout(io.StringIO()):
            return False, explore(fail_fast=True, shrink=False, **options).orders
    except OrderFailed as failure:
        return True, failure.exploration.orders


def variants(network, folder, name):
    """Yield a label and `explore` for each way in which an application is searched."""
    if name in BUGS:
        yield "", partial(network.explore, *deploy(network, folder, name))
        return
    failures = FAILURE_BUGS[name].failures
    explore = deploy_mendable(network, folder, name)
    yield "failures_max=0", explore
    yield f"failures_max={failures}", partial(explore, failures_max=failures)


def main():
    parser = argparse.ArgumentParser(prog="make planted-bugs", description=__doc__)
    parser.add_argument("--orders", type=int, default=100, help="budget of each search")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--searches", nargs="+", choices=SEARCHES, default=list(SEARCHES))
    parser.add_argument("--bugs", nargs="+", choices=BUGS | FAILURE_BUGS, default=[*BUGS, *FAILURE_BUGS])
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, start_network(args=["--quiet"], folder=folder) as network:
        compile_into(Path(folder))
        for name in arguments.bugs:
            for (label, explore), kind in product(variants(network, Path(folder), name), arguments.searches):
                options = {"orders_max": arguments.orders, "seed": arguments.seed, **SEARCHES[kind]}
                start = processor_seconds()
                is_found, orders = search(explore, options)
                # One more order runs: the failing one again, or one that exceeds the budget.
                rate = (orders + 1) / (processor_seconds() - start)
                outcome = "found" if is_found else "missed"
                print(f"{name:10} {label:14} {kind:7} {outcome:6} in {orders:3} orders, {rate:.2f} per processor second", flush=True)


main()

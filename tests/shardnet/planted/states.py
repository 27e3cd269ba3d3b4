"""Measure the search over states: on the planted applications, and beside a complete `"delays"` search of the example auction."""

import argparse
import contextlib
import io
import re
import runpy
import statistics
import tempfile
from functools import partial
from itertools import product
from pathlib import Path
from unittest.mock import patch

import psutil

from shardnet.testing import OrderFailed, start_network
from tests.shardnet.kit.test_project import run
from tests.shardnet.planted.bugs import BUGS, compile_into, deploy
from tests.shardnet.planted.failures import FAILURE_BUGS, deploy_mendable
from tests.shardnet.tokens.project import EXAMPLE, create_project

APPLICATIONS = [*BUGS, *FAILURE_BUGS]
EXAMPLE_NAME = "example"


def processor_seconds():
    own = psutil.Process()
    return sum(sum(each.cpu_times()[:2]) for each in (own, *own.children()))


def peak_megabytes():
    statuses = [Path(f"/proc/{each.pid}/status").read_text() for each in psutil.Process().children()]
    return max(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) for status in statuses) * 1.024 / 1000


def measure(label, folder, prepare, **options):
    """Run a search on a new network, and print its figures. Return whether it has failed, and the processor time of the test and `dev`."""
    with start_network(args=["--quiet"], folder=folder) as network, contextlib.redirect_stdout(io.StringIO()):
        explore = prepare(network)
        start = processor_seconds()
        has_failed = False
        try:
            exploration = explore(**options)
        except OrderFailed as failure:
            exploration = failure.exploration
            has_failed = True
        seconds = processor_seconds() - start
        megabytes = peak_megabytes()
    counts = f"{exploration.orders:7,} orders" if exploration.states is None else f"{exploration.states:7,} states"
    verdict = ("fails" if has_failed else "passes") + ("" if exploration.is_complete else ", incomplete")
    print(f"{label:18} {counts} {seconds:6.1f} s {megabytes:4.0f} MB  {verdict}", flush=True)
    return has_failed, seconds


def planted_search(network, folder, name, is_mended):
    if name in BUGS:
        return partial(network.explore, *deploy(network, folder, name, is_mended=is_mended))
    return partial(deploy_mendable(network, folder, name, is_mended=is_mended), failures_max=FAILURE_BUGS[name].failures)


def planted(folder, names):
    """Search each application with its bug and without. Return the labels of those with a wrong verdict."""
    compile_into(folder)
    wrong = []
    for name, is_mended in product(names, (False, True)):
        label = f"{name}, fixed" if is_mended else name
        has_failed, _ = measure(label, folder, partial(planted_search, folder=folder, name=name, is_mended=is_mended))
        if has_failed == is_mended:
            wrong.append(label)
    return wrong


def example_search(network):
    """Run the example's test up to its search, and return that."""
    tests = runpy.run_path(str(EXAMPLE / "test/test_auction.py"))
    with patch.object(network, "explore") as explore:
        tests["test_only_the_leader_pays_whatever_fails"](network)
    return partial(network.explore, *explore.call_args.args, **explore.call_args.kwargs)


def auction(folder, pairs):
    run(create_project(folder), "forge", "build")
    ratios = []
    for _ in range(pairs):
        _, delays = measure("example, delays", folder, example_search, search="delays", orders_max=100_000)
        _, states = measure("example, states", folder, example_search)
        ratios.append(states / delays)
    print(f"states / delays: {statistics.median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f})")


def main():
    choices = [*APPLICATIONS, EXAMPLE_NAME]
    parser = argparse.ArgumentParser(prog="make planted-states", description=__doc__)
    parser.add_argument("--applications", nargs="+", choices=choices, default=APPLICATIONS, help="default: all but the example auction")
    parser.add_argument("--pairs", type=int, default=5, help="pairs of searches of the example auction")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        wrong = planted(Path(first), [name for name in arguments.applications if name != EXAMPLE_NAME])
        if EXAMPLE_NAME in arguments.applications:
            auction(Path(second), arguments.pairs)
    if wrong:
        raise SystemExit(f"wrong verdicts: {'; '.join(wrong)}")


if __name__ == "__main__":
    main()

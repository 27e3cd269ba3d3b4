"""Measure the search over states: on the planted applications, and beside a complete `"delays"` search of the example auction."""

import argparse
import contextlib
import io
import re
import runpy
import statistics
import tempfile
from functools import partial
from pathlib import Path
from unittest.mock import patch

import psutil

from shardnet.testing import OrderFailed, start_network
from tests.shardnet.kit.test_project import run
from tests.shardnet.planted.bugs import BUGS, compile_into, deploy
from tests.shardnet.planted.failures import FAILURE_BUGS, deploy_mendable
from tests.shardnet.tokens.project import EXAMPLE, create_project

STATES = {"search": "states", "seconds_max": 3600}


def processor_seconds():
    own = psutil.Process()
    return sum(sum(each.cpu_times()[:2]) for each in (own, *own.children()))


def measure(label, folder, prepare, **options):
    """Run a search on a new network, and print its figures. Return the processor time of the test and `dev`."""
    with start_network(args=["--quiet"], folder=folder) as network, contextlib.redirect_stdout(io.StringIO()):
        explore = prepare(network)
        start = processor_seconds()
        try:
            exploration = explore(shrink=False, **options)
        except OrderFailed as failure:
            exploration = failure.exploration
        seconds = processor_seconds() - start
        peak_kb = max(
            int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{each.pid}/status").read_text())[1]) for each in psutil.Process().children()
        )
    print(f"{label:18} {seconds:5.1f} s {peak_kb * 1.024 / 1000:4.0f} MB  {exploration.summary.splitlines()[0]}", flush=True)
    return seconds


def planted_search(network, folder, name, is_mended):
    return partial(network.explore, *deploy(network, folder, name, is_mended=is_mended))


def planted(folder):
    compile_into(folder)
    for name, bug in BUGS.items():
        for is_mended in (False, True) if bug.has_jobs else (False,):
            prepare = partial(planted_search, folder=folder, name=name, is_mended=is_mended)
            measure(name + ", mended" * is_mended, folder, prepare, merge_adapter_states=bug.has_jobs, **STATES)
    for name, bug in FAILURE_BUGS.items():
        for is_mended in (False, True):
            prepare = partial(deploy_mendable, folder=folder, name=name, is_mended=is_mended)
            measure(name + ", mended" * is_mended, folder, prepare, failures_max=bug.failures, **STATES)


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
        delays = measure("auction, delays", folder, example_search, search="delays", orders_max=100_000)
        ratios.append(measure("auction, states", folder, example_search, **STATES) / delays)
    print(f"states / delays: {statistics.median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f})")


def main():
    parser = argparse.ArgumentParser(prog="make planted-states", description=__doc__)
    parser.add_argument("--pairs", type=int, default=5, help="pairs of searches of the auction")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        planted(Path(first))
        auction(Path(second), arguments.pairs)


if __name__ == "__main__":
    main()

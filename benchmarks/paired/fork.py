"""Compares `shardnet dev --fork-url` with anvil by upstream requests and time. Both fork a Uniswap v3 chain through a delaying proxy."""

from __future__ import annotations

import os
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import click

from benchmarks.load.anvil import find_anvil, running_with
from benchmarks.paired.fork_market import HOLDER, Market, deploy_market, send
from benchmarks.paired.fork_proxy import Proxy, running_proxy
from benchmarks.statistics import PAIRS, Figure, show
from primitives.errors import UserError
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.client.rpc import Client
from shardnet.testing.process import DevProcess

NAME = "fork"
SWAP = "first swap"
QUOTE = "quote across ten ticks"
SWAP_REQUESTS_MAX = 6
RATIOS_MAX = {SWAP: 0.8, QUOTE: 0.4}
DELAY_SECONDS = 0.03
SMALL = 10**9
"""Amount of a swap that stays within a tick."""
LARGE = 12 * 10**12
"""Amount of a swap that crosses ten ticks."""
LIVE_OPTIONS = ("--chain-id", "1", "--number", "21000000", "--timestamp", "1730000000", "--hardfork", "osaka", "--auto-impersonate")


class Measured(NamedTuple):
    """The result of a step, and its cost."""

    result: object
    requests: int
    milliseconds: float


@contextmanager
def forked_dev(url: str, block: int, home: Path) -> Iterator[str]:
    """Run `shardnet dev` on a fork, with its cache in `home`, and yield its URL."""
    with DevProcess(("--quiet", "--fork-url", f"{url}@{block}"), env=os.environ | {"XDG_CACHE_HOME": str(home)}) as dev:
        yield dev.ready["url"]


@contextmanager
def forked_anvil(url: str, block: int, home: Path) -> Iterator[str]:
    """Run anvil on a fork, without a cache, and yield its URL."""
    options = ("--fork-url", url, "--fork-block-number", str(block), "--no-rate-limit", "--no-storage-caching", "--hardfork", "osaka")
    with running_with(find_anvil(Path.cwd()), options, home) as own:
        yield own


def swap(client: Client, market: Market, amount: int, timestamp: int) -> object:
    """Estimate and send a swap as a wallet does. Return its gas and its logs."""
    client.call("evm_setNextBlockTimestamp", timestamp)
    gas = int(client.call("eth_estimateGas", {"from": HOLDER, "to": market.router, "data": market.swap(amount, HOLDER)}), 16)
    receipt = send(client, HOLDER, market.router, market.swap(amount, HOLDER), gas=2 * gas)
    return receipt["gasUsed"], [(log["address"], log["topics"], log["data"]) for log in receipt["logs"]]


def run_steps(client: Client, market: Market, proxy: Proxy) -> dict[str, Measured]:
    """Run a first swap and a quote on a new fork."""

    def measure(step: Callable[[], Any]) -> Measured:
        requests = len(proxy.requests)
        began = time.perf_counter()
        return Measured(step(), len(proxy.requests) - requests, 1000 * (time.perf_counter() - began))

    client.call("anvil_impersonateAccount", HOLDER)
    swapped = measure(lambda: swap(client, market, SMALL, market.timestamp + 1000))
    return {SWAP: swapped, QUOTE: measure(lambda: market.quote(client, LARGE))}


def measure_forks(pairs: int) -> list[Figure]:
    """Compare forks by `dev` and anvil, alternating and with empty caches. Then count the upstream requests of `dev` with a warm cache."""
    runs: list[dict[str, Measured]] = []
    with (
        tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder,
        running_with(find_anvil(Path.cwd()), LIVE_OPTIONS, Path(folder)) as live_url,
        closing(Client(live_url)) as live,
        running_proxy(live_url, DELAY_SECONDS) as proxy,
    ):
        market = deploy_market(live, Path.cwd())
        proxy.hides_development_chain = True
        for pair, start in [*((pair, start) for pair in range(pairs) for start in (forked_dev, forked_anvil)), (pairs - 1, forked_dev)]:
            (home := Path(folder) / str(pair)).mkdir(exist_ok=True)
            with start(proxy.url, market.block, home) as url, closing(Client(url)) as client:
                runs.append(run_steps(client, market, proxy))
    if any(run[step].result != runs[0][step].result for run in runs for step in run):
        raise UserError("shardnet dev and anvil gave different results: report this bug")
    figures = []
    cached = runs.pop()
    for step in (SWAP, QUOTE):
        ours = [run[step] for run in runs[::2]]
        theirs = [run[step] for run in runs[1::2]]
        ratios = [own.milliseconds / other.milliseconds for own, other in zip(ours, theirs, strict=True)]
        for name, measured, target in ((step, ours, SWAP_REQUESTS_MAX if step == SWAP else None), (f"{step}, anvil", theirs, None)):
            figures.append(Figure(NAME, name, median(each.requests for each in measured), "requests", target))
            figures.append(Figure(NAME, f"{name}, time", median(each.milliseconds for each in measured), "ms"))
        figures.append(Figure.of_pairs(NAME, f"{step}, relative", ratios, "x", RATIOS_MAX[step]))
    return [*figures, Figure(NAME, "both steps from the cache", sum(each.requests for each in cached.values()), "requests", 0)]


@click.command(epilog="Example: shardnet bench fork --pairs 9", context_settings=CONTEXT_SETTINGS)
@click.option("--pairs", type=click.IntRange(1, 100), default=PAIRS, show_default=True, help="Number of forks by each program.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON for programs.")
def fork(pairs: int, as_json: bool) -> None:
    """Count and time a first swap and a quote on a forked Uniswap v3, on dev and on anvil. The forked chain is 30 ms away."""
    show(measure_forks(pairs), as_json)

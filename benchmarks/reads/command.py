"""The command line of `shardnet bench reads`, and the order of its measurements."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from statistics import mean

import click

from benchmarks.load.anvil import find_anvil
from benchmarks.load.command import StartNetwork
from benchmarks.load.compare import take_turns
from benchmarks.load.networks import fresh_anvil, fresh_shardnet
from benchmarks.load.request import ANVIL, GAS_LIMIT
from benchmarks.load.stage import TIMEOUT_SECONDS
from benchmarks.network.report import OTHER, OURS
from benchmarks.paired.dev import other_command
from benchmarks.reads.cases import ANVIL_SUGGESTED_TIP, CLIENTS, SUGGESTED_TIP, Case, cases_of
from benchmarks.reads.chain import Chain
from benchmarks.reads.server import Server
from benchmarks.statistics import PAIRS, Figure, show
from primitives.errors import InvalidConfig
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import as_json
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options

NAME = "reads"
BLOCK_SIZE = 1_000
PAIRS_MAX = 20
"""The rounds divide a case's requests among them, and the smallest case has few more than this."""
SETTINGS = Options(nodes=1, shards=1, block_time_ms=40_000, idle_block_time_ms=3_600_000, gas_limit=GAS_LIMIT)
"""A leader stops filling a block after a quarter of the block time, so that time is long. A node that mines on request still adds an
empty block after the idle block time, which would change the latest block."""
TIP_BLOCKS = 20
"""Number of recent blocks from which a node derives the suggested tip."""
CROWDED_BLOCKS = 5
TIP_BURSTS = 3

Round = Callable[[], float]
"""A function that measures a server's next round, and returns its CPU time per request in µs."""


def _is_shardnet(path: str) -> bool:
    try:
        version = subprocess.run(
            [os.path.abspath(path), "--version"], capture_output=True, stdin=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS
        )
    except (OSError, subprocess.TimeoutExpired):
        return False
    return version.stdout.startswith(b"shardnet")


def _networks(against: Sequence[str]) -> dict[str, StartNetwork]:
    """Return a function that starts each side, by its name. Raise `UserError` if --against lists a program that is missing."""
    networks: dict[str, StartNetwork] = {OURS: partial(fresh_shardnet, SETTINGS)}
    for other in dict.fromkeys(against):
        if other == ANVIL:
            networks[ANVIL] = partial(fresh_anvil, SETTINGS, find_anvil(Path.cwd()))
        elif not _is_shardnet(other):
            advice = "pass the path of one, or the word anvil to use the anvil in node_modules or on the PATH"
            raise InvalidConfig("--against", f"{other} is not a shardnet command: {advice}")
        elif OTHER in networks:
            raise InvalidConfig("--against", "a run compares with only one other installation: pass one path")
        else:
            networks[OTHER] = partial(fresh_shardnet, SETTINGS, other_command(Path(other)))
    return networks


def _warmed_up(server: Server, case: Case, pairs: int) -> Round:
    """Send the case's warm-up requests, and return the function that measures its rounds."""
    server.measure(case.warm_up, case.clients)
    rounds = iter(case.rounds(pairs))
    return lambda: server.measure(next(rounds), case.clients)


def _tip_round(server: Server, chain: Chain) -> float:
    """Mine large blocks, and then a few small ones, after each of which all clients request the suggested tip. Return the µs per request.

    Empty blocks come first, so that no block of an earlier round is among those that decide the tip.
    """
    for size in [0] * (TIP_BLOCKS - CROWDED_BLOCKS) + [2 * chain.block_size] * CROWDED_BLOCKS:
        chain.mine_coin_transfers(size)
    read = ANVIL_SUGGESTED_TIP if server.name == ANVIL else SUGGESTED_TIP
    bursts = []
    for _ in range(TIP_BURSTS):
        chain.mine_coin_transfers(1)
        bursts.append(server.measure([read] * CLIENTS, CLIENTS))
    return mean(bursts)


def _comparisons(sides: Sequence[tuple[Server, Chain]], pairs: int) -> Iterator[tuple[str, list[Round]]]:
    """Yield the name of each case, and a `Round` for each side. The tip comes last, because its rounds extend the chains."""
    for cases in zip(*(cases_of(chain) for _, chain in sides), strict=True):
        yield cases[0].name, [_warmed_up(server, case, pairs) for (server, _), case in zip(sides, cases, strict=True)]
    yield f"suggested tip, {CLIENTS} clients", [partial(_tip_round, server, chain) for server, chain in sides]


def summarize(case: str, times: Mapping[str, Sequence[float]]) -> list[Figure]:
    """Return the median and range of each side's times, and of the ratios within each round."""
    figures = [Figure.of_pairs(NAME, f"{case}: {side}", values, "us") for side, values in times.items()]
    for dividend, divisor in ((OTHER, OURS), (OURS, ANVIL)):
        if dividend in times and divisor in times:
            ratios = [first / second for first, second in zip(times[dividend], times[divisor], strict=True)]
            figures.append(Figure.of_pairs(NAME, f"{case}: {dividend} / {divisor}", ratios))
    return figures


def measure_reads(networks: Mapping[str, StartNetwork], block_size: int, pairs: int) -> list[Figure]:
    """Start and fill every network, and measure each case on them in turn."""
    sides = []
    figures = []
    with ExitStack() as stack:
        for name, start in networks.items():
            click.echo(f"filling the chain of {name} ...", err=True)
            target = stack.enter_context(start())
            client = stack.enter_context(closing(Client(target.url(0), TIMEOUT_SECONDS)))
            chain = Chain(name, client, target.chain_id, block_size)
            chain.fill()
            assert target.process_ids is not None
            sides.append((Server(name, target.url(0), list(target.process_ids())), chain))
        for case, rounds in _comparisons(sides, pairs):
            click.echo(f"measuring {case} ...", err=True)
            figures += summarize(case, dict(zip(networks, take_turns(rounds, pairs), strict=True)))
    return figures


@click.command(
    epilog="Example: shardnet bench reads --against anvil --against ../older/.venv/bin/shardnet", context_settings=CONTEXT_SETTINGS
)
@click.option(
    "--against",
    metavar="anvil|COMMAND",
    multiple=True,
    help="Compare with anvil, or with the shardnet command at this path. Repeat the option to compare with both.",
)
@click.option("--pairs", type=click.IntRange(1, PAIRS_MAX), default=PAIRS, show_default=True, help="Number of rounds of each case.")
@click.option(
    "--scale", type=FloatRange(0.01, 1), default=1.0, show_default=True, help="Factor for the sizes of blocks and the number of requests."
)
@as_json
def reads(against: tuple[str, ...], pairs: int, scale: float, as_json: bool) -> None:
    """Measure a node's CPU time per request for common JSON-RPC reads, on a chain of 50,000 token transfers.

    Fails if a result is wrong, or if a block does not have the planned size.
    """
    figures = measure_reads(_networks(against), round(BLOCK_SIZE * scale), pairs)
    if not as_json:
        click.echo(f"CPU time per request, as the median of {pairs} rounds and their range. A ratio divides two sides' times.")
    show(figures, as_json)

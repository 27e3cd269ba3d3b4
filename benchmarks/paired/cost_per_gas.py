"""Compares the CPU time per gas of each instruction and precompile with anvil's, by running loops in `eth_call` on both in turn."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import click

from benchmarks.load.anvil import find_anvil
from benchmarks.load.networks import fresh_anvil
from benchmarks.load.target import process_cpu_seconds
from benchmarks.paired.gas_loops import HELPERS, Loop, loops_of
from benchmarks.statistics import PAIRS, Figure, show
from primitives.errors import UserError
from primitives.forks import FORKS, Fork
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.options import as_json
from shardnet.client.rpc import CallRefused, Client
from shardnet.cluster.layout import Options
from shardnet.testing.process import DevProcess

NAME = "cost-per-gas"
UNIT = "ms/Mgas"
CALL_SECONDS = 0.03
"""CPU time that one call should take on shardnet. The request itself then adds a few percent."""
CALL_GAS = 50_000_000
LOOP_GAS_MAX = 40_000_000
CONTRACT = "0x" + "a0" * 20
_HELPERS = {f"0x{address:040x}": {"code": f"0x{code.hex()}"} for address, code in HELPERS.items()}


@dataclass(frozen=True, slots=True)
class _Server:
    """A running `dev` or anvil."""

    name: str
    client: Client
    process_ids: Sequence[int]

    def run(self, loop: Loop, passes: int) -> tuple[float, int]:
        """Run a loop in `eth_call`. Return the server's CPU time in seconds, and the gas used."""
        call = {"to": CONTRACT, "gas": hex(CALL_GAS), "data": f"0x{passes:064x}{loop.data.hex()}"}
        overrides = _HELPERS | {CONTRACT: {"code": f"0x{loop.code.hex()}", "balance": hex(CALL_GAS)}}
        began = sum(map(process_cpu_seconds, self.process_ids))
        try:
            gas = int(self.client.call("eth_call", call, "latest", overrides), 16)
        except CallRefused as error:
            raise UserError(f"the loop {loop.name} fails on {self.name} ({error}): name other loops to leave it out") from error
        return sum(map(process_cpu_seconds, self.process_ids)) - began, gas

    def cost(self, loop: Loop, passes: int) -> float:
        """Return the loop's CPU time in ms per million gas."""
        seconds, gas = self.run(loop, passes)
        return 1e9 * seconds / gas


def _count_passes(server: _Server, loop: Loop) -> int:
    """Return the number of passes that take about `CALL_SECONDS`, or as many as the gas allows."""
    passes = 1
    server.run(loop, passes)  # The first call may load code.
    while True:
        seconds, gas = server.run(loop, passes)
        factor = min(CALL_SECONDS / seconds, LOOP_GAS_MAX / gas)
        passes = max(1, int(passes * factor))
        if factor < 3:
            return passes


def _measure_loop(loop: Loop, servers: Sequence[_Server], pairs: int) -> list[Figure]:
    """Return the loop's cost on shardnet. If `servers` also has anvil, add its cost and the ratio."""
    passes = _count_passes(servers[0], loop)
    ours, *others = zip(*([server.cost(loop, passes) for server in servers] for _ in range(pairs)), strict=True)
    figures = [Figure.of_pairs(NAME, loop.name, ours, UNIT)]
    for theirs in others:
        figures.append(Figure.of_pairs(NAME, f"{loop.name}, anvil", theirs, UNIT))
        figures.append(Figure.of_pairs(NAME, f"{loop.name}, relative", [own / other for own, other in zip(ours, theirs, strict=True)]))
    return figures


def _measure_fork(fork: Fork, loops: Sequence[Loop], others: Sequence[_Server], pairs: int) -> list[Figure]:
    click.echo(f"measuring {len(loops)} loops on {fork.title} ...", err=True)
    options = ["--quiet", "--shards", "1", "--hardfork", fork.name]
    with DevProcess(options) as process, closing(Client(process.ready["url"])) as client:
        servers = [_Server("shardnet", client, [process.process.pid]), *others]
        return [figure for loop in loops for figure in _measure_loop(loop, servers, pairs)]


def plan(words: Sequence[str]) -> dict[Fork, list[Loop]]:
    """Return the loops to run on each fork: all on the newest final fork, and on a provisional one those that it adds.

    If there are `words`, keep only the loops whose names contain one of them.
    """
    newest = [fork for fork in FORKS if not fork.is_provisional][-1]
    planned = {}
    seen: set[Loop] = set()
    for fork in FORKS[newest.number :]:
        loops = [loop for loop in loops_of(fork) if loop not in seen and any(word.lower() in loop.name.lower() for word in words or [""])]
        seen.update(loops)
        if loops:
            planned[fork] = loops
    return planned


@click.command(epilog="Example: shardnet bench cost-per-gas blake2 identity", context_settings=CONTEXT_SETTINGS)
@click.argument("words", nargs=-1, metavar="[WORD]...")
@click.option("--pairs", type=click.IntRange(1, 100), default=PAIRS, show_default=True, help="Number of times that each loop runs.")
@as_json
def cost_per_gas(words: tuple[str, ...], pairs: int, as_json: bool) -> None:
    """Compare dev with anvil on CPU time per million gas, for a loop of each instruction and precompile.

    With WORD, run only the loops whose names contain one. Additions of a provisional hard fork are measured without anvil.
    """
    planned = plan(words)
    if not planned:
        raise UserError(f"no loop has {' or '.join(words)} in its name: name an instruction or a precompile, such as SLOAD or sha256")
    figures = []
    with fresh_anvil(Options(block_time_ms=3_600_000), find_anvil(Path.cwd())) as target, closing(Client(target.url(0))) as client:
        client.call("evm_mine")  # BLOCKHASH needs an earlier block.
        assert target.process_ids is not None
        anvil = _Server("anvil", client, list(target.process_ids()))
        for fork, loops in planned.items():
            figures += _measure_fork(fork, loops, [] if fork.is_provisional else [anvil], pairs)
    show(figures, as_json)

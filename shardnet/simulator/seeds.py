"""Runs simulations for many seeds on all CPU cores (`make seeds SEEDS=10000`). A progress file lets an interrupted run resume."""

from __future__ import annotations

import multiprocessing
import os
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

import click
from click.core import ParameterSource

from primitives.errors import InvalidConfig, UserError
from primitives.hashing import sha256
from primitives.rules import NEWEST
from primitives.support.paths import typed_path
from primitives.support.python_release import check_python_release
from primitives.support.texts import read_text
from shardnet.simulator.drawn import draw, draw_nodes, run_drawn
from shardnet.simulator.faults import FAULTS
from shardnet.simulator.kinds import KINDS
from shardnet.simulator.rules import RulesChoice


def commit() -> str:
    """Return the source tree's git revision, marked if it has uncommitted changes."""
    described = subprocess.run(["git", "describe", "--always", "--dirty"], capture_output=True, text=True, check=False, encoding="utf-8")
    return described.stdout.strip() or "unknown"


class Result(NamedTuple):
    """The outcome of one seed. The fields are those of `SimulationReport`, and the CPU seconds used."""

    seed: int
    digest: str
    violations: list[str]
    seconds: float
    events: tuple[str, ...] = ()


def one(seed: int, nodes: int | None, shards: int, views: int, faults: str, kind: str = "", rules_version: int | None = None) -> Result:
    """Simulate one seed, ordinary or of one of `KINDS`, and return its result. An exception counts as a violation."""
    started = time.process_time()
    try:
        if kind:
            report = KINDS[kind].run(seed, faults, rules_version)
        else:
            report = run_drawn(seed, nodes or draw_nodes(seed), shards, views, faults, rules=RulesChoice(rules_version))
    except Exception as error:
        notes = [str(note) for note in getattr(error, "__notes__", ())]
        return Result(seed, "", [f"{type(error).__name__}: {error}", *notes], time.process_time() - started)
    violations = [*report.violations, f"replay with: {report.replay}"] if report.violations else []
    return Result(seed, report.digest, violations, time.process_time() - started, report.events)


class Record:
    """A file that records which simulation seeds have passed. It has a line of settings, then one line per seed."""

    def __init__(self, path: Path, settings: str) -> None:
        """Open or create the progress file for the run with these `settings`. Raise `InvalidConfig` if it belongs to a different run."""
        self.path = path
        self.digests = dict[int, str]()
        self.seconds = 0.0
        self.upgraded = Counter[str]()
        """For each event of `SimulationReport.events`, the number of seeds that had it and an upgrade."""
        self.restored = 0
        path.parent.mkdir(parents=True, exist_ok=True)
        if not path.exists():
            path.write_text(settings + "\n", encoding="utf-8")
        try:
            saved, *lines = read_text(path).splitlines()
            if saved != settings:
                raise InvalidConfig(
                    "--record", f"{path} was recorded with the settings {saved!r}, not {settings!r}: use another file, or remove it"
                )
            for line in filter(str.strip, lines):
                seed, digest, seconds, *events = line.split()
                self._count(int(seed), digest, float(seconds), events)
        except ValueError as error:
            raise InvalidConfig("--record", f"{path} is empty or has a damaged line: remove that line, or the file") from error

    def _count(self, seed: int, digest: str, seconds: float, events: Sequence[str]) -> None:
        self.digests[seed] = digest
        self.seconds += seconds
        self.restored += "restore" in events
        if "upgrade" in events:
            self.upgraded.update(events)

    def add(self, seed: int, digest: str, seconds: float, events: Sequence[str] = ()) -> None:
        """Append a line to the progress file for a seed whose simulation passed."""
        self._count(seed, digest, seconds, events)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(" ".join([str(seed), digest, f"{seconds:.2f}", *events]) + "\n")

    def upgrades(self) -> str:
        """Return a line that says how many recorded seeds upgraded, and which other events those had."""
        others = [f"{count} with {event}" for event, count in sorted(self.upgraded.items()) if event != "upgrade"]
        return ", ".join([f"{self.upgraded['upgrade']} seeds upgraded", *others])

    def digest(self) -> str:
        """Return one hash that combines the simulation results of all recorded seeds, in seed order."""
        return sha256("".join(f"{seed} {self.digests[seed]}\n" for seed in sorted(self.digests)).encode()).hex()


def _results(seeds: list[int], jobs: int, work: partial[Result]) -> Iterator[Result]:
    if jobs == 1:
        yield from map(work, seeds)
        return
    with multiprocessing.get_context("spawn").Pool(jobs, maxtasksperchild=200) as pool:
        yield from pool.imap_unordered(work, seeds)


@click.command()
@click.option("--seeds", type=click.IntRange(1, 10_000_000), default=1000, show_default=True, help="Seeds 1 to this.")
@click.option("--nodes", type=click.IntRange(1, 100), help="Number of validators; by default, each seed draws 2, 3, 4 or 7.")
@click.option("--shards", type=click.IntRange(1, 16), default=2, show_default=True)
@click.option("--views", type=click.IntRange(1, 1_000_000), default=60, show_default=True)
@click.option("--faults", type=click.Choice(list(FAULTS)), default="standard", show_default=True)
@click.option("--jobs", type=click.IntRange(1, 256), default=None, help="Processes; by default one per core.")
@click.option("--record", type=typed_path, metavar="PATH", help="Keeps progress; by default a file in build, such as build/seeds.txt.")
@click.option("--pruning", is_flag=True, help="Only the seeds whose networks prune.")
@click.option("--congested", is_flag=True, help="Send more messages than blocks can hold. Each seed draws its nodes and shards.")
@click.option("--slow-links", is_flag=True, help="Send large transactions over links from 1 Mbit/s. Each seed draws its nodes and shards.")
@click.option("--low-limits", is_flag=True, help="Fill tiny stores and queues with long faults. Each seed draws its nodes and shards.")
@click.option("--rules", type=click.IntRange(2, NEWEST), help="Run under this version of the rules. Half of the networks upgrade to it.")
def main(
    seeds: int,
    nodes: int | None,
    shards: int,
    views: int,
    faults: str,
    jobs: int | None,
    record: Path | None,
    pruning: bool,
    congested: bool,
    slow_links: bool,
    low_limits: bool,
    rules: int | None,
) -> None:
    """Simulate a random network for each seed from 1 to SEEDS, and print one hash of all results."""
    kinds = [name for name, is_given in zip(KINDS, (congested, slow_links, low_limits), strict=True) if is_given]
    if len(kinds) > 1:
        raise click.UsageError(f"--{kinds[0]} conflicts with --{kinds[1]}: leave one out")
    kind = kinds[0] if kinds else ""
    for name in ("nodes", "shards", "views") if kind else ():
        if click.get_current_context().get_parameter_source(name) is not ParameterSource.DEFAULT:
            raise click.UsageError(f"--{name} conflicts with --{kind}, which draws the network from the seed: leave one out")
    networks = kind or f"{nodes or 'drawn'} validators, {shards} shards, {views} views"
    name = kind or "seeds"
    if rules is not None:
        networks += f", rules {rules}"
        name += f"-rules-{rules}"
    record = record or Path(f"build/{name}.txt")
    try:
        check_python_release()
        passed = Record(record, f"{networks}, faults {faults}, commit {commit()}")
    except UserError as error:
        raise click.ClickException(str(error)) from error
    left = [seed for seed in range(1, seeds + 1) if seed not in passed.digests]
    left = [seed for seed in left if not pruning or draw(seed, nodes or draw_nodes(seed)).prunes]
    click.echo(f"{len(left)} of {seeds} seeds to go", err=True)
    failed = 0
    work = partial(one, nodes=nodes, shards=shards, views=views, faults=faults, kind=kind, rules_version=rules)
    for seed, digest, violations, seconds, events in _results(left, jobs or os.cpu_count() or 1, work):
        if violations:
            failed += 1
            click.echo(f"seed {seed} failed: " + "\n  ".join(violations), err=True)
            continue
        passed.add(seed, digest, seconds, events)
        if len(passed.digests) % 100 == 0:
            click.echo(f"{len(passed.digests)} of {seeds} seeds passed, {passed.seconds / 3600:.2f} processor hours", err=True)
    if not kind or rules is not None:
        click.echo(passed.upgrades())
    if not kind:
        click.echo(f"{passed.restored} seeds restored a backup")
    click.echo(
        f"{len(passed.digests)} seeds passed, {failed} failed, {passed.seconds / 3600:.2f} processor hours, digest {passed.digest()}"
    )
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()

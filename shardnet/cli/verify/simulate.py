"""`shardnet simulate`: runs a deterministic simulation of a network."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from node.faults.personas.names import parse_personas
from primitives.errors import InvalidConfig
from primitives.limits import MESSAGES_PER_BLOCK_MAX
from primitives.rules import NEWEST
from shardnet.cli.help_layout import CommandWithSections
from shardnet.cli.options import as_json, print_json
from shardnet.cli.verify.traffic.options import GENERATED, SIMULATED_SHARDS_MAX, TrafficOptions, traffic_options

if TYPE_CHECKING:
    from shardnet.simulator.rules import RulesChoice

_SECTIONS = {
    "Network": (
        "--seed",
        "--views",
        "--nodes",
        "--shards",
        "--committees",
        "--rules",
        "--messages-per-block",
        "--executors",
        "--signatures",
    ),
    "Faults and load": ("--faults", "--persona", "--drawn", "--congested", "--slow-links", "--low-limits"),
    "Traffic to replay": (
        "--traffic",
        "--transactions",
        "--skip",
        "--without-mints",
        "--plain-transfers",
        "--cross",
        "--skew",
        "--rate",
        "--fee-cap",
    ),
    "Network of a replay": (
        "--homes",
        "--seats",
        "--delay",
        "--bandwidth",
        "--block-time",
        "--gas-limit",
        "--epoch-length",
        "--hold-base-fee",
    ),
    "Results of a replay": ("--compare-shards", "--out"),
}


@click.command(
    cls=CommandWithSections,
    sections=_SECTIONS,
    epilog="Example: shardnet simulate --seed 7 --nodes 7 --shards 2 --views 50 --faults standard",
)
@click.option("--seed", type=click.IntRange(0, 2**63 - 1), required=True, help="Seed of all random choices.")
@click.option(
    "--nodes",
    type=click.IntRange(1, 100),
    default=4,
    show_default=True,
    help="Number of nodes, with one validator each. A replay of --traffic has --seats nodes per shard instead, unless this is given.",
)
@click.option("--shards", type=click.IntRange(1, SIMULATED_SHARDS_MAX), default=2, show_default=True, help="Number of shards.")
@click.option("--views", type=click.IntRange(1, 1_000_000), default=50, show_default=True, help="Number of beacon views to run.")
@click.option(
    "--faults",
    type=click.Choice(["none", "light", "standard", "heavy", "crashing"]),
    default="light",
    show_default=True,
    help="Profile of loss, delay, crashes and partitions.",
)
@click.option("--signatures", type=click.Choice(["fast", "bls"]), default="fast", show_default=True, help="fast replaces BLS by hashes.")
@click.option(
    "--executors",
    type=click.Choice(["reference", "fast", "both", "stand-in"]),
    default="reference",
    show_default=True,
    help="EVM engine; both alternates by node, stand-in replaces the EVM by a ledger.",
)
@click.option(
    "--committees",
    type=click.Choice(["everyone", "sampled", "wide"]),
    default="everyone",
    show_default=True,
    help="sampled: shards have committees that change, and nodes run the shards that they serve. wide: the same, with larger ones.",
)
@click.option(
    "--rules",
    "rules_version",
    type=click.IntRange(2, NEWEST),
    show_default=f"{NEWEST}, or chosen by the seed",
    help="Version of the protocol rules. Half of the networks that the seed chooses reach it by an upgrade.",
)
@click.option(
    "--messages-per-block",
    type=click.IntRange(1, MESSAGES_PER_BLOCK_MAX),
    show_default="set by the rules",
    help="Messages that a block may send to other shards. The related limits follow from it.",
)
@click.option("--drawn", is_flag=True, help="Choose personas, committees, epochs and stand-ins by the seed, as make seeds does.")
@click.option("--congested", is_flag=True, help="Send more messages than blocks can hold, in a network that the seed chooses.")
@click.option("--slow-links", is_flag=True, help="Send large transactions over links from 1 Mbit/s, in a network that the seed chooses.")
@click.option("--low-limits", is_flag=True, help="Fill tiny stores and queues with long faults, in a network that the seed chooses.")
@click.option("--persona", "personas", multiple=True, metavar="NAME@NODE", help="Make a validator break the rules. May be repeated.")
@traffic_options
@as_json
def simulate(
    seed: int,
    nodes: int,
    shards: int,
    views: int,
    faults: str,
    signatures: str,
    executors: str,
    committees: str,
    rules_version: int | None,
    messages_per_block: int | None,
    drawn: bool,
    congested: bool,
    slow_links: bool,
    low_limits: bool,
    personas: tuple[str, ...],
    as_json: bool,
    **replayed: Any,
) -> int:
    """Run simulated nodes on simulated time. The same seed always gives the same run, which the printed digest confirms."""
    from shardnet.simulator import run
    from shardnet.simulator.drawn import run_drawn
    from shardnet.simulator.kinds import KINDS
    from shardnet.simulator.rules import RulesChoice

    rules = RulesChoice(rules_version, messages_per_block)
    if replayed["traffic"] is not None:
        return _replay(TrafficOptions(**replayed), seed, nodes, shards, faults, personas, rules, as_json)
    if option := _first_given(*replayed):
        raise InvalidConfig(option, f"it applies only to a replay of traffic: add --traffic FILE or --traffic {GENERATED}")
    if drawn:
        _reject_drawn_options(personas, committees)
    kinds = [name for name, is_given in zip(KINDS, (congested, slow_links, low_limits), strict=True) if is_given]
    if len(kinds) > 1:
        raise InvalidConfig(f"--{kinds[1]}", f"--{kinds[0]} conflicts with --{kinds[1]}: leave one out")
    chosen = parse_personas(personas, nodes)
    if kinds:
        _reject_network_options(f"--{kinds[0]}")
        shards = KINDS[kinds[0]].draw(seed).shards
        report = KINDS[kinds[0]].run(seed, faults, rules_version)
    elif drawn:
        report = run_drawn(seed, nodes, shards, views, faults, rules=rules)
    else:
        report = run(
            seed=seed,
            nodes=nodes,
            shards=shards,
            views=views,
            faults=faults,
            signatures=signatures,
            personas=chosen,
            executors=executors,
            committees=committees,
            rules=rules,
        )
    violations = [str(violation) for violation in report.violations]
    if as_json:
        print_json({"digest": report.digest, "blocks": report.blocks, "violations": violations, "replay": report.replay})
    else:
        for chain, count in report.blocks.items():
            click.echo(f"{'beacon' if chain == shards else f'shard {chain}'}: {count} final blocks")
        click.echo(f"digest {report.digest}")
        for violation in violations:
            click.echo(f"violated: {violation}", err=True)
        if violations:
            click.echo(f"replay with: {report.replay}", err=True)
    return 1 if violations else 0


def _replay(
    options: TrafficOptions, seed: int, nodes: int, shards: int, faults: str, personas: tuple[str, ...], rules: RulesChoice, as_json: bool
) -> int:
    from shardnet.cli.verify.traffic.command import replay_traffic

    if option := _first_given("views", "signatures", "executors", "committees", "drawn", "congested", "slow_links", "low_limits"):
        raise InvalidConfig("--traffic", f"{option} does not apply to a replay of traffic: leave it out")
    if options.traffic != GENERATED and (option := _first_given("cross", "skew")):
        raise InvalidConfig(option, f"it shapes generated traffic only: leave it out, or use --traffic {GENERATED}")
    if options.traffic == GENERATED and (option := _first_given("without_mints", "plain_transfers")):
        raise InvalidConfig(option, "it chooses among the rows of a file: leave it out, or use --traffic FILE")
    for names in (("shards", "compare_shards"), ("nodes", "seats"), ("cross", "homes")):
        one, other = map(_first_given, names)
        if one and other:
            raise InvalidConfig(other, f"{one} conflicts with {other}: leave one out")
    return replay_traffic(
        options,
        seed=seed,
        shards=shards,
        nodes=nodes if _first_given("nodes") else None,
        faults=faults if _first_given("faults") else "none",
        personas=personas,
        rules=rules,
        as_json=as_json,
    )


def _reject_drawn_options(personas: tuple[str, ...], committees: str) -> None:
    if personas:
        raise InvalidConfig("--drawn", "--persona conflicts with --drawn, which picks misbehaving validators at random: leave one out")
    if committees != "everyone":
        raise InvalidConfig("--drawn", "--committees conflicts with --drawn, which picks the committees at random: leave one out")
    if option := _first_given("signatures", "executors"):
        raise InvalidConfig("--drawn", f"{option} conflicts with --drawn, which chooses it by the seed: leave one out")


def _reject_network_options(flag: str) -> None:
    """Raise `InvalidConfig` if the command line has an option that `flag` would ignore."""
    if option := _first_given(
        "nodes", "shards", "views", "signatures", "executors", "committees", "messages_per_block", "drawn", "personas"
    ):
        raise InvalidConfig(flag, f"{option} conflicts with {flag}, which draws the network from the seed: leave one out")


def _first_given(*names: str) -> str | None:
    """Return the flag of the first of these parameters that the command line has, or None."""
    context = click.get_current_context()
    flags = {parameter.name: parameter.opts[0] for parameter in context.command.params}
    return next((flags[name] for name in names if context.get_parameter_source(name) is not ParameterSource.DEFAULT), None)

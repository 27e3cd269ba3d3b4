"""`shardnet placement`: shows shard load, gives placement advice and moves contracts."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain, islice
from pathlib import Path
from typing import Any

import click

from primitives.api.load import NetworkLoad
from primitives.api.placement import ContractPair, PlacementAdvice, ShardChoice, SuggestedMove
from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import ADDRESS, CONTRACT, key_option, on_network, open_client, print_json
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.api.placement import advise_placement
from shardnet.client.api.reading import parse
from shardnet.client.format import counted
from shardnet.client.rpc import Client
from shardnet.client.sent.guard import end_preparation, note_sent
from shardnet.cluster.layout import SHARDS_MAX

LIMITS = {"gas": "gas", "inbound": "inbound messages", "calls": "inbound calls"}
"""Display names of the three gas limits that can fill a shard block, keyed by their names in JSON-RPC responses."""
TITLES = ("shard", "load", "fullest limit", "crossing", "split")


class PlacementType(click.ParamType[tuple[str, int]]):
    """Option type for `CONTRACT=SHARD`. Converts it to an address and a shard number."""

    name = "contract=shard"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[str, int]:
        address, found, shard = str(value).partition("=")
        if not found or not shard.isdecimal() or int(shard) >= SHARDS_MAX:
            self.fail(f"{value!r} is not CONTRACT=SHARD: write the contract's address, = and a shard number", param, ctx)
        return CONTRACT.convert(address, param, ctx), int(shard)


@click.group(epilog="Example: shardnet placement show")
def placement() -> None:
    """Show where contracts live, and which shard suits them better. Each command has --json."""


@placement.command(epilog="Example: shardnet placement show")
@on_network
def show(data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the load of each shard, and how much of that load involves other shards."""
    client = open_client(data_dir, node, rpc)
    load, affinity = client.batch([("shard_getLoad", ()), ("shard_getAffinity", ())])
    if as_json:
        print_json({**load, "affinity": affinity})
        return
    click.echo("\n".join(_load_table(parse("shard_getLoad", load, NetworkLoad))))
    pairs = parse("shard_getAffinity", affinity, list[ContractPair])
    apart = [pair for pair in pairs if pair.calls and len({end.shard for end in pair.contracts}) > 1]
    # A step through a contract on all shards is shown only if no call has a contract at its end that could be placed better.
    placeable = [pair for pair in apart if not any(end.everywhere for end in pair.contracts)]
    if apart:
        click.echo(_pair((placeable or apart)[0]))


def _load_table(network: NetworkLoad) -> list[str]:
    total = sum(entry.load.gas for entry in network.shards if entry.load is not None)
    rows = list[tuple[str, ...]]()
    for entry in network.shards:
        load = entry.load
        if load is None:
            rows.append((str(entry.shard), "unknown", "", "", ""))
            continue
        limit = LIMITS.get(load.fullest.limit) or printable(load.fullest.limit)
        rows.append(
            (
                str(entry.shard),
                percent(load.gas, total),
                f"{limit} {percent(load.fullest.gas, load.fullest.max)}",
                percent(load.crossing, load.transactions),
                percent(load.split, load.transactions),
            )
        )
    return aligned([TITLES, *rows])


def _pair(pair: ContractPair) -> str:
    ends = "".join(f"\n  {end.address or 'users'} on shard {end.shard}" for end in pair.contracts)
    ends += "".join(f"\n  through {address}, which is on all shards" for address in pair.through or ())
    delay = "" if pair.milliseconds is None else f", {pair.milliseconds / 1000:.1f} s per call"
    return f"most expensive pair: {counted(pair.calls, 'calls')} per epoch, {pair.gas / 10**6:,.1f} M gas{delay}{ends}"


@placement.command(epilog="Example: shardnet placement advise")
@on_network
def advise(data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """List contracts that would do better on another shard. Nothing is moved.

    To follow the advice, run placement apply with its number, or redeploy the contract on the suggested shard.
    """
    response = open_client(data_dir, node, rpc).call("shard_advisePlacement")
    if as_json:
        print_json(response)
        return
    advice = parse("shard_advisePlacement", response, PlacementAdvice)
    for shard in advice.unknown:
        click.echo(f"The load of shard {shard} is unknown, because no node that runs it answers.")
    if not advice.moves:
        click.echo("No contract would do better on another shard, as far as the load of the last epochs shows.")
    for place, move in enumerate(advice.moves, 1):
        click.echo("\n".join(_advice(place, move)))


def _advice(place: int, move: SuggestedMove) -> list[str]:
    first, *others = move.contracts
    crossing = " to ".join(percent(one.crossing, one.transactions) for one in (move.before, move.after))
    loads = " to ".join("/".join(f"{share:.0f}" for share in shares(one.gas)) for one in (move.before, move.after))
    if first.obstacle:
        title = f"Deploy {first.address} on shard {move.target} instead of shard {first.shard}."
    else:
        title = f"Move {first.address} from shard {first.shard} to shard {move.target}."
    obstacles = [f"   {short(one.address)} cannot move. {printable(one.obstacle)}" for one in move.contracts if one.obstacle]
    if obstacles:
        obstacles.append("   A new deployment starts without the old storage and balances.")
    else:
        title += f" Pays for itself in {counted(move.epochs, 'epochs')}."
    return [
        f"#{place} {title}",
        *(f"   Deploy {one.address} on shard {move.target} too." if one.obstacle else f"   With it moves {one.address}." for one in others),
        *obstacles,
        f"   Crossing: {crossing}. Load: {loads} %.",
        *(f"   Warning for {short(one.contract)}: {printable(one.message)}" for one in move.warnings),
    ]


@placement.command(epilog="Example: shardnet placement choose --uses 0xe7f1725E7734CE288F8367e1Bb143E90bb3F0512")
@click.option("--uses", type=CONTRACT, multiple=True, help="A contract that the new one uses. May be repeated.")
@click.option("--from", "deployer", type=ADDRESS, default="0", show_default=True, help="Account that will deploy it.")
@on_network
def choose(uses: tuple[str, ...], deployer: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Choose the shard for a new contract."""
    response = open_client(data_dir, node, rpc).call("shard_chooseShard", deployer, list(uses))
    if as_json:
        print_json(response)
        return
    choice = parse("shard_chooseShard", response, ShardChoice)
    click.echo(f"shard {choice.shard}, chain id {choice.chain_id}, endpoint {printable(choice.endpoint)}")
    for reason in choice.reasons:
        click.echo(printable(f"  {reason}"))


@placement.command(epilog="Example: shardnet placement simulate --move 0xe7f1725E7734CE288F8367e1Bb143E90bb3F0512=1 --epochs 12")
@click.option("--move", "moves", type=PlacementType(), multiple=True, required=True, help="A contract and its new shard. May be repeated.")
@click.option("--epochs", type=click.IntRange(1, 1000), default=12, show_default=True, help="Newest epochs to replay, as far as recorded.")
@on_network
def simulate(moves: tuple[tuple[str, int], ...], epochs: int, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Replay the recorded load as if contracts were on other shards."""
    from shardnet.apps.placement.replay import replay_moves

    client: Client = open_client(data_dir, node, rpc)
    result = replay_moves(client, moves, epochs)
    if as_json:
        print_json(result.as_json())
        return
    click.echo(f"replayed transactions: {result.recorded.total:,}, blocks: {sum(result.recorded.blocks):,}")
    for title, outcome in (("now", result.now), ("moved", result.moved)):
        total = sum(outcome.gas)
        rows = []
        for shard, (gas, full) in enumerate(zip(outcome.gas, outcome.fullest, strict=True)):
            rows.append((str(shard), percent(gas, total), f"{LIMITS[full.limit]} {percent(full.used, full.most)}"))
        click.echo(
            f"\n{title}: crossing {percent(outcome.crossing, outcome.transactions)}, split "
            f"{percent(outcome.split, outcome.transactions)}, at least {outcome.blocks:.1f} full blocks"
        )
        click.echo("\n".join(aligned([TITLES[:3], *rows])))


@placement.command(epilog="Example: shardnet placement apply 1 --from faucet")
@click.argument("advice", type=click.IntRange(1), metavar="[NUMBER]", required=False)
@click.option("--move", "moves", type=PlacementType(), multiple=True, help="A contract and its new shard, without NUMBER. May be repeated.")
@click.option("--asset", "assets", type=CONTRACT, multiple=True, help="A token to take along, besides those that the contracts use.")
@click.option("--only-assets", is_flag=True, help="Take along only the tokens that --asset names.")
@click.option("--allow-loss", is_flag=True, help="Move even if the contracts hold tokens that cannot follow them.")
@key_option("Owner and creator")
@click.option("--epochs", type=click.IntRange(0, 100), default=3, show_default=True, help="Epochs to wait for the figures after the move.")
@click.option("--timeout", type=FloatRange(0.1, 864_000), default=1800.0, show_default=True, help="Seconds to wait for the move.")
@on_network
@sends(is_resumable=True)
def apply(
    advice: int | None,
    moves: tuple[tuple[str, int], ...],
    assets: tuple[str, ...],
    only_assets: bool,
    allow_loss: bool,
    key: str,
    epochs: int,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Move contracts to another shard, and show the load before and after. Give a NUMBER from placement advise, or use --move."""
    from shardnet.apps.placement.apply import ContractMove, await_epochs

    if (advice is None) != bool(moves):
        raise click.UsageError("NUMBER and --move are both given or both missing: give either a NUMBER from `placement advise` or --move")
    client = open_client(data_dir, node, rpc)
    group, target = _select_move(client, advice, moves)
    before = client.call("shard_getLoad")
    steps = ContractMove(client, key, timeout).steps(group, target, assets, finds_tokens=not only_assets, allow_loss=allow_loss)
    first = list(islice(steps, 1))  # If the move is rejected, fail before printing any figures. All steps may be pruned.
    _print_load(before, "before", as_json)
    print_steps(chain(first, steps), as_json)
    end_preparation()  # Nothing is left to finish, but a repeated NUMBER could start another move.
    note_sent("the move", f"it is complete, and {client.place.command('placement show')} shows the new load")
    if epochs and not as_json:
        click.echo(f"the move is complete; waiting {counted(epochs, 'epochs')} for the new figures, which Ctrl-C skips", err=True)
    await_epochs(client, epochs)
    _print_load(client.call("shard_getLoad"), f"after {counted(epochs, 'more epochs')}" if epochs else "after", as_json)


def _select_move(client: Client, advice: int | None, moves: Sequence[tuple[str, int]]) -> tuple[list[str], int]:
    """Return the contracts to move and their target shard. The user either lists them or picks a suggestion by number."""
    if advice is None:
        if len({shard for _, shard in moves}) > 1:
            raise click.BadParameter("the contracts have different target shards: use one command per target shard", param_hint="'--move'")
        return [address for address, _ in moves], moves[0][1]
    advised = advise_placement(client).moves
    if advice > len(advised):
        if not advised:
            raise UserError("there is no placement advice: name contracts with --move, or try again after more transactions")
        listing = client.place.command("placement advise")
        raise click.BadParameter(f"there is no advice number {advice}: {listing} lists only {len(advised)}", param_hint="'NUMBER'")
    move = advised[advice - 1]
    for contract in move.contracts:
        if contract.obstacle:
            reason = printable(contract.obstacle).removesuffix(".")
            raise UserError(f"{contract.address} cannot move ({reason[:1].lower()}{reason[1:]}): deploy it again on shard {move.target}")
    return [contract.address for contract in move.contracts], int(move.target)


def _print_load(load: dict[str, Any], title: str, as_json: bool) -> None:
    if as_json:
        print_json({"step": "load", "title": title, **load})
    else:
        click.echo("\n".join([f"\n{title}:", *_load_table(parse("shard_getLoad", load, NetworkLoad)), ""]))


def percent(part: float, whole: float) -> str:
    """Format `part` as a percentage of `whole`, or as 0 % if `whole` is zero."""
    return f"{100 * part / whole:.0f} %" if whole else "0 %"


def shares(gas: Sequence[int]) -> list[float]:
    """Convert gas amounts to percentages of their sum."""
    return [100 * amount / (sum(gas) or 1) for amount in gas]


def short(address: str) -> str:
    """Abbreviate an address to its first and last four digits."""
    return f"{address[:6]}…{address[-4:]}"


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Format table rows as lines with left-aligned columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]

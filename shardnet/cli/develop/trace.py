"""`shardnet trace`: prints the call tree of a transaction and its messages, over all shards."""

from __future__ import annotations

import sys
from dataclasses import dataclass
from pathlib import Path

import click

from primitives.support.texts import printable
from shardnet.cli.abi_loading import read_abis, with_verified
from shardnet.cli.options import abi_paths, on_network, open_client, print_json
from shardnet.client.abis.examples import with_example_last
from shardnet.client.hints import CommandTarget
from shardnet.client.traces import mined
from shardnet.client.traces.totals import total_lines
from shardnet.client.traces.tree import Node

full_option = click.option(
    "--full", is_flag=True, help="Show the whole tree, with the routine calls to Inbox and the inner work of adapters."
)
fold_inbox_option = click.option("--fold-inbox", is_flag=True, help="With --full, still hide the routine calls to Inbox.")


@dataclass(frozen=True, slots=True)
class TreeFormat:
    """The options that decide how a call tree is printed. JSON is never folded."""

    as_json: bool
    is_full: bool = False
    folds_inbox: bool = False


@click.command(epilog="Example: shardnet trace 0x5c50...e1f3 --abi out")
@click.argument("name", metavar="HASH")
@full_option
@fold_inbox_option
@abi_paths
@on_network
def trace(
    name: str, full: bool, fold_inbox: bool, abi_paths: tuple[Path, ...], data_dir: Path, node: int, rpc: str | None, as_json: bool
) -> None:
    """Show one call tree over all shards: a transaction, its messages, and their refunds and callbacks.

    HASH is the hash of the transaction, or the id of any of its messages or jobs. Names and errors are decoded with the project's ABIs,
    or with those of the contracts that are verified at the node. The output ends with the gas by shard, and with who has paid what.

    The tree hides the inner work of adapters, and the successful calls to Inbox that authenticate a sender. Each job shows its state and
    its later attempts. JSON always has the whole tree.
    """
    if not mined.is_hash(name):
        raise click.BadParameter(f"{name!r} is not a transaction hash or message id: write 0x and 64 hex digits", param_hint="'HASH'")
    form = TreeFormat(as_json, full, fold_inbox)
    abis = read_abis(abi_paths)
    client = open_client(data_dir, node, rpc)
    abis = with_verified(abis, client)
    tree = mined.trace(client, abis if as_json else with_example_last(abis), name.lower())
    print_tree(tree, form)
    print_token_advice(tree, client.place)


def print_token_advice(tree: Node, place: CommandTarget) -> None:
    """Print the remedy for each failed transfer of a token in a mined tree."""
    from shardnet.client.traces.token_advice import token_advice

    for sentence in token_advice(tree, place):
        click.echo(printable(sentence), err=True)


def print_tree(tree: Node, form: TreeFormat) -> None:
    """Print a call tree, and its totals if it was mined. Characters that the terminal's encoding lacks become question marks."""
    from shardnet.client.traces.folding import folded

    if form.as_json:
        print_json(tree.to_json())
    else:
        lines = list(folded(tree, is_full=form.is_full, folds_inbox=form.folds_inbox).lines())
        if totals := list(total_lines(tree)):
            lines += ["", *totals]
        encoding = sys.stdout.encoding or "utf-8"
        click.echo("\n".join(lines).encode(encoding, "replace").decode(encoding))

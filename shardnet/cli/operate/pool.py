"""`shardnet pool`: lists and drops the pooled transactions of all nodes."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import click

from primitives.errors import UserError
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import AddressType, as_json, data_dir, print_json, require_network, stacked, url_or_file
from shardnet.client.format import counted
from shardnet.cluster.layout import Layout
from shardnet.cluster.pools import Pools

_with_options = stacked(
    click.option("--hash", "hashes", multiple=True, metavar="HASH", help="Only this transaction. May be repeated."),
    click.option("--from", "senders", multiple=True, type=AddressType(), help="Only from this sender. May be repeated."),
    click.option("--to", "targets", multiple=True, type=AddressType(), help="Only to this address. May be repeated."),
    click.option("--slow", is_flag=True, help="Only transactions that have timed out at some node."),
    data_dir,
    click.option(
        "--rpc", metavar="URL", callback=url_or_file, is_eager=True, help="JSON-RPC address of one node (or @FILE), in place of --data-dir."
    ),
    click.option("--node-key", type=UserPath(dir_okay=False, path_type=Path), help="The node.key of the node at --rpc."),
    as_json,
)


@click.group(epilog="Example: shardnet pool list --slow")
def pool() -> None:
    """List and drop the transactions that wait in the pools of all nodes. This needs the nodes' keys from the network's folder."""


@pool.command("list", epilog="Example: shardnet pool list --slow")
@_with_options
def list_(data_dir: Path, rpc: str | None, node_key: Path | None, as_json: bool, **selection: Any) -> None:
    """List the pooled transactions that match all given options."""
    pools = _connect(data_dir, rpc, node_key, selection)
    found, is_complete = pools.list(selection)
    if as_json:
        print_json({"transactions": found, "complete": is_complete and not pools.failures, "failures": pools.failures})
    else:
        for each in found:
            facts = f"from {each['from']}  nonce {each['nonce']}  to {each['to'] or 'a new contract'}  gas {each['gas']:,}"
            causes = "  slow" * each["slow"] + "  waits for room in Outbox" * each["deferred"]
            click.echo(f"shard {each['shard']}  {each['hash']}  {facts}  at {counted(each['nodes'], 'nodes')}{causes}")
        click.echo(counted(len(found), "transactions") + ("" if is_complete else ", and more: narrow the list with --from, --to or --slow"))
        if any(each["deferred"] for each in found) and (limit := pools.message_limit()) is not None:
            click.echo(f"note: Outbox takes {limit.amount} per block: {limit.remedy}", err=True)
    _require_all(pools)


@pool.command(epilog="Example: shardnet pool drop --to 0x5FbDB2315678afecb367f032d93F642f64180aa3")
@_with_options
def drop(data_dir: Path, rpc: str | None, node_key: Path | None, as_json: bool, **selection: Any) -> None:
    """Drop the pooled transactions that match all given options. The nodes then reject them, also from peers."""
    if not any(selection.values()):
        raise click.UsageError("no transactions are selected: give --hash, --from, --to or --slow")
    pools = _connect(data_dir, rpc, node_key, selection)
    dropped = pools.drop(selection)
    if as_json:
        print_json({"dropped": dropped, "failures": pools.failures})
    else:
        click.echo(f"dropped {counted(len(dropped), 'transactions')} at {counted(pools.reached, 'nodes')}")
    _require_all(pools)


def _connect(folder: Path, rpc: str | None, node_key: Path | None, selection: dict[str, Any]) -> Pools:
    for text in selection["hashes"]:
        if not re.fullmatch("0x[0-9a-fA-F]{64}", text):
            raise click.BadParameter(f"{text!r} is not a transaction hash: write 0x and 64 hex digits", param_hint="'--hash'")
    if (rpc is None) != (node_key is None):
        raise click.UsageError("only one of --rpc and --node-key is given: give both, or name the network's folder with --data-dir")
    pools = Pools()
    click.get_current_context().call_on_close(pools.close)
    if rpc is not None and node_key is not None:
        pools.add_node(rpc, node_key)
    else:
        pools.add_network(Layout(folder), require_network(Layout(folder), finds_dev=False))
    return pools


def _require_all(pools: Pools) -> None:
    if pools.failures:
        name, cause = next(iter(pools.failures.items()))
        failed_nodes = ", ".join(pools.failures)
        raise UserError(f"the request to {name} failed: {cause}; fix that, and repeat the command for {failed_nodes}")

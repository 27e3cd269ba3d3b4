"""Output of `shardnet up`: a live table on a terminal, plain lines elsewhere, or JSON."""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import click

from primitives.dev_accounts import COIN, TEST_ACCOUNT_COINS, TEST_MNEMONIC
from primitives.settings.config_text import parse_config
from primitives.support.texts import read_text
from shardnet.cli.operate.next_steps import next_steps
from shardnet.cli.options import print_json
from shardnet.client.format import coins_text, counted, show_gas_price
from shardnet.cluster.accounts.stored import PUBLIC, own_accounts
from shardnet.cluster.fork_options import describe_forks, read_message_limit
from shardnet.cluster.generation.configs import verifying_nodes
from shardnet.cluster.generation.forgery import forgery_fields
from shardnet.cluster.generation.keep import running_keep
from shardnet.cluster.generation.storage import is_development_chain
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.status import NodeStatus
from shardnet.cluster.supervisor import Statuses, SupervisorObserver
from shardnet.cluster.upgrading.adopted import running_upgrade

if TYPE_CHECKING:
    from rich.live import Live
    from rich.table import Table

TABLE_SECONDS = 1.0
"""Refresh interval of the live status table."""
LINE_SECONDS = 10.0
"""Interval between status lines when the output is not a terminal."""


def describe(layout: Layout, options: Options) -> dict[str, Any]:
    """Return a network's endpoints, test accounts, odds of a forged crosslink and settings as JSON. Secret phrases and keys are null."""
    return {
        "data_dir": str(layout.folder),
        "nodes": [
            {
                "index": node,
                "rpc": [
                    {"shard": shard, "url": options.url(node, shard), "chain_id": options.chain_id_base + shard}
                    for shard in range(options.shards)
                ],
                "beacon": options.url(node) + "/beacon",
                "explorer": options.explorer_url(node),
                "metrics": options.metrics_url(node),
                "p2p_port": options.p2p_port + node,
                "peer": layout.peer_address(options, node),
                "keep": running_keep(layout, node),
            }
            for node in options.here
        ],
        **_describe_accounts(layout),
        **forgery_fields(options),
        "verification": bool(verifying_nodes(layout, options)),
    }


def _describe_accounts(layout: Layout) -> dict[str, Any]:
    own = own_accounts(layout)
    accounts = own or PUBLIC
    listed = [
        {
            "index": i,
            "address": account.address,
            "private_key": account.key if own is None else None,
            "coins_per_shard": accounts.balances[account.address.lower()] // COIN,
        }
        for i, account in enumerate(accounts.numbered)
    ]
    return {"mnemonic": TEST_MNEMONIC if own is None else None, "accounts": listed}


def _print_accounts(layout: Layout) -> None:
    own = own_accounts(layout)
    if own is None:
        click.echo(f"\n{TEST_ACCOUNT_COINS:,} coins on every shard, with keys that everybody knows ({TEST_MNEMONIC}):")
    else:
        click.echo(f"\nTest accounts of the network's own mnemonic{f', which is in {layout.accounts}' if own.mnemonic else ''}:")
    for i, account in enumerate((own or PUBLIC).numbered):
        detail = account.key if own is None else f"{coins_text(own.balances[account.address.lower()])} on every shard at genesis"
        click.echo(f"  {i}  {account.address}  {detail}")


def _serves_controls(layout: Layout, options: Options) -> bool:
    if not is_development_chain(layout):
        return False
    setting = parse_config(read_text(layout.config(options.here[0]))).get("dev_controls")
    return own_accounts(layout) is None if setting is None else setting is True


def print_addresses(layout: Layout, options: Options) -> None:
    """Print the endpoints and test accounts of a network."""
    network = describe(layout, options)
    click.echo()
    for node in network["nodes"]:
        for rpc in node["rpc"]:
            click.echo(f"node {node['index']}  shard {rpc['shard']}  {rpc['url']}  chain id {rpc['chain_id']}")
    click.echo(f"beacon chain: {options.url(options.here[0])}/beacon, and at /beacon of every address above")
    for node in network["nodes"]:
        click.echo(f"node {node['index']}  explorer {node['explorer']}  metrics {node['metrics']}")
    for node in network["nodes"]:
        click.echo(f"node {node['index']}  peer address  {node['peer']}")
    _print_accounts(layout)
    upgrade = running_upgrade(layout, options)
    if (limit := read_message_limit(layout.genesis, upgrade)) is not None and not limit.is_default:
        click.echo(f"\n{limit.summary.capitalize()}")
    if forks := describe_forks(layout.genesis, time.time(), upgrade):
        click.echo(f"\n{forks}")
    if _serves_controls(layout, options):
        click.echo(
            "\nDevelopment chain: evm_snapshot, evm_increaseTime, anvil_setBalance and similar methods work "
            "(docs/guide/development-chain.md)"
        )
    click.echo()


def describe_size(layout: Layout, options: Options) -> str:
    """Return a phrase such as `4 nodes with 2 shards in .shardnet`."""
    return f"{counted(len(options.here), 'nodes')} with {counted(options.shards, 'shards')} in {layout.folder}"


def ready_after(options: Options, seconds: float, stop: str) -> str:
    """Return the message that says how long the network took to start, and how to stop it."""
    if options.only is None:
        return f"ready after {seconds:.1f} s; {stop} stops the network"
    return f"started after {seconds:.1f} s, the chains grow once enough machines have started; {stop} stops this machine's nodes"


class JsonDisplay:
    """Prints one JSON object per supervisor event."""

    poll_seconds = None

    def __init__(self, layout: Layout, options: Options) -> None:
        self._layout = layout
        self._options = options

    def polled(self, statuses: Statuses) -> None:
        """Do nothing, because the JSON output does not include the nodes' periodic status."""

    def ready(self, seconds: float) -> None:
        """Print the `ready` event with the network's endpoints and accounts."""
        print_json({"event": "ready", "seconds": round(seconds, 2)} | describe(self._layout, self._options))

    def note(self, sentence: str) -> None:
        """Print a message as a `note` event."""
        print_json({"event": "note", "message": sentence})


class LineDisplay:
    """Prints occasional plain status lines, for output that is not a terminal."""

    poll_seconds = LINE_SECONDS

    def __init__(self, layout: Layout, options: Options) -> None:
        self._layout = layout
        self._options = options
        self._is_ready = False

    def polled(self, statuses: Statuses) -> None:
        """Print one status line per node, once the network is ready."""
        if not self._is_ready:
            return
        for status in statuses:
            if status is not None:
                click.echo(f"node {status.index}  {counted(status.peers, 'peers'):7}  " + "  ".join(_line(status)))
        down = [str(node) for node, status in zip(self._options.here, statuses, strict=True) if status is None]
        if down:
            click.echo(f"no answer from node {', '.join(down)}")

    def ready(self, seconds: float) -> None:
        """Print the network's endpoints and the startup time."""
        self._is_ready = True
        print_addresses(self._layout, self._options)
        click.echo(next_steps(self._layout, self._options, is_detached=False))
        click.echo(ready_after(self._options, seconds, "Ctrl-C"))

    def note(self, sentence: str) -> None:
        click.echo(sentence)


def _line(status: NodeStatus) -> list[str]:
    return [f"{chain.name}: head {chain.head.number} finalized {chain.finalized.number}" for chain in status.chains]


class TableDisplay:
    """Shows a live status table at the bottom of the terminal."""

    poll_seconds = TABLE_SECONDS

    def __init__(self, layout: Layout, options: Options) -> None:
        self._layout = layout
        self._options = options
        self._placeholder = "starting"
        self._live = self._open()

    @staticmethod
    def _open() -> Live:
        from rich.console import Console
        from rich.live import Live

        live = Live(console=Console(), auto_refresh=False)
        live.start()
        return live

    def polled(self, statuses: Statuses) -> None:
        self._live.update(make_table(self._options.here, statuses, self._placeholder), refresh=True)

    def ready(self, seconds: float) -> None:
        """Print the network's endpoints above the status table."""
        self._placeholder = "no answer"
        self._live.stop()
        print_addresses(self._layout, self._options)
        click.echo(next_steps(self._layout, self._options, is_detached=False))
        click.echo(ready_after(self._options, seconds, "Ctrl-C"))
        # Create a new display: a restarted one would reclaim its old height and overwrite the endpoints.
        self._live = self._open()

    def note(self, sentence: str) -> None:
        self._live.console.print(sentence, markup=False, soft_wrap=True)

    def close(self) -> None:
        """Stop updating the status table and leave it on the screen."""
        self._live.stop()


def make_table(names: Sequence[object], statuses: Statuses, placeholder: str = "no answer") -> Table:
    """Build the status table of all nodes and chains. `placeholder` is shown for nodes that do not respond."""
    from rich.table import Column, Table

    heights = [Column(name, overflow="fold") for name in ("head", "safe", "finalized")]
    table = Table(Column("node", no_wrap=True), "chain", *heights, "base fee", "pending", "peers")
    for name, status in zip(map(str, names), statuses, strict=True):
        if status is None:
            table.add_row(name, placeholder)
            continue
        for i, chain in enumerate(status.chains):
            table.add_row(
                name if i == 0 else "",
                chain.name,
                str(chain.head.number),
                str(chain.safe.number),
                str(chain.finalized.number),
                "" if chain.base_fee is None else show_gas_price(chain.base_fee),
                "" if chain.pending is None else str(chain.pending),
                str(status.peers) if i == 0 else "",
            )
    return table


def choose_display(layout: Layout, options: Options, as_json: bool) -> SupervisorObserver:
    """Return the display that suits the output: JSON, a live table or plain lines."""
    if as_json:
        return JsonDisplay(layout, options)
    return TableDisplay(layout, options) if sys.stdout.isatty() else LineDisplay(layout, options)

"""`shardnet audit`: checks that all balances add up to the supply that the beacon chain records."""

from __future__ import annotations

import sys
import time
from pathlib import Path
from typing import Any

import click

from primitives.api.accounts import AccountPage, Supply
from primitives.errors import UserError
from shardnet.cli.options import on_network, open_client, print_json
from shardnet.client.api.accounts import get_accounts_page, get_supply
from shardnet.client.format import coins_text, show_coins
from shardnet.client.rpc import CallRefused, Client, ShardClient

PAGE_ACCOUNTS = 1000
BUSY = -32005
"""The JSON-RPC error code that a busy node returns."""
BUSY_RETRIES_MAX = 60
"""Maximum number of retries of a request to a busy node."""
BUSY_PAUSE_SECONDS = 0.5
"""Pause between retries of a request to a busy node."""
NO_BLOCK = "header not found"
"""A node's error message for a block that it has yet to execute. Its beacon chain may be ahead of its shards."""


@click.command(epilog="Example: shardnet audit --json")
@on_network
def audit(data_dir: Path, node: int, rpc: str | None, as_json: bool) -> int:
    """Add up all accounts of all shards and compare them with the recorded supply."""
    client = open_client(data_dir, node, rpc)
    supply = get_supply(client)
    shards = []
    for number, (recorded, block) in enumerate(zip(supply.shards, supply.crosslinks, strict=True)):
        accounts, total = _sum_accounts(client, number, block.number, show_progress=not as_json)
        shards.append(
            {"shard": number, "block": block.number, "accounts": accounts, "sum": total, "supply": recorded, "ok": total == recorded}
        )
    terms = _add_up(supply)
    is_sound = terms["imbalance"] == 0 and all(shard["ok"] for shard in shards)
    beacon = {"number": supply.beacon.number, "root": supply.beacon.hash}
    if as_json:
        print_json({"ok": is_sound, "beacon": beacon, "shards": [_texts(shard) for shard in shards], "terms": _texts(terms)})
    else:
        _print_report(beacon, shards, terms, is_sound)
    return 0 if is_sound else 1


def _page(client: Client, shard: int, height: int, after: str | None) -> AccountPage:
    """Fetch one page of a shard's accounts, retrying while the node is busy or has not reached the block."""
    for attempt in range(BUSY_RETRIES_MAX + 1):
        try:
            page = get_accounts_page(ShardClient(client, shard), height, after, PAGE_ACCOUNTS)
        except CallRefused as error:
            is_behind = error.message == NO_BLOCK
            if is_behind and attempt == BUSY_RETRIES_MAX:
                raise UserError(f"the node has not reached block {height} of shard {shard}: wait for it, or audit another node") from error
            if not (is_behind or error.code == BUSY) or attempt == BUSY_RETRIES_MAX:
                raise
            time.sleep(BUSY_PAUSE_SECONDS)
        else:
            return page
    raise AssertionError("unreachable: the retry loop ended without a result or an error")


def _sum_accounts(client: Client, shard: int, height: int, show_progress: bool) -> tuple[int, int]:
    """Return the number of accounts on a shard at block `height`, and their total balance in wei."""
    accounts = 0
    total = 0
    after = None
    is_terminal = show_progress and sys.stderr.isatty()
    while True:
        page = _page(client, shard, height, after)
        accounts += page.accounts
        total += page.sum
        if is_terminal:
            click.echo(f"\rshard {shard}: {accounts} accounts", nl=False, err=True)
        if page.next is None:
            break
        if page.next == after:
            raise UserError(
                f"the node returned the same pagination cursor {after} twice for shard {shard}'s accounts: choose another node with --node"
            )
        after = page.next
    if is_terminal:
        click.echo("\r\033[K", nl=False, err=True)
    return accounts, total


def _add_up(supply: Supply) -> dict[str, int]:
    """Itemize the coin supply in wei. The result's `imbalance` is all holdings minus (genesis + issued - burned), and should be 0."""
    holdings = {
        "shards": sum(supply.shards),
        "in_flight": sum(channel.value for channel in supply.in_flight),
        "stakes": supply.stakes,
        "unclaimed": supply.unclaimed,
        "fee_pool": supply.fee_pool,
        "treasury": supply.treasury,
    }
    imbalance = sum(holdings.values()) - (supply.genesis + supply.issued - supply.burned)
    return holdings | {"genesis": supply.genesis, "issued": supply.issued, "burned": supply.burned, "imbalance": imbalance}


def _texts(values: dict[str, Any]) -> dict[str, Any]:
    """Convert wei amounts to strings, because most JSON parsers keep only 53 bits of a number."""
    small = ("shard", "block", "accounts", "ok")
    return {name: value if name in small else str(value) for name, value in values.items()}


def _print_report(beacon: dict[str, Any], shards: list[dict[str, Any]], terms: dict[str, int], is_sound: bool) -> None:
    click.echo(f"as of beacon block {beacon['number']} ({beacon['root']})")
    for shard in shards:
        holders = "1 account holds" if shard["accounts"] == 1 else f"{shard['accounts']} accounts hold"
        verdict = "adds up" if shard["ok"] else f"DOES NOT ADD UP: the beacon chain records {show_coins(shard['supply'])}"
        click.echo(f"shard {shard['shard']} block {shard['block']}: {holders} {coins_text(shard['sum'])}, {verdict}")
    for name in ("shards", "in_flight", "stakes", "unclaimed", "fee_pool", "treasury"):
        click.echo(f"  + {name.replace('_', ' '):10} {show_coins(terms[name])}")
    for sign, name in (("=", "genesis"), ("+", "issued"), ("-", "burned")):
        click.echo(f"  {sign} {name:10} {show_coins(terms[name])}")
    click.echo("everything adds up" if is_sound else f"IT DOES NOT ADD UP: {coins_text(terms['imbalance'])} too many", err=not is_sound)

"""`shardnet audit`: checks that all balances add up to the supply that the beacon chain records."""

from __future__ import annotations

import sys
import time
from pathlib import Path
from typing import Any

import click

from primitives.errors import UserError
from shardnet.cli.options import on_network, open_client, print_json
from shardnet.client.format import show_coins
from shardnet.client.rpc import CallRefused, Client

PAGE_ACCOUNTS = 1000
BUSY = -32005
"""The JSON-RPC error code that a busy node returns."""
BUSY_RETRIES_MAX = 60
"""Maximum number of retries of a request to a busy node."""
BUSY_PAUSE_SECONDS = 0.5
"""Pause between retries of a request to a busy node."""
NO_BLOCK = "header not found"
"""A node's error message for a block that it has yet to execute. Its beacon chain may be ahead of its shards."""
SUPPLY_TRIES_MAX = 10
"""Maximum number of attempts to read the supply and the crosslinks from the same beacon block. A new block in between spoils an attempt."""
_BEACON_TERMS = ("stakes", "unclaimed", "feePool", "treasury")


@click.command(epilog="Example: shardnet audit --json")
@on_network
def audit(data_dir: Path, node: int, rpc: str | None, as_json: bool) -> int:
    """Add up all accounts of all shards and compare them with the recorded supply."""
    client = open_client(data_dir, node, rpc)
    supply, crosslinks = _fetch_supply(client)
    shards = []
    for number, (recorded, crosslink) in enumerate(zip(supply["shards"], crosslinks, strict=True)):
        height = int(crosslink["number"], 16)
        accounts, total = _sum_accounts(client, number, height, show_progress=not as_json)
        shards.append(
            {
                "shard": number,
                "block": height,
                "accounts": accounts,
                "sum": total,
                "supply": int(recorded, 16),
                "ok": total == int(recorded, 16),
            }
        )
    terms = _add_up(supply)
    is_sound = terms["imbalance"] == 0 and all(shard["ok"] for shard in shards)
    beacon = {"number": int(supply["beacon"]["number"], 16), "root": supply["beacon"]["hash"]}
    if as_json:
        print_json({"ok": is_sound, "beacon": beacon, "shards": [_texts(shard) for shard in shards], "terms": _texts(terms)})
    else:
        _print_report(beacon, shards, terms, is_sound)
    return 0 if is_sound else 1


def _fetch_supply(client: Client) -> tuple[dict[str, Any], list[dict[str, Any]]]:
    """Return the recorded supply and the crosslinks, both from the same beacon block."""
    for _ in range(SUPPLY_TRIES_MAX):
        supply, head = client.batch([("shard_getSupply", ()), ("beacon_getHead", ())])
        if supply["beacon"]["hash"] == head["hash"]:
            return supply, head["crosslinks"]
    raise UserError("the beacon chain advanced during each attempt to read it: try again")


def _page(client: Client, shard: int, height: int, after: str | None) -> dict[str, Any]:
    """Fetch one page of a shard's accounts, retrying while the node is busy or has not reached the block."""
    for attempt in range(BUSY_RETRIES_MAX + 1):
        try:
            page: dict[str, Any] = client.batch([("shard_getAccountsPage", (hex(height), after, hex(PAGE_ACCOUNTS)))], f"/shard/{shard}")[0]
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
        accounts += _number(page["accounts"])
        total += _number(page["sum"])
        if is_terminal:
            click.echo(f"\rshard {shard}: {accounts} accounts", nl=False, err=True)
        if page["next"] is None:
            break
        if page["next"] == after:
            raise UserError(
                f"the node returned the same pagination cursor {after} twice for shard {shard}'s accounts: choose another node with --node"
            )
        after = page["next"]
    if is_terminal:
        click.echo("\r\033[K", nl=False, err=True)
    return accounts, total


def _number(value: int | str) -> int:
    return value if isinstance(value, int) else int(value, 16)


def _add_up(supply: dict[str, Any]) -> dict[str, int]:
    """Itemize the coin supply in wei. The result's `imbalance` is all holdings minus (genesis + issued - burned), and should be 0."""
    terms = {
        "shards": sum(int(value, 16) for value in supply["shards"]),
        "in_flight": sum(int(channel["value"], 16) for channel in supply["inFlight"]),
        **{_snake(name): int(supply[name], 16) for name in _BEACON_TERMS},
    }
    total = sum(terms.values())
    sources = {name: int(supply[name], 16) for name in ("genesis", "issued", "burned")}
    return terms | sources | {"imbalance": total - (sources["genesis"] + sources["issued"] - sources["burned"])}


def _snake(name: str) -> str:
    return "".join("_" + letter.lower() if letter.isupper() else letter for letter in name)


def _texts(values: dict[str, Any]) -> dict[str, Any]:
    """Convert wei amounts to strings, because most JSON parsers keep only 53 bits of a number."""
    small = ("shard", "block", "accounts", "ok")
    return {name: value if name in small else str(value) for name, value in values.items()}


def _print_report(beacon: dict[str, Any], shards: list[dict[str, Any]], terms: dict[str, int], is_sound: bool) -> None:
    click.echo(f"as of beacon block {beacon['number']} ({beacon['root']})")
    for shard in shards:
        verdict = "adds up" if shard["ok"] else f"DOES NOT ADD UP: the beacon chain records {show_coins(shard['supply'])}"
        click.echo(
            f"shard {shard['shard']} block {shard['block']}: {shard['accounts']} accounts hold {show_coins(shard['sum'])} coins, {verdict}"
        )
    for name in ("shards", "in_flight", "stakes", "unclaimed", "fee_pool", "treasury"):
        click.echo(f"  + {name.replace('_', ' '):10} {show_coins(terms[name])}")
    for sign, name in (("=", "genesis"), ("+", "issued"), ("-", "burned")):
        click.echo(f"  {sign} {name:10} {show_coins(terms[name])}")
    click.echo(
        "everything adds up" if is_sound else f"IT DOES NOT ADD UP: {show_coins(terms['imbalance'])} coins too many", err=not is_sound
    )

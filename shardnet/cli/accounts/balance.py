"""`shardnet balance`: shows an account's balance on every shard."""

from __future__ import annotations

from pathlib import Path

import click

from shardnet.cli.options import ADDRESS, on_network, open_client, print_json
from shardnet.client.format import show_coins

_FIELDS = {"shard": "shard", "chain_id": "chainId", "wei": "balance", "nonce": "nonce"}
_UNHOSTED = "not hosted by this node or its connected peers"


@click.command(epilog="Example: shardnet balance 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")
@click.argument("address", type=ADDRESS)
@click.option("--tag", type=click.Choice(["latest", "safe", "finalized"]), default="latest", show_default=True, help="Block to read.")
@on_network
def balance(address: str, tag: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the balance of an account on every shard. ADDRESS may be the number of a test account."""
    response = open_client(data_dir, node, rpc).call("shard_getBalances", address, tag)
    entries = [{name: _number(entry[key]) for name, key in _FIELDS.items()} for entry in response["shards"]]
    total = int(response["total"], 16)
    if as_json:
        # Wei amounts are strings, because most JSON parsers keep only 53 bits of a number.
        texts = [None if entry["wei"] is None else str(entry["wei"]) for entry in entries]
        shown = [{**entry, "wei": text} for entry, text in zip(entries, texts, strict=True)]
        print_json({"address": address, "shards": shown, "total": str(total)})
        return
    for entry in entries:
        amount = _UNHOSTED if entry["wei"] is None else f"{show_coins(entry['wei'])} coins, nonce {entry['nonce']}"
        click.echo(f"shard {entry['shard']} (chain id {entry['chain_id']}): {amount}")
    is_partial = any(entry["wei"] is None for entry in entries)
    click.echo(f"total: {show_coins(total)} coins" + (", on the other shards only" if is_partial else ""))


def _number(value: str | None) -> int | None:
    return None if value is None else int(value, 16)

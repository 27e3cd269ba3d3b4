"""`shardnet balance`: shows an account's balance on every shard."""

from __future__ import annotations

from pathlib import Path

import click

from primitives.api.accounts import ShardBalance
from shardnet.cli.options import ADDRESS, on_network, open_client, print_json
from shardnet.client.api.accounts import get_balances
from shardnet.client.format import coins_text

_UNHOSTED = "not hosted by this node or its connected peers"


@click.command(epilog="Example: shardnet balance 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")
@click.argument("address", type=ADDRESS)
@click.option("--tag", type=click.Choice(["latest", "safe", "finalized"]), default="latest", show_default=True, help="Block to read.")
@on_network
def balance(address: str, tag: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the balance of an account on every shard. ADDRESS may be the number of a test account."""
    balances = get_balances(open_client(data_dir, node, rpc), address, tag)
    if as_json:
        print_json({"address": address, "shards": [_as_json(entry) for entry in balances.shards], "total": str(balances.total)})
        return
    for entry in balances.shards:
        amount = _UNHOSTED if entry.balance is None else f"{coins_text(entry.balance)}, nonce {entry.nonce}"
        click.echo(f"shard {entry.shard} (chain id {entry.chain_id}): {amount}")
    is_partial = any(entry.balance is None for entry in balances.shards)
    click.echo(f"total: {coins_text(balances.total)}" + (", on the other shards only" if is_partial else ""))


def _as_json(entry: ShardBalance) -> dict[str, object]:
    # Wei amounts are strings, because most JSON parsers keep only 53 bits of a number.
    wei = None if entry.balance is None else str(entry.balance)
    return {"shard": entry.shard, "chain_id": entry.chain_id, "wei": wei, "nonce": entry.nonce}

"""`shardnet adapter`: deploys an adapter for LayerZero, Hyperlane or ERC-7786 on every shard."""

from __future__ import annotations

from pathlib import Path

import click

from shardnet.cli.accounts.send import timeout_option
from shardnet.cli.options import COINS, key_option, on_network, open_client, print_json
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.adapters.placements import POOL_COINS, STANDARDS, Placement, adapter_text


@click.command(epilog="Example: shardnet adapter layerzero")
@click.argument("standard", type=click.Choice(STANDARDS, case_sensitive=False))
@click.option(
    "--strict/--no-strict",
    default=None,
    help="Use the strict adapter, which behaves as the published contracts do, or the basic one, which accepts more. "
    "The default is strict, unless the network has only the basic adapter.",
)
@click.option("--relayer-gas", is_flag=True, help="Deploy the strict mailbox whose jobs get the gas of Hyperlane's relayer.")
@key_option("Account that pays", default="0")
@click.option("--pool", type=COINS, default=str(POOL_COINS), show_default=True, help="Coins that each shard's pool is filled up to.")
@click.option("--quiet", "-q", is_flag=True, help="Print only the address, for scripts.")
@timeout_option
@on_network
@sends(is_resumable=True)
def adapter(
    standard: str,
    strict: bool | None,
    relayer_gas: bool,
    key: str,
    pool: int,
    quiet: bool,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Deploy an adapter at the same address on every shard, and print its address and ids.

    Applications of the standard take that address as their endpoint, mailbox or gateway.

    The adapter's balance is a pool that pays for its messages. If the network has the adapter already, this only refills its pools.
    """
    from shardnet.client.adapters.deploying import adapter_address, deploy_adapter, describe_adapter, existing_adapters, ids_of, shards_of
    from shardnet.client.adapters.placing import build_of

    build = build_of(Placement(standard, is_strict=strict is not False, has_relayer_gas=relayer_gas))
    client = open_client(data_dir, node, rpc)
    shards = shards_of(client)
    if strict is None and not relayer_gas and not any(existing_adapters(shards, build)):
        basic = build_of(Placement(standard, is_strict=False))
        if any(existing_adapters(shards, basic)):  # The network's applications use it, and need its pools refilled.
            build = basic
            click.echo(f"warning: the network has only the basic {standard} adapter: pass --strict to deploy the strict one", err=True)
    print_steps((step for step in deploy_adapter(client, build, key, pool, timeout) if not quiet), as_json)
    address = adapter_address(shards, build)
    description = describe_adapter(build, address, ids_of(shards[0], address, len(shards)))
    if as_json:
        print_json({"step": "done", **description})
    else:
        click.echo(address if quiet else adapter_text(description))

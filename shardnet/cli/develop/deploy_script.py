"""`shardnet deploy --script`: runs a forge script on one shard. The kit's `runScript` reads its JSON."""

from __future__ import annotations

import click

from shardnet.cli.options import print_json
from shardnet.cli.signals import sigterm_as_interrupt
from shardnet.client.rpc import Client, ShardClient, check_shards
from shardnet.client.scripts.forge import ForgeScript
from shardnet.client.scripts.running import run_script
from shardnet.client.sent.guard import end_preparation


def deploy_script(client: Client, shard: int, script: ForgeScript, sender: str, as_json: bool) -> None:
    """Run a script, and print its contracts."""
    check_shards(client, {"--shard": shard})
    end_preparation()  # A repeated script sends all of its transactions again.
    with sigterm_as_interrupt():
        outcome = run_script(ShardClient(client, shard), client.secret_url(shard), script, sender)
    if as_json:
        contracts = [
            {"name": each.name, "source": each.compiled.source, "address": each.address, "abi": each.compiled.abi}
            for each in outcome.contracts
        ]
        print_json({"step": "done", "contracts": contracts, "transactions": outcome.hashes, "output": outcome.output})
        return
    click.echo(f"transactions sent to shard {shard}: {len(outcome.hashes)}")
    for each in outcome.contracts:
        click.echo(f"{each.name} is at {each.address}")

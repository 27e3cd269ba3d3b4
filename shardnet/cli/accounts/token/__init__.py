"""`shardnet token`: deploys tokens and NFTs, sends them between shards, reclaims them and checks their supply."""

import click

from shardnet.cli.accounts.token import balance, creating, reclaiming, sending


@click.group(
    commands=[creating.deploy, creating.mint, sending.send, reclaiming.reclaim, balance.balance],
    epilog="Example: shardnet token deploy --from 0 --supply 1000000",
)
def token() -> None:
    """Deploy, send and check a token that moves between shards. Each command has --json."""

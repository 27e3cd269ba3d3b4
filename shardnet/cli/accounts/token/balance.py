"""`shardnet token balance`: shows an account's tokens on every shard, and checks the supply."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import click

from shardnet.cli.accounts.token.shared import incomplete_notice, nft_contract
from shardnet.cli.accounts.token.twins import warn_of_different_copies
from shardnet.cli.options import ADDRESS, CONTRACT, on_network, open_client, print_json
from shardnet.client.api.beacon import get_head
from shardnet.client.format import show_coins
from shardnet.client.rpc import Client

if TYPE_CHECKING:
    from shardnet.client.token_contract import Channel, OwnToken, Token


@click.command(epilog="Example: shardnet token balance 0x5FbDB2315678afecb367f032d93F642f64180aa3 0")
@click.argument("contract", metavar="TOKEN", type=CONTRACT)
@click.argument("account", type=ADDRESS)
@on_network
def balance(contract: str, account: str, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> int:
    """Show the tokens of ACCOUNT on every shard, and check the total supply.

    For a consistent total, each shard is read at its latest crosslinked block. The exit code is 1 if the supply does not add up.
    A token on the kit's ShardERC20 has no fixed supply. It fails the check only if more has arrived or returned than was sent.
    """
    from shardnet.client.token_contract import Holding, OwnToken, in_flight
    from shardnet.client.traces.token_advice import reclaim_command

    client = open_client(data_dir, node, rpc)
    blocks = [int(crosslink.number) for crosslink in get_head(client).crosslinks]
    asset, shards = _open_everywhere(client, contract, len(blocks))
    warn_of_different_copies(client, contract, shards)
    zeros = (0,) * len(blocks)
    holdings = [
        asset.holding(shard, len(blocks), block, account) if shard in shards else Holding(shard, block, 0, 0, zeros, zeros, zeros)
        for shard, block in enumerate(blocks)
    ]
    transfers = in_flight(holdings)
    total = sum(each.supply for each in holdings) + sum(transfers.values())
    everything, show = (total, asset.show) if isinstance(asset, OwnToken) else _expected_supply(client, asset, blocks)
    is_sound = total == everything and all(amount >= 0 for amount in transfers.values())
    missing: dict[Channel, int] = {}
    stranded: dict[Channel, int] = {}
    incomplete: list[Channel] = []
    if isinstance(asset, OwnToken):
        missing = asset.missing(account, transfers, dict(enumerate(blocks)))
        unexplained = [channel for channel, amount in transfers.items() if amount > missing.get(channel, 0)]
        stranded, incomplete = _search_stranded(asset, account, unexplained, blocks)
    if as_json:
        shown = [{"shard": e.shard, "block": e.block, "balance": str(e.balance), "supply": str(e.supply)} for e in holdings]
        sums: dict[str, object] = {"balance": str(sum(each.balance for each in holdings)), "total": str(total), "supply": str(everything)}
        if isinstance(asset, OwnToken):
            sums |= {"decimals": asset.decimals, "missing": _by_channel(missing), "unsettled": _by_channel(stranded)}
            sums |= {"complete": not incomplete, "deployed": shards}
        print_json({"ok": is_sound, "token": contract, "account": account, "shards": shown, "inFlight": _by_channel(transfers), **sums})
        return 0 if is_sound else 1
    for each in holdings:
        held = f"{show(each.balance)}, out of a supply of {show(each.supply)}" if each.shard in shards else "the token is not deployed"
        click.echo(f"shard {each.shard}, block {each.block}: {held} there")
    for (a, b), amount in transfers.items():
        click.echo(f"in flight from shard {a} to {b}: {show(amount)}")
        command = reclaim_command(client.place, contract, account, a, b)
        if (a, b) in missing:
            click.echo(f"  the account sent {show(missing[a, b])} of that; if its delivery has failed, run {command}")
        if (a, b) in stranded:
            click.echo(f"  the account sent {show(stranded[a, b])} of that in transfers that failed, as did their callback: run {command}")
        if (a, b) in incomplete:
            click.echo(f"  {incomplete_notice(client, contract, a)}")
    click.echo(f"account: {show(sum(each.balance for each in holdings))}")
    verdict = ", as expected" if is_sound else f", but expected {show(everything)}: do not trust this token"
    if isinstance(asset, OwnToken):
        verdict = "" if is_sound else ", but more has arrived or returned than was sent: do not trust this token"
    click.echo(f"all accounts and transfers in flight: {show(total)}{verdict}")
    return 0 if is_sound else 1


def _search_stranded(asset: OwnToken, account: str, channels: list[Channel], blocks: list[int]) -> tuple[dict[Channel, int], list[Channel]]:
    """Return the units of an account's failed transfers whose callback has failed too, and the channels whose search is incomplete."""
    amounts = Counter[tuple[int, int]]()
    incomplete = []
    for shard in sorted({source for source, _ in channels}):
        to_shards = [destination for source, destination in channels if source == shard]
        found, cut_short = asset.unsettled(account, shard, to_shards, blocks[shard])
        for each in found:
            if each.has_arrived is False:
                amounts[shard, each.to_shard] += each.amount
        incomplete += [(shard, to_shard) for to_shard in cut_short]
    return {channel: amounts[channel] for channel in channels if amounts[channel]}, incomplete


def _by_channel(amounts: dict[Channel, int]) -> list[dict[str, object]]:
    return [{"from": source, "to": destination, "amount": str(amount)} for (source, destination), amount in amounts.items()]


def _open_everywhere(client: Client, contract: str, shard_count: int) -> tuple[Token, list[int]]:
    """Return a token and the shards that have it. Raise `UserError` if their code differs, or if no shard has it."""
    from shardnet.client.token_contract import Token, open_token

    everywhere = list(range(shard_count))
    deployed = list(filter(Token(client, contract).has_code, everywhere))
    asset = open_token(client, contract, min(deployed, default=0))
    asset.require_same_code(deployed or everywhere)
    return asset, deployed


def _expected_supply(client: Client, asset: Token, blocks: list[int]) -> tuple[int, Callable[[int], str]]:
    """Return (a token's expected supply across all shards, a formatter for its amounts). `blocks` has the height to read per shard."""
    if not asset.is_nft():
        return asset.read(0, [("supplyEverywhere",)], hex(blocks[0]))[0], show_coins
    nfts = nft_contract(client, asset.address)
    (home,) = nfts.read(0, [("homeShard",)])
    return nfts.read(home, [("created",)], hex(blocks[home]))[0], str

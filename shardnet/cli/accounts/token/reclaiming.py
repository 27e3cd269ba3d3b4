"""`shardnet token reclaim`: gets back the tokens of failed transfers."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from primitives.errors import UserError
from shardnet.cli.accounts.send import timeout_option
from shardnet.cli.accounts.token.shared import incomplete_notice, token_steps
from shardnet.cli.options import ADDRESS, CONTRACT, SHARD, key_option, on_network, open_client, print_json, shard_of_url
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.outbox import CALLBACK_QUOTE_PERCENT, SourceTransaction
from shardnet.client.rpc import Client, check_shards
from shardnet.client.sender import NotCompleted, load_account
from shardnet.client.tracker import Rejected, TransactionRequest

if TYPE_CHECKING:
    pass


@click.command(epilog="Example: shardnet token reclaim 0x5FbDB2315678afecb367f032d93F642f64180aa3 --from 0 --to-shard 1")
@click.argument("contract", metavar="TOKEN", type=CONTRACT)
@key_option("Account that pays the fee")
@click.option("--owner", type=ADDRESS, help="Account that sent the tokens, and gets them back. The default is that of --from.")
@shard_of_url("Shard that the tokens left.")
@click.option("--to-shard", type=SHARD, required=True, help="Shard on which they failed to arrive.")
@timeout_option
@on_network
@sends(is_resumable=True)
def reclaim(
    contract: str,
    key: str,
    owner: str | None,
    shard: int,
    to_shard: int,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Get back the tokens of failed transfers, for a token on the kit's ShardERC20.

    It also settles the owner's transfers whose callback has failed. The exit code is 1 if the token refuses that for one of them.
    """
    from shardnet.client.token_contract import OwnToken, open_token

    if shard == to_shard:
        raise click.BadParameter("this is the shard that the tokens left: name their destination", param_hint="'--to-shard'")
    client = open_client(data_dir, node, rpc)
    check_shards(client, {"--shard": shard, "--to-shard": to_shard})
    asset = open_token(client, contract, shard)
    if not isinstance(asset, OwnToken):
        remedy = "check the address; a standard token returns failed transfers by itself"
        raise UserError(f"there is no token with `reclaim` at {contract} on shard {shard}: {remedy}")
    owner = owner or str(load_account(key).address)
    transfers, cut_short = asset.unsettled(owner, shard, [to_shard])
    waiting = [each for each in transfers if each.has_arrived is not None]
    settled = [each for each in waiting if _settle(client, key, contract, shard, each.id, timeout, as_json)]
    (before,) = asset.read(shard, [("returnedTo", to_shard, owner)])
    if asset.missing(owner, [(shard, to_shard)]):
        fee = asset.quote(shard, to_shard, "quoteReclaim") * CALLBACK_QUOTE_PERCENT // 100
        through = SourceTransaction(bytes.fromhex(contract[2:]), fee, asset.interface.call("reclaim", (to_shard, owner)))
        wanted = TransactionRequest(
            key=key, to=contract, value=0, shard=shard, to_shard=to_shard, data=b"", wait="finalized", through=through
        )
        print_steps(token_steps(client, wanted, timeout), as_json)
    amount = asset.read(shard, [("returnedTo", to_shard, owner)])[0] - before
    amount += sum(each.amount for each in settled if not each.has_arrived)
    pending = sum(each.amount for each in transfers if each.has_arrived is None)
    # Transfers beyond the search hold no tokens if none are under way at all.
    is_complete = not cut_short or not asset.under_way(shard, to_shard)
    if as_json:
        outcome = {"amount": str(amount), "settled": [each.id for each in settled], "pending": str(pending), "complete": is_complete}
        print_json({"step": "reclaimed", "owner": owner, "shard": shard, **outcome})
    else:
        lines = [f"settled {each.id}, whose tokens had {'' if each.has_arrived else 'not '}arrived" for each in settled]
        lines += [f"{owner} has {asset.show(amount)} of the token back on shard {shard}"] if amount else []
        lines += [f"transfers of {asset.show(pending)} still wait for their callback: run this again if that fails"] if pending else []
        lines += [] if is_complete else [incomplete_notice(client, contract, shard)]
        if lines or not waiting:
            nothing = f"nothing to reclaim: all that {owner} sent from shard {shard} to {to_shard} has arrived or come back"
            click.echo("\n".join(lines) or nothing)
    if len(settled) < len(waiting):
        raise NotCompleted(f"{len(waiting) - len(settled)} of {len(waiting)} transfers could not be settled: the warnings show why")


def _settle(client: Client, key: str, contract: str, shard: int, message_id: str, timeout: float, as_json: bool) -> bool:
    """Settle a transfer. If the token refuses, warn and return False, so that one transfer does not hold up the others."""
    from shardnet.client.abis.token_base import TOKEN_BASE

    through = SourceTransaction(bytes.fromhex(contract[2:]), 0, TOKEN_BASE.artefact().encode_call("settle", bytes.fromhex(message_id[2:])))
    wanted = TransactionRequest(key=key, to=contract, value=0, shard=shard, to_shard=shard, data=b"", wait="finalized", through=through)
    advice = "remove that cause and try again; if the sender's notice always reverts, the sender must call settleWithoutNotice"
    try:
        print_steps(token_steps(client, wanted, timeout, advice), as_json)
    except Rejected as error:
        click.echo(f"warning: {message_id} is not settled: {error}", err=True)
        return False
    return True

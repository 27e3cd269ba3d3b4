"""`shardnet token send`: sends tokens or an NFT to another shard."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import click

from primitives.errors import UserError
from shardnet.cli.accounts.recipients import allow_loss_option, require_no_contract_elsewhere
from shardnet.cli.accounts.send import timeout_option, wait_option
from shardnet.cli.accounts.token.shared import nft_contract, token_steps
from shardnet.cli.accounts.token.twins import require_equal_copies
from shardnet.cli.options import ADDRESS, CONTRACT, SHARD, TOKENS, key_option, on_network, open_client, shard_of_url
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.outbox import CALLBACK_QUOTE_PERCENT, SourceTransaction
from shardnet.client.rpc import Client, ShardClient, check_shards
from shardnet.client.sender import NotCompleted, load_account
from shardnet.client.tracker import ADVICE, Step, TransactionRequest

if TYPE_CHECKING:
    from shardnet.client.token_contract import Token


@click.command(epilog="Example: shardnet token send 0x5FbDB2315678afecb367f032d93F642f64180aa3 --from 0 --to 1 --amount 2.5 --to-shard 1")
@click.argument("contract", metavar="TOKEN", type=CONTRACT)
@key_option()
@click.option("--to", type=ADDRESS, required=True, help="Address, or number of a test account.")
@click.option("--amount", "--value", type=TOKENS, metavar="TOKENS", help="Amount, like 1.5.")
@click.option("--id", "number", type=click.IntRange(1, 2**256 - 1), help="Id of an NFT, in place of --amount.")
@shard_of_url("Shard that the tokens leave.")
@click.option("--to-shard", type=SHARD, required=True, help="Shard that the tokens arrive on.")
@allow_loss_option
@wait_option("Only finalized also waits for the tokens to arrive on the other shard.", default="finalized")
@timeout_option
@on_network
@sends()
def send(
    contract: str,
    key: str,
    to: str,
    amount: int | None,
    number: int | None,
    shard: int,
    to_shard: int,
    allow_loss: bool,
    wait: str,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Send tokens to an account on another shard, and print each step."""
    from shardnet.client.token_contract import OwnToken, open_token
    from shardnet.client.traces.token_advice import reclaim_command

    if (amount is None) == (number is None):
        raise click.UsageError("--amount and --id are both given or both missing: give either --amount for a token or --id for an NFT")
    if amount == 0:
        raise click.BadParameter("the amount is 0: send more than 0", param_hint="'--amount'")
    if shard == to_shard:
        remedy = "name another shard, or use `send` to call the token's own transfer function"
        raise click.BadParameter(f"the tokens are on this shard already: {remedy}", param_hint="'--to-shard'")
    client = open_client(data_dir, node, rpc)
    check_shards(client, {"--shard": shard, "--to-shard": to_shard})
    asset = open_token(client, contract, shard) if number is None else nft_contract(client, contract)
    asset.require_same_code([shard, to_shard])
    require_equal_copies(client, contract, [shard, to_shard])
    if number is None and asset.is_nft():
        raise UserError(f"{contract} is an NFT contract: name the NFT with --id")
    holder = str(load_account(key).address)
    if amount is not None:
        amount = asset.units(amount)
        (owned,) = asset.read(shard, [("balanceOf", holder)])
        if owned < amount:
            command = client.place.command(f"token balance {contract} {holder}")
            balance = asset.show(owned)
            raise UserError(f"{holder} has {balance} of the token on shard {shard}: send less, or check other shards with {command}")
    elif number is not None:
        asset.require_sendable(shard, number, holder)
    if not allow_loss:
        _check_recipient(client, asset, to, to_shard, is_nft=number is not None)
    price = asset.quote(shard, to_shard)
    data = asset.interface.call("sendTo", (to_shard, to, amount if number is None else number))
    through = SourceTransaction(bytes.fromhex(contract[2:]), price * CALLBACK_QUOTE_PERCENT // 100, data)
    wanted = TransactionRequest(key=key, to=contract, value=0, shard=shard, to_shard=to_shard, data=b"", wait=wait, through=through)
    steps = token_steps(client, wanted, timeout)
    if isinstance(asset, OwnToken):
        steps = _with_way_back(steps, reclaim_command(client.place, contract, holder, shard, to_shard))
    print_steps(steps, as_json)


def _check_recipient(client: Client, asset: Token, to: str, to_shard: int, *, is_nft: bool) -> None:
    """Raise UserError if tokens that a plain `sendTo` mints to the account `to` on `to_shard` would probably be lost."""
    from shard.contracts.library import TAKING_INCOME, library_name
    from shardnet.client.token_contract import OwnToken

    override = "or add --allow-loss to send anyway"
    if to.lower() == asset.address.lower():
        raise UserError(f"{to} is the token itself, which cannot spend tokens: check --to, {override}")
    require_no_contract_elsewhere(client, to, to_shard)
    code = bytes.fromhex(ShardClient(client, to_shard).call("eth_getCode", to, "pending")[2:])
    name = library_name(code)
    if name and (is_nft or name not in TAKING_INCOME):
        problem = f"{to} is the library's {name} contract, which can never return {'an NFT' if is_nft else 'tokens'} sent this way"
        raise UserError(f"{problem}: send to your own account on shard {to_shard} and call the contract from there, {override}")
    if isinstance(asset, OwnToken) and asset.is_hooked(code):
        problem = f"{to} has a hook for tokens, but this command calls none, so the contract may never count or return them"
        raise UserError(f"{problem}: call the token's sendAndCall with `send`, {override}")


def _with_way_back(steps: Iterator[Step], command: str) -> Iterator[Step]:
    """Yield the steps of a `sendTo` without a callback. Unless it is seen to arrive, name the `command` that returns its tokens."""
    seen = set()
    advice = f"get the tokens back with {command}"
    try:
        for step in steps:
            seen.add(step.name)
            yield step
    except NotCompleted as error:
        if "included" not in seen or "called" in seen:
            raise
        raise NotCompleted(f"{error}; {'' if 'failed' in seen else 'if the delivery fails, '}{advice}") from error
    if "called" not in seen:
        yield Step(ADVICE, f"if the delivery fails, {advice}")

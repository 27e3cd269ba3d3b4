"""`shardnet token`: deploys tokens and NFTs, sends them between shards, reclaims them and checks their supply."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import click

from node.emulation import emulated_artefact
from primitives.errors import UserError
from shardnet.cli.accounts.send import WAIT_HELP, timeout_option
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import ADDRESS, CONTRACT, SENDER, SHARD, TOKENS, on_network, open_client, print_json
from shardnet.cli.steps import print_steps
from shardnet.cli.warnings import read_abis, with_verified
from shardnet.client.format import show_coins
from shardnet.client.outbox import CALLBACK_QUOTE_PERCENT, SourceTransaction
from shardnet.client.rpc import Client, check_shards
from shardnet.client.sender import NotCompleted, load_account
from shardnet.client.tracker import ADVICE, Rejected, Step, TransactionRequest, TransactionTracker

if TYPE_CHECKING:
    from shardnet.client.token_contract import Token

_REVERT_ADVICE = "the token's own code refused, so remove that cause, such as a pause, and try again"


@click.group(epilog="Example: shardnet token deploy --from 0 --supply 1000000")
def token() -> None:
    """Deploy, send and check a token that moves between shards. Each command has --json."""


@token.command(epilog="Example: shardnet token deploy --from 0 --name Pebble --symbol PBL --supply 1000000")
@click.option("--from", "key", type=SENDER, required=True, help="Secret key or number of the test account that pays and gets all tokens.")
@click.option("--name", default="Pebble", show_default=True, help="Name, at most 32 bytes.")
@click.option("--symbol", default="PBL", show_default=True, help="Symbol, at most 8 bytes.")
@click.option("--supply", type=TOKENS, metavar="TOKENS", default="1000000", show_default=True, help="Total supply, like 1000.5.")
@click.option("--nft", is_flag=True, help="Deploy an ERC-721 contract; create NFTs with token mint.")
@click.option(
    "--royalty",
    type=FloatRange(0, 100),
    metavar="PERCENT",
    help="With --nft: share of each sale that markets are asked to pay to the deployer. Such NFTs can also be lent (ERC-4907).",
)
@click.option("--shard", type=SHARD, default=0, show_default=True, help="Home shard, where the tokens are created.")
@timeout_option
@on_network
def deploy(
    key: str,
    name: str,
    symbol: str,
    supply: int,
    nft: bool,
    royalty: float | None,
    shard: int,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Deploy a token at the same address on every shard."""
    from shard.contracts.artefacts import artefact
    from shardnet.client.token_contract import Token
    from shardnet.client.token_deploy import deploy_everywhere, is_interrupted

    for option, text, most in (("--name", name, 32), ("--symbol", symbol, 8)):
        if len(text.encode()) > most:
            raise click.BadParameter(f"{text!r} is longer than {most} bytes: choose a shorter one", param_hint=f"'{option}'")
    if not supply and not nft:
        raise click.BadParameter("the supply is 0, and cannot be raised after deployment: give more than 0", param_hint="'--supply'")
    if royalty is not None and not nft:
        raise click.BadParameter("only NFTs have a royalty: add --nft, or leave out --royalty", param_hint="'--royalty'")
    client = open_client(data_dir, node, rpc)
    shards = check_shards(client, {"--shard": shard})
    first_chain = int(client.batch([("eth_chainId", ())], "/shard/0")[0], 16)
    holder = (load_account(key).address, shard, first_chain)
    if royalty is not None:
        data = artefact("kit/nft").creation((name, symbol, *holder, holder[0], round(100 * royalty)))
    else:
        kind, arguments = ("nft", (name, symbol, *holder)) if nft else ("token", (name, symbol, supply, *holder))
        # The address depends on the code, so a deployment that an earlier release has started needs that release's code.
        released = artefact(f"{kind}_v1").creation(arguments)
        data = released if is_interrupted(client, key, released, shards) else artefact(emulated_artefact(kind)).creation(arguments)
    addresses = []
    for step in print_steps(deploy_everywhere(client, key, data, shards, timeout), client.place, as_json):
        addresses += [str(step.details["address"])] if step.name == "deployed" else []
    Token(client, addresses[0]).require_same_code(list(range(shards)))
    if not as_json:
        click.echo(f"it is {addresses[0]} on every shard; next:")
        moving = f"token send {addresses[0]} --from KEY --to 1 --amount 5 --shard {shard} --to-shard SHARD"
        click.echo("  " + client.place.command(f"token mint {addresses[0]} --from KEY --to 1 --uri URI" if nft else moving))


@token.command(epilog="Example: shardnet token mint 0x5FbDB2315678afecb367f032d93F642f64180aa3 --from 0 --to 1 --uri ipfs://stone")
@click.argument("contract", metavar="NFT", type=CONTRACT)
@click.option("--from", "key", type=SENDER, required=True, help="Secret key or number of the test account that deployed the contract.")
@click.option("--to", type=ADDRESS, required=True, help="Owner: address, or number of a test account.")
@click.option("--uri", default="", help="URI of the NFT's description, at most 256 bytes.")
@timeout_option
@on_network
def mint(contract: str, key: str, to: str, uri: str, timeout: float, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Create an NFT on its home shard and print its id."""
    if len(uri.encode()) > 256:
        raise click.BadParameter("the URI is longer than 256 bytes: choose a shorter one", param_hint="'--uri'")
    client = open_client(data_dir, node, rpc)
    nfts = _nft_contract(client, contract)
    (home,) = nfts.read(0, [("homeShard",)])
    (minter,) = nfts.read(home, [("minter",)])
    if minter != int(load_account(key).address, 16):
        raise UserError(f"only the deployer 0x{minter:040x} can create NFTs of {contract}: name its key with --from")
    through = SourceTransaction(bytes.fromhex(contract[2:]), 0, nfts.interface.call("mint", (to, uri)))
    creation = TransactionRequest(key=key, to=contract, value=0, shard=home, to_shard=home, data=b"", wait="safe", through=through)
    steps = print_steps(TransactionTracker(client, creation, timeout).steps(), client.place, as_json)
    receipt = client.batch([("eth_getTransactionReceipt", (steps[0].details["hash"],))], f"/shard/{home}")[0]
    number = int(next(log for log in receipt["logs"] if log["address"].lower() == contract.lower())["topics"][3], 16)
    if as_json:
        print_json({"step": "created", "id": str(number), "shard": home})
    else:
        click.echo(f"it is number {number}; its owner moves it with:")
        click.echo("  " + client.place.command(f"token send {contract} --from KEY --to 1 --id {number} --shard {home} --to-shard SHARD"))


@token.command(epilog="Example: shardnet token send 0x5FbDB2315678afecb367f032d93F642f64180aa3 --from 0 --to 1 --amount 2.5 --to-shard 1")
@click.argument("contract", metavar="TOKEN", type=CONTRACT)
@click.option("--from", "key", type=SENDER, required=True, help="Secret key, or number of a test account.")
@click.option("--to", type=ADDRESS, required=True, help="Address, or number of a test account.")
@click.option("--amount", "--value", type=TOKENS, metavar="TOKENS", help="Amount, like 1.5.")
@click.option("--id", "number", type=click.IntRange(1, 2**256 - 1), help="Id of an NFT, in place of --amount.")
@click.option("--shard", type=SHARD, default=0, show_default=True, help="Shard that the tokens leave.")
@click.option("--to-shard", type=SHARD, required=True, help="Shard that the tokens arrive on.")
@click.option("--wait", type=click.Choice(["included", "safe", "finalized"]), default="finalized", show_default=True, help=WAIT_HELP)
@timeout_option
@on_network
def send(
    contract: str,
    key: str,
    to: str,
    amount: int | None,
    number: int | None,
    shard: int,
    to_shard: int,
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
    asset = open_token(client, contract, shard) if number is None else _nft_contract(client, contract)
    asset.require_same_code([shard, to_shard])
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
    price = asset.quote(shard, to_shard)
    data = asset.interface.call("sendTo", (to_shard, to, amount if number is None else number))
    through = SourceTransaction(bytes.fromhex(contract[2:]), price * CALLBACK_QUOTE_PERCENT // 100, data)
    wanted = TransactionRequest(key=key, to=contract, value=0, shard=shard, to_shard=to_shard, data=b"", wait=wait, through=through)
    steps = _steps(client, wanted, timeout)
    if isinstance(asset, OwnToken):
        if asset.is_hooked(to_shard, to):
            problem = f"{to} has a hook for tokens, but this command calls none, so the contract may never count or return them"
            click.echo(f"warning: {problem}: to pay it, call the token's sendAndCall with `send`", err=True)
        steps = _with_way_back(steps, reclaim_command(client.place, contract, holder, shard, to_shard))
    print_steps(steps, client.place, as_json)


@token.command(epilog="Example: shardnet token reclaim 0x5FbDB2315678afecb367f032d93F642f64180aa3 --from 0 --to-shard 1")
@click.argument("contract", metavar="TOKEN", type=CONTRACT)
@click.option("--from", "key", type=SENDER, required=True, help="Secret key or number of the test account that pays the fee.")
@click.option("--owner", type=ADDRESS, help="Account that sent the tokens, and gets them back. The default is that of --from.")
@click.option("--shard", type=SHARD, default=0, show_default=True, help="Shard that the tokens left.")
@click.option("--to-shard", type=SHARD, required=True, help="Shard on which they failed to arrive.")
@timeout_option
@on_network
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
    transfers, is_complete = asset.unsettled(owner, shard, to_shard)
    waiting = [each for each in transfers if each.has_arrived is not None]
    settled = [each for each in waiting if _settle(client, key, contract, shard, each.id, timeout, as_json)]
    (before,) = asset.read(shard, [("returnedTo", to_shard, owner)])
    if asset.missing(owner, shard, to_shard):
        fee = asset.quote(shard, to_shard, "quoteReclaim") * CALLBACK_QUOTE_PERCENT // 100
        through = SourceTransaction(bytes.fromhex(contract[2:]), fee, asset.interface.call("reclaim", (to_shard, owner)))
        wanted = TransactionRequest(
            key=key, to=contract, value=0, shard=shard, to_shard=to_shard, data=b"", wait="finalized", through=through
        )
        print_steps(_steps(client, wanted, timeout), client.place, as_json)
    amount = asset.read(shard, [("returnedTo", to_shard, owner)])[0] - before
    amount += sum(each.amount for each in settled if not each.has_arrived)
    pending = sum(each.amount for each in transfers if each.has_arrived is None)
    # Transfers beyond the search hold no tokens if none are under way at all.
    is_complete = is_complete or not asset.under_way(shard, to_shard)
    if as_json:
        outcome = {"amount": str(amount), "settled": [each.id for each in settled], "pending": str(pending), "complete": is_complete}
        print_json({"step": "reclaimed", "owner": owner, "shard": shard, **outcome})
    else:
        lines = [f"settled {each.id}, whose tokens had {'' if each.has_arrived else 'not '}arrived" for each in settled]
        lines += [f"{owner} has {asset.show(amount)} of the token back on shard {shard}"] if amount else []
        lines += [f"transfers of {asset.show(pending)} still wait for their callback: run this again if that fails"] if pending else []
        lines += [] if is_complete else [_incomplete(client, contract, shard)]
        if lines or not waiting:
            nothing = f"nothing to reclaim: all that {owner} sent from shard {shard} to {to_shard} has arrived or come back"
            click.echo("\n".join(lines) or nothing)
    if len(settled) < len(waiting):
        raise NotCompleted(f"{len(waiting) - len(settled)} of {len(waiting)} transfers could not be settled: the warnings show why")


@token.command(epilog="Example: shardnet token balance 0x5FbDB2315678afecb367f032d93F642f64180aa3 0")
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
    blocks = [int(crosslink["number"], 16) for crosslink in client.call("beacon_getHead")["crosslinks"]]
    asset, shards = _open_everywhere(client, contract, len(blocks))
    zeros = (0,) * len(blocks)
    holdings = [
        asset.holding(shard, len(blocks), block, account) if shard in shards else Holding(shard, block, 0, 0, zeros, zeros, zeros)
        for shard, block in enumerate(blocks)
    ]
    transfers = in_flight(holdings)
    total = sum(each.supply for each in holdings) + sum(transfers.values())
    everything, show = (total, asset.show) if isinstance(asset, OwnToken) else _expected_supply(client, asset, blocks)
    is_sound = total == everything and all(amount >= 0 for amount in transfers.values())
    missing = {}
    searches = {}
    if isinstance(asset, OwnToken):
        missing = {(a, b): own for a, b in transfers if (own := asset.missing(account, a, b, (hex(blocks[a]), hex(blocks[b]))))}
        searches = {(a, b): asset.unsettled(account, a, b, blocks[a]) for a, b in transfers if transfers[a, b] > missing.get((a, b), 0)}
    stranded = {ends: own for ends, (found, _) in searches.items() if (own := sum(e.amount for e in found if e.has_arrived is False))}
    incomplete = [ends for ends, (_, is_complete) in searches.items() if not is_complete]
    if as_json:
        shown = [{"shard": e.shard, "block": e.block, "balance": str(e.balance), "supply": str(e.supply)} for e in holdings]
        sums: dict[str, object] = {"balance": str(sum(each.balance for each in holdings)), "total": str(total), "supply": str(everything)}
        if isinstance(asset, OwnToken):
            sums |= {"decimals": asset.decimals, "missing": _by_channel(missing), "unsettled": _by_channel(stranded)}
            sums |= {"complete": not incomplete, "deployed": shards}
        print_json({"ok": is_sound, "token": contract, "account": account, "shards": shown, "inFlight": _by_channel(transfers), **sums})
        return 0 if is_sound else 1
    for each in holdings:
        held = f"{show(each.balance)} of {show(each.supply)}" if each.shard in shards else "the token is not deployed"
        click.echo(f"shard {each.shard}, block {each.block}: {held} there")
    for (a, b), amount in transfers.items():
        click.echo(f"in flight from shard {a} to {b}: {show(amount)}")
        command = reclaim_command(client.place, contract, account, a, b)
        if (a, b) in missing:
            click.echo(f"  the account sent {show(missing[a, b])} of that; if its delivery has failed, run {command}")
        if (a, b) in stranded:
            click.echo(f"  the account sent {show(stranded[a, b])} of that in transfers that failed, as did their callback: run {command}")
        if (a, b) in incomplete:
            click.echo(f"  {_incomplete(client, contract, a)}")
    click.echo(f"account: {show(sum(each.balance for each in holdings))}")
    verdict = ", as expected" if is_sound else f", but expected {show(everything)}: do not trust this token"
    if isinstance(asset, OwnToken):
        verdict = "" if is_sound else ", but more has arrived or returned than was sent: do not trust this token"
    click.echo(f"all accounts and transfers in flight: {show(total)}{verdict}")
    return 0 if is_sound else 1


def _by_channel(amounts: dict[tuple[int, int], int]) -> list[dict[str, object]]:
    return [{"from": source, "to": destination, "amount": str(amount)} for (source, destination), amount in amounts.items()]


def _open_everywhere(client: Client, contract: str, shard_count: int) -> tuple[Token, list[int]]:
    """Return a token and the shards that have it. Raise `UserError` if their code differs, or if one lacks a standard token."""
    from shardnet.client.token_contract import OwnToken, Token, open_token

    everywhere = list(range(shard_count))
    deployed = list(filter(Token(client, contract).has_code, everywhere))
    asset = open_token(client, contract, min(deployed, default=0))
    shards = deployed if isinstance(asset, OwnToken) else everywhere
    asset.require_same_code(shards)
    return asset, shards


def _steps(client: Client, request: TransactionRequest, timeout: float, advice: str = _REVERT_ADVICE) -> Iterator[Step]:
    """Send a token's transaction and yield its steps. Errors are decoded with the project's ABIs and the verified ones."""
    abis = cache(lambda: with_verified(read_abis(()), client))
    return TransactionTracker(client, replace(request, revert_advice=advice), timeout, abis).steps()


def _settle(client: Client, key: str, contract: str, shard: int, message_id: str, timeout: float, as_json: bool) -> bool:
    """Settle a transfer. If the token refuses, warn and return False, so that one transfer does not hold up the others."""
    from shardnet.client.abis.token_base import TOKEN_BASE

    through = SourceTransaction(bytes.fromhex(contract[2:]), 0, TOKEN_BASE.artefact().encode_call("settle", bytes.fromhex(message_id[2:])))
    wanted = TransactionRequest(key=key, to=contract, value=0, shard=shard, to_shard=shard, data=b"", wait="finalized", through=through)
    advice = "remove that cause and try again; if the sender's notice always reverts, the sender must call settleWithoutNotice"
    try:
        print_steps(_steps(client, wanted, timeout, advice), client.place, as_json)
    except Rejected as error:
        click.echo(f"warning: {message_id} is not settled: {error}", err=True)
        return False
    return True


def _incomplete(client: Client, contract: str, shard: int) -> str:
    from shardnet.client.traces.token_advice import settle_command

    command = settle_command(client.place, contract, shard, "MESSAGE_ID")
    return f"only the latest transfers were searched for failed callbacks: settle an older one with {command}"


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


def _nft_contract(client: Client, contract: str) -> Token:
    """Return the NFT contract at this address. Raise `UserError` if it is not one."""
    from shardnet.client.token_contract import Token

    nfts = Token(client, contract, "nft")
    if not nfts.is_nft():
        raise UserError(f"{contract} is not an NFT contract: send ordinary tokens with --amount, or deploy NFTs with `token deploy --nft`")
    return nfts


def _expected_supply(client: Client, asset: Token, blocks: list[int]) -> tuple[int, Callable[[int], str]]:
    """Return (a token's expected supply across all shards, a formatter for its amounts). `blocks` has the height to read per shard."""
    if not asset.is_nft():
        return asset.read(0, [("supplyEverywhere",)], hex(blocks[0]))[0], show_coins
    nfts = _nft_contract(client, asset.address)
    (home,) = nfts.read(0, [("homeShard",)])
    return nfts.read(home, [("created",)], hex(blocks[home]))[0], str

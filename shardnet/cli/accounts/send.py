"""`shardnet send` and `shardnet faucet`: send a transaction, a cross-shard message or test coins, and track it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

import click
from click.decorators import FC

from primitives.dev_accounts import GRANT_WEI
from primitives.errors import UserError
from shardnet.cli.abi_loading import read_abis, with_verified
from shardnet.cli.accounts.recipients import allow_loss_option, checked_request
from shardnet.cli.accounts.send_trace import follow_and_trace, print_advice
from shardnet.cli.develop.function_calls import CommandWithValues, Target, encode_call, is_by_name, split_address
from shardnet.cli.develop.trace import TreeFormat, fold_inbox_option, full_option, print_tree
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import ADDRESS, COINS, SHARD, abi_paths, key_option, on_network, open_client, shard_of_url
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.abis import Abis
from shardnet.client.abis.examples import with_example_last
from shardnet.client.abis.signatures import BadCall
from shardnet.client.api.network import is_rollup
from shardnet.client.api.parameters import get_parameters
from shardnet.client.hints import own_command
from shardnet.client.outbox import GAS_MIN, Call
from shardnet.client.rpc import Client
from shardnet.client.sender import load_account
from shardnet.client.traces.simulated import has_failure, simulation_tree
from shardnet.client.tracker import TransactionRequest, TransactionTracker

timeout_option = click.option("--timeout", type=FloatRange(0.1, 86_400), default=120.0, show_default=True, help="Seconds to wait.")


def wait_option(more_help: str = "", default: str = "included") -> Callable[[FC], FC]:
    """Return the option --wait. `more_help` says what else the command waits for with `finalized`."""
    steps = "included, safe: the shard's committee has confirmed the block. finalized: a final beacon block records it."
    choices = click.Choice(["included", "safe", "finalized"])
    return click.option("--wait", type=choices, default=default, show_default=True, help=f"Step to wait for. {steps} {more_help}".strip())


class DataType(click.ParamType[bytes]):
    """Option type for hexadecimal bytes."""

    name = "hex"

    def convert(self, value: object, param: click.Parameter | None, ctx: click.Context | None) -> bytes:
        if isinstance(value, bytes):
            return value
        try:
            return bytes.fromhex(str(value).removeprefix("0x"))
        except ValueError:
            self.fail(
                f"{value!r} is not hexadecimal: write it as 0x and pairs of digits, or give a function and its arguments instead",
                param,
                ctx,
            )


@click.command(cls=CommandWithValues, epilog="Example: shardnet send --from 0 --to 1 --value 1.5 --shard 0 --to-shard 1 --wait finalized")
@click.argument("arguments", metavar="[ADDRESS] [FUNCTION [ARGS]...]", nargs=-1)
@key_option()
@click.option("--to", type=ADDRESS, help="Address, or number of a test account, in place of ADDRESS.")
@click.option("--value", "--amount", type=COINS, default=0, show_default=True, help="Coins, like 1.5.")
@shard_of_url("Shard of the sender.")
@click.option("--to-shard", type=SHARD, help="Shard of the receiver.  [default: that of the sender]")
@click.option("--data", type=DataType(), default=b"", help="Call data in hexadecimal, in place of FUNCTION.")
@click.option("--gas", type=click.IntRange(0, 2**63 - 1), help="Gas limit of a call on another shard.")
@click.option("--refund-to", type=ADDRESS, help="Address that gets refunds of a call on another shard.  [default: the sender]")
@click.option("--callback-gas", type=click.IntRange(0, 2**63 - 1), help="Gas for a callback with the result to the sending contract.")
@click.option("--nonce", type=click.IntRange(0, 2**64 - 2), help="Nonce, to replace a pending transaction.  [default: the next one]")
@allow_loss_option
@click.option("--dry-run", is_flag=True, help="Send nothing. Show the outcome of each call and callback, and the gas that it needs.")
@click.option("--trace", is_flag=True, help="Wait for all messages, refunds, callbacks and jobs, then print the call tree.")
@full_option
@fold_inbox_option
@abi_paths
@wait_option("finalized also waits for all messages and jobs that the transaction causes.")
@timeout_option
@on_network
@sends()
def send(
    arguments: tuple[str, ...],
    key: str,
    to: str | None,
    value: int,
    shard: int,
    to_shard: int | None,
    data: bytes,
    gas: int | None,
    refund_to: str | None,
    callback_gas: int | None,
    nonce: int | None,
    allow_loss: bool,
    dry_run: bool,
    trace: bool,
    full: bool,
    fold_inbox: bool,
    abi_paths: tuple[Path, ...],
    wait: str,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> int:
    """Send a transaction and print its progress, up to the stage given with --wait.

    FUNCTION is a name in the project's artifacts or the verified contract, such as buy, or a signature, such as 'buy(uint256)'. ARGS are
    values such as 42, -1, 1.5ether, true, 0xabcd, '[1,2]' or '(1,"text")'. An address may be the number of a test account.

    Coins for a contract on another shard travel as a call that runs its receive function, and are refunded if that reverts. The command
    refuses to pay a contract that rejects coins or that exists only on another shard, and to send call data to an address without code.
    With --allow-loss it sends anyway, and a transfer to another shard then runs no code.

    To call a contract on another shard, use --to-shard and --gas. Twice the required fee is attached, and the unused part is refunded.

    With --callback-gas, which is meant for contracts, the call's result is sent back to the sender. Only 25% extra fee is then attached.
    On networks with version 1 of the rules, the contract keeps that extra fee.

    With --dry-run, a call may omit --gas, and then gets the most that the network allows. With --dry-run, --trace or --wait
    finalized, the exit code is 1 if any part fails. It is also 1 if a dry run cannot simulate every message.
    """
    form = TreeFormat(as_json, full, fold_inbox)
    if (full or fold_inbox) and not (trace or dry_run):
        raise click.UsageError(f"{'--full' if full else '--fold-inbox'} applies only to a call tree: add --trace or --dry-run")
    to, words = split_address(to, arguments, bool(data))
    target = shard if to_shard is None else to_shard
    named = _call_options({"--gas": gas, "--refund-to": refund_to, "--callback-gas": callback_gas}, target != shard)
    finds_gas = dry_run and gas is None and bool(data or words or named)
    if words and target != shard and gas is None and not dry_run:
        raise BadCall("the call on another shard has no gas limit: add --gas, like --gas 200000; --dry-run shows how much it needs")
    call = _call_of(key, value, data, GAS_MIN if finds_gas else gas, refund_to, callback_gas) if target != shard else None
    artifacts = cache(partial(read_abis, abi_paths))
    if abi_paths:
        artifacts()  # A bad file must stop the command before it sends anything.
    client = open_client(data_dir, node, rpc)
    abis = cache(lambda: with_verified(artifacts(), client))
    if words:
        contract = Target(to, target, "--shard" if to_shard is None else "--to-shard", "pending", may_lack_code=allow_loss)
        data = _call_data(client, contract, words, value, abis(), may_read=dry_run or target != shard)
        call = call and replace(call, data=data)
    if call is not None and finds_gas:
        call = replace(call, gas=int(get_parameters(client).receipt_gas_max))
    request = TransactionRequest(key=key, to=to, value=value, shard=shard, to_shard=target, data=data, wait=wait, call=call, nonce=nonce)
    decodes_example = not as_json if trace or dry_run else is_by_name(words)
    output_abis = cache(lambda: with_example_last(abis())) if decodes_example else abis
    if not allow_loss:
        request = checked_request(client, request, output_abis)
    return _run(client, _with_chain_name(client, request), timeout, form, output_abis, dry_run=dry_run, trace=trace)


def _with_chain_name(client: Client, request: TransactionRequest) -> TransactionRequest:
    """Return `request` with the name of its chain, if that is a rollup. A sequencer is given by URL, and never serves shard 0."""
    may_be_rollup = client.place.url is not None and request.shard != 0
    return replace(request, chain="the rollup") if may_be_rollup and is_rollup(client) else request


def _run(
    client: Client, request: TransactionRequest, timeout: float, form: TreeFormat, abis: Callable[[], Abis], *, dry_run: bool, trace: bool
) -> int:
    """Simulate or send the transaction, print what happens, and return the exit code."""
    if dry_run:
        return _dry_run(client, request, timeout, form, abis())
    if trace:
        follow_and_trace(client, request, timeout, form, abis())
    else:
        follow(client, request, timeout, form.as_json, abis)
    return 0


def _call_options(options: dict[str, object], is_remote: bool) -> list[str]:
    """Return the names of the given options of a cross-shard call. Reject them if the transaction stays on its shard."""
    named = [option for option, given in options.items() if given is not None]
    if named and not is_remote:
        hint = f"'{named[0]}'"
        raise click.BadParameter(f"{named[0]} applies only to a call on another shard: remove it or add --to-shard", param_hint=hint)
    return named


def _call_data(client: Client, contract: Target, words: Sequence[str], value: int, abis: Abis, *, may_read: bool) -> bytes:
    """Return the call data of a function and its arguments. Reject a function that only reads, unless `may_read`."""
    function, data = encode_call(
        words,
        value,
        contract.owners(client, abis),
        abis,
        needs_outputs=False,
        records=partial(contract.records, client, abis),
        example_owners=partial(contract.example_owners, client, abis),
        has_selector=partial(contract.has_selector, client, abis),
        is_compiled=partial(contract.is_compiled, client, abis),
    )
    if function.mutability in ("view", "pure") and not may_read:
        raise BadCall(
            f"{function.signature} only reads, so a transaction would change nothing: use {own_command('call')} to see its result"
        )
    return data


def _dry_run(client: Client, request: TransactionRequest, timeout: float, form: TreeFormat, abis: Abis) -> int:
    """Print the call tree of a simulation, and return the exit code. Raise UserError if the outcome is unknown."""
    simulated, result = TransactionTracker(client, request, timeout).simulate()
    tree = simulation_tree(client, abis, request.shard, simulated, result)
    print_tree(tree, form)
    print_advice(tree)
    click.echo("dry run: nothing was sent", err=True)
    if has_failure(result, tree):
        return 1
    if not result.complete:
        raise UserError("not every message was simulated, so the transaction may still fail: the tree shows what is missing")
    return 0


def _call_of(key: str, value: int, data: bytes, gas: int | None, refund_to: str | None, callback_gas: int | None) -> Call | None:
    """Return the cross-shard call that the options describe, or None for a plain transfer."""
    if gas is not None:
        return Call(gas, refund_to or str(load_account(key).address).lower(), data, callback_gas)
    if data:
        raise click.BadParameter("the call on another shard has no gas limit: add --gas, like --gas 200000", param_hint="'--data'")
    if callback_gas is not None or refund_to is not None:
        option = "--refund-to" if callback_gas is None else "--callback-gas"
        raise click.BadParameter(
            f"{option} applies only to a call, not to a transfer: remove it, or add --gas to make a call", param_hint=f"'{option}'"
        )
    if value == 0:
        raise click.BadParameter("the amount is 0: send more than 0 coins", param_hint="'--value'")
    return None


def follow(client: Client, wanted: TransactionRequest, seconds_max: float, as_json: bool, abis: Callable[[], Abis] = Abis) -> None:
    """Send a transaction and print each stage of its progress. Raise `NotCompleted` if the transaction fails or times out."""
    print_steps(TransactionTracker(client, wanted, seconds_max, abis).steps(), as_json)


@click.command(epilog="Example: shardnet faucet 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --shard 1")
@click.argument("address", type=ADDRESS)
@shard_of_url("Shard on which to receive the coins.")
@wait_option()
@timeout_option
@on_network
@sends()
def faucet(address: str, shard: int, wait: str, timeout: float, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Send 100 test coins to ADDRESS. ADDRESS may be the number of a test account."""
    wanted = TransactionRequest(key=None, to=address, value=GRANT_WEI, shard=shard, to_shard=shard, data=b"", wait=wait)
    follow(open_client(data_dir, node, rpc), wanted, timeout, as_json)

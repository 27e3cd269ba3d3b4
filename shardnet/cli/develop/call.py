"""`shardnet call`: runs a contract's function without a transaction, and prints the decoded result."""

from __future__ import annotations

import json
import re
from functools import partial
from pathlib import Path
from typing import Any

import click

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.cli.abi_loading import read_abis, with_verified
from shardnet.cli.accounts.send import DataType
from shardnet.cli.develop.function_calls import CommandWithValues, Target, encode_call, is_by_name, split_address
from shardnet.cli.options import ADDRESS, COINS, SENDER, abi_paths, on_network, open_client, print_json, shard_of_url
from shardnet.client.abis import Abis
from shardnet.client.abis.catalog import Owners
from shardnet.client.abis.values import decode_values, decoding_obstacle, shortened
from shardnet.client.advice import error_advice, unit_advice
from shardnet.client.calls import REVERTED, address_of, cause_of
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.traces.calls import describe_failure, from_hex

_TAGS = ("latest", "pending", "safe", "finalized", "earliest")


def _block(context: click.Context, parameter: click.Parameter, text: str) -> str:
    if text in _TAGS or re.fullmatch(r"0x[0-9a-fA-F]{64}", text):
        return text
    if not re.fullmatch(r"0x[0-9a-fA-F]{1,15}|[0-9]{1,18}", text):
        raise click.BadParameter(f"{text!r} is not a block: write its number or hash, or one of {', '.join(_TAGS)}")
    return hex(int(text, 16 if text.startswith("0x") else 10))


def _caller(context: click.Context, parameter: click.Parameter, text: str | None) -> str | None:
    """Return the address for --from. It also takes a private key or `@FILE`, as in `send`."""
    if text is None:
        return None
    is_key = len(text) > 50 or text.startswith("@") or "." in text or "/" in text  # A file's name gets the hint about @FILE.
    return address_of(SENDER.convert(text, parameter, context)) if is_key else ADDRESS.convert(text, parameter, context)


@click.command(cls=CommandWithValues, epilog="Example: shardnet call --to 0x5FbD...0aa3 --shard 1 balanceOf 0")
@click.argument("arguments", metavar="[ADDRESS] FUNCTION [ARGS]...", nargs=-1)
@click.option("--to", type=ADDRESS, help="Address of the contract, in place of ADDRESS.")
@shard_of_url("Shard on which to call it.")
@click.option("--from", "caller", metavar="ADDRESS", callback=_caller, help="Caller, or number of a test account.  [default: address 0]")
@click.option("--value", "--amount", type=COINS, default=0, show_default=True, help="Coins for the call, like 1.5. None are moved.")
@click.option("--block", metavar="BLOCK", default="latest", callback=_block, show_default=True, help="Number, hash, or tag like finalized.")
@click.option("--data", type=DataType(), help="Call data in hexadecimal, in place of FUNCTION.")
@abi_paths
@on_network
def call(
    arguments: tuple[str, ...],
    to: str | None,
    shard: int,
    caller: str | None,
    value: int,
    block: str,
    data: bytes | None,
    abi_paths: tuple[Path, ...],
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> int:
    """Call a contract's function without sending a transaction, and print each result on a line.

    FUNCTION is a name in the project's artifacts or the verified contract, such as sold, or a signature with the result's types, such as
    'sold()(uint256)'. If those types are unknown, the result is printed in hexadecimal.

    ARGS are values such as 42, -1, 1.5ether, true, 0xabcd, '[1,2]' or '(1,"text")'. An address may be the number of a test account.

    The exit code is 1 if the call reverts.
    """
    to, words = split_address(to, arguments, data is not None)
    if not words and data is None:
        raise click.UsageError("Missing argument 'FUNCTION': give a name like sold, or a signature like 'sold()(uint256)'")
    abis = read_abis(abi_paths)
    client = open_client(data_dir, node, rpc)
    abis = with_verified(abis, client)
    target = Target(to, shard, "--shard", block)
    owners = target.owners(client, abis)
    records = partial(target.records, client, abis)
    example_owners = partial(target.example_owners, client, abis)
    function = None
    if data is None:
        is_compiled = partial(target.is_compiled, client, abis)
        function, data = encode_call(
            words, value, owners, abis, needs_outputs=True, records=records, example_owners=example_owners, is_compiled=is_compiled
        )
    name = function.signature if function else "the call"
    request = {"to": to, "value": hex(value), "data": "0x" + data.hex()} | ({"from": caller} if caller else {})
    try:
        output = ShardClient(client, shard).call("eth_call", request, block)
    except CallRefused as error:
        if error.message.startswith("insufficient funds") and not error.is_revert:
            advice = unit_advice(value) or "name a funded account, like --from 0"
            raise UserError(f"the caller has fewer coins than --value on shard {shard}: {advice}") from None
        if not error.is_revert:
            raise
        last = example_owners() if is_by_name(words) and not as_json else ()
        _print_failure(f"{name} failed on shard {shard}", error, abis, [*owners, *records(), *last], as_json)
        return 1
    if not _is_hex(output):
        raise UserError(f"the node answered {name} with {shortened(repr(output))}, which is not hexadecimal: try another node")
    outputs = function.entry.get("outputs") if function else None
    result = None if outputs is None else decode_values("", outputs, from_hex(output))
    if outputs is not None and result is None:
        if obstacle := decoding_obstacle(outputs, from_hex(output)):
            raise UserError(f"{name} returned {obstacle}: to see the result in hexadecimal, use --data {shortened(request['data'])}")
        raise UserError(f"{name} returned {shortened(output)}, which does not fit the result's types: check them, and the address")
    if as_json:
        print_json({"function": function and function.signature, "output": output, "values": result and result.to_json()["arguments"]})
    elif outputs is None or result is None:
        click.echo(printable(output))
    else:
        for parameter, argument in zip(outputs, result.arguments, strict=True):
            click.echo(printable(_text(argument.value, parameter)))
    if function and function.mutability in ("payable", "nonpayable"):
        click.echo(printable(f"nothing was changed: to run {name} in a transaction, use send"), err=True)
    return 0


def _is_hex(answer: object) -> bool:
    return isinstance(answer, str) and len(answer) % 2 == 0 and re.fullmatch(r"0x[0-9a-fA-F]*", answer) is not None


def _print_failure(subject: str, error: CallRefused, abis: Abis, owners: Owners, as_json: bool) -> None:
    output = from_hex(str(error.data)) if _is_hex(error.data) else b""
    sentence = f"{subject} ({describe_failure(abis, REVERTED if output else cause_of(error), output, owners)})"
    raised = abis.error(output, owners)
    if advice := error_advice(raised.to_json() if raised else None) or error.advice:
        sentence += f": {advice}"
    click.echo(f"error: {printable(sentence)}", err=True)
    if as_json:
        print_json({"error": sentence, "output": "0x" + output.hex(), "revert": raised and raised.to_json()})


def _text(value: Any, parameter: dict[str, Any]) -> str:
    """Return a decoded value in full, in the notation of ARGS."""
    kind = parameter["type"]
    if kind.endswith("]"):
        element = {**parameter, "type": kind[: kind.rindex("[")]}
        return f"[{', '.join(_text(each, element) for each in value)}]"
    if kind == "tuple":
        return f"({', '.join(map(_text, value, parameter['components']))})"
    if kind == "address":
        return with_checksum(value)
    return json.dumps(value, ensure_ascii=False) if kind in ("string", "bool") else str(value)

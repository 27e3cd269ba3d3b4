"""Turns the words `[ADDRESS] FUNCTION [ARGS]...` of `send` and `call` into call data."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import click

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.cli.abi_loading import warn_if_stale
from shardnet.cli.options import ADDRESS
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.catalog import Owners
from shardnet.client.abis.examples import with_example_last
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.abis.signatures import NAME, BadCall, parse_signature
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused, Client, ShardClient, check_shards

if TYPE_CHECKING:
    from shardnet.client.abis.functions import Function

_NEGATIVE = re.compile(r"-\d")
_ESCAPE = "\0"
"""Hides a word's minus sign from click. No word of a command line can contain this character."""


class CommandWithValues(click.Command):
    """A command whose `ARGS` may be negative numbers, which click would take for options. Its parameter must be named `arguments`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        with_value = {name for each in self.params if isinstance(each, click.Option) and not each.is_flag for name in each.opts}
        pairs = zip(["", *args], args, strict=False)
        rest = super().parse_args(
            ctx, [_ESCAPE * bool(_NEGATIVE.match(word) and before not in with_value) + word for before, word in pairs]
        )
        ctx.params["arguments"] = tuple(word.removeprefix(_ESCAPE) for word in ctx.params.get("arguments") or ())
        ctx.params |= {name: word.removeprefix(_ESCAPE) for name, word in ctx.params.items() if isinstance(word, str)}
        return rest


def split_address(to: str | None, words: Sequence[str], has_data: bool) -> tuple[str, Sequence[str]]:
    """Return the called address, which is `to` or else the first word, and the words of the function and its arguments.

    Raise an error for all mistakes that show without a network.
    """
    if to is None:
        if not words or not (words[0][:1].isdecimal() or words[0] == "faucet"):
            raise click.UsageError("Missing option '--to': give the address with it, or before the function")
        to = ADDRESS.convert(words[0], None, None)
        words = words[1:]
    if not words:
        return to, words
    if re.fullmatch(r"0x[0-9a-fA-F]{40}", words[0]):
        raise BadCall("there are two addresses before the function: give one, and put the function's arguments after its name")
    if words[0].startswith("0x"):
        raise BadCall("hexadecimal is not a function's name or signature: give call data with --data")
    if words[0][:1].isdecimal():
        raise BadCall("a number is not a function's name or signature: put the function before its arguments, or give coins with --value")
    if has_data:
        raise BadCall("a function and --data both give the call data: remove one of them")
    if not NAME.fullmatch(words[0]):
        parse_signature(words[0])
    return to, words


def is_by_name(words: Sequence[str]) -> bool:
    """Return whether the words of a call give its function by name, and not by signature or with --data."""
    return bool(words and NAME.fullmatch(words[0]))


@dataclass(frozen=True, slots=True)
class Target:
    """A contract's address on one shard, at one block."""

    address: str
    shard: int
    option: str
    """The option that selects the shard, for messages."""
    block: str
    may_lack_code: bool = False

    def owners(self, client: Client, abis: Abis) -> Owners:
        """Return the contract at the address and its implementations. Raise UserError if there is no code, or no such shard or block."""
        count = check_shards(client, {self.option: self.shard})
        rpc = ShardClient(client, self.shard)
        try:
            # The finder takes any refusal for unknown code.
            rpc.call("eth_getCode", self.address, self.block)
        except CallRefused as error:
            if error.message == "header not found":
                newest = int(rpc.call("eth_blockNumber"), 16)
                raise UserError(f"shard {self.shard} has no such block: give --block a number up to {newest}") from None
            raise
        finder = ContractFinder(rpc, abis, self.block)
        if finder.code(self.address) == b"" and not self.may_lack_code:
            raise UserError(self._explain_no_code(client, count))
        owners = list(map(finder.contract, finder.addresses(self.address)))
        # A Safe passes other functions to a fallback handler, which counts as an unknown last implementation.
        has_handler = len(owners) > 1 and owners[0] is None and finder.is_safe(self.address)
        return [*owners, None] if has_handler else owners

    def records(self, client: Client, abis: Abis) -> list[Contract]:
        """Return the node's verified records of the contract at the address and of its implementations."""
        return ContractFinder(ShardClient(client, self.shard), abis, self.block).records(self.address)

    def example_owners(self, client: Client, abis: Abis) -> Owners:
        """Return `owners` with the README's ticket shop if the address runs its code, and no other ABI has that code. Else return ()."""
        abis = with_example_last(abis)
        owners = self.owners(client, abis)
        return owners if abis.example is not None and abis.example in owners else ()

    def has_selector(self, client: Client, abis: Abis, selector: bytes) -> bool:
        """Return whether a function's selector occurs in the code at the address, or in that of its implementations."""
        finder = ContractFinder(ShardClient(client, self.shard), abis, self.block)
        # Compilers push a selector without its leading zeros.
        return any(selector.lstrip(b"\0") in (finder.code(each) or b"") for each in finder.addresses(self.address))

    def is_compiled(self, client: Client, abis: Abis, selector: bytes) -> bool:
        """Return whether an artifact has a function, and also the code at the address or that of an implementation."""
        finder = ContractFinder(ShardClient(client, self.shard), abis, self.block)
        return any(abis.has_function(finder.code(each) or b"", selector) for each in finder.addresses(self.address))

    def _explain_no_code(self, client: Client, count: int) -> str:
        shards = []
        for shard in range(count):
            with suppress(CallRefused):  # No reachable node may host the shard.
                if ShardClient(client, shard).call("eth_getCode", self.address, "latest") != "0x":
                    shards.append(shard)
        problem = f"{with_checksum(self.address)} has no code on shard {self.shard}"
        if self.shard in shards:
            return f"{problem} at that block: choose a later one with --block"
        if not shards:
            return f"{problem}, and none was found on another shard: check the address, or deploy the contract"
        where = f"shard {shards[0]}" if len(shards) == 1 else f"shards {', '.join(map(str, shards))}"
        return f"{problem}, but has on {where}: use {self.option} {shards[0]}"


def encode_call(
    words: Sequence[str],
    value: int,
    owners: Owners,
    abis: Abis,
    *,
    needs_outputs: bool,
    records: Callable[[], list[Contract]] = list,
    example_owners: Callable[[], Owners] = tuple,
    has_selector: Callable[[bytes], bool] | None = None,
    is_compiled: Callable[[bytes], bool] | None = None,
) -> tuple[Function, bytes]:
    """Return the function that the first word names, and the call data for the other words. Raise BadCall if it rejects `value` wei.

    `example_owners` are searched only for a name that neither the artifacts nor the `records` resolve, so they change no working command.
    With `has_selector`, a function that was guessed from another artifact gets coins only if the code has its selector.
    With `is_compiled`, a guess needs no warning if its only cause is that several artifacts have the code.
    """
    from shard.contracts.artefacts import signature_hash
    from shardnet.cli.develop.abi_arguments import encode_arguments
    from shardnet.client.abis.functions import find_function, find_with_records

    try:
        function = find_with_records(words[0], len(words) - 1, owners, abis, records, needs_outputs=needs_outputs)
    except BadCall:
        if not is_by_name(words) or not (owners := example_owners()):
            raise
        function = find_function(words[0], len(words) - 1, owners, abis, needs_outputs=needs_outputs)
    selector = signature_hash(function.entry)[:4]
    if function.is_guess and is_compiled is not None and is_compiled(selector):
        function = replace(function, warning="")
    if value and function.is_guess and has_selector is not None and not has_selector(selector):
        problem = f"no artifact has the code at this address, and that code seems to lack {function.signature}"
        raise BadCall(f"{problem}, so a fallback could keep the coins: check the address, or write '{function.signature}' if you are sure")
    if function.contract is not None:
        warn_if_stale(function.contract)
    if function.warning:
        click.echo(f"warning: {printable(function.warning)}", err=True)
    elif function.contract is not None and function.contract.match:
        click.echo(printable(f"{function.signature} is taken from {function.contract.label}"), err=True)
    if value and function.mutability not in (None, "payable"):
        raise BadCall(f"{function.signature} is not payable: remove --value")
    return function, selector + encode_arguments(function.entry["inputs"], words[1:])

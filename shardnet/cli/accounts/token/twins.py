"""Detects that the contracts at a token's address are visibly different tokens.

A token trusts whatever has its address on another shard. Equal code does not show that two copies are twins, because a name is in storage,
and the commands ignore immutables. The explorer compares the same values (docs/guide/tokens.md#check-a-token).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import click

from primitives.errors import UserError
from primitives.hashing import keccak256
from primitives.support.texts import printable
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sent.guard import handling

_GETTERS = ("name", "symbol", "decimals")
_GETTER_GAS = 150_000
"""This is enough for a getter behind proxies. It also bounds the size of a result."""
_SHOWN_CHARACTERS_MAX = 40
_WORD_BYTES = 32


def require_equal_copies(client: Client, address: str, shards: Sequence[int]) -> None:
    """Raise UserError if the copy on one of `shards` differs from that of the first."""
    if problem := next(_differences(client, address, shards), None):
        raise UserError(f"{problem}, and a transfer would turn one into the other: keep the tokens on their shard")


def warn_of_different_copies(client: Client, address: str, shards: Sequence[int]) -> None:
    """Warn on stderr of each of `shards` whose copy differs from that of the first. A failed request is only a warning too."""
    try:
        with handling(UserError):
            problems = list(_differences(client, address, shards))
    except UserError as error:
        click.echo(f"warning: the copies of {address} could not be compared, so compare them in the explorer: {error}", err=True)
        return
    for problem in problems:
        click.echo(f"warning: {problem}, and a transfer turns one into the other: do not trust either", err=True)


def _differences(client: Client, address: str, shards: Sequence[int]) -> Iterator[str]:
    """Yield a description of each copy on `shards` that differs from the first."""
    first, *others = (_read_getters(ShardClient(client, shard), address) for shard in shards)
    for shard, other in zip(shards[1:], others, strict=True):
        differences = [f"{name} {_show(first[name])} and {_show(other[name])}" for name in _GETTERS if first[name] != other[name]]
        if differences:
            yield f"{address} holds different tokens on shards {shards[0]} and {shard} ({'; '.join(differences)})"


def _read_getters(rpc: ShardClient, address: str) -> dict[str, bytes]:
    """Return the output of each getter, which is empty if it fails. ERC-20 makes all of them optional."""
    outputs = {}
    for name in _GETTERS:
        query = {"to": address, "data": "0x" + keccak256(f"{name}()".encode())[:4].hex(), "gas": hex(_GETTER_GAS)}
        try:
            outputs[name] = bytes.fromhex(rpc.call("eth_call", query, "latest")[2:])
        except CallRefused as error:
            if not error.is_revert:
                raise
            outputs[name] = b""
    return outputs


def _show(output: bytes) -> str:
    """Format a getter's output, which is a number or a string. Anybody can choose the string, so it is cut and made printable."""
    if not output:
        return "not reported"
    if len(output) <= _WORD_BYTES:
        return str(int.from_bytes(output))
    text = printable(output[2 * _WORD_BYTES :].rstrip(b"\0").decode(errors="replace"))
    return f'"{text[:_SHOWN_CHARACTERS_MAX]}{"…" if len(text) > _SHOWN_CHARACTERS_MAX else ""}"'

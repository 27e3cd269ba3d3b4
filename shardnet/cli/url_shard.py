"""Gives a command's shard option, if it is omitted, the shard that the --rpc URL selects (docs/reference/command-line.md#endpoints).

A URL names a shard by its path, or by being that shard's port. Only the node knows its ports, and a proxy may forward any address to
one. So without such a path, the chain id at the URL decides. The callback relies on --rpc being eager, and on click processing the
given options before the omitted ones.
"""

from __future__ import annotations

from contextlib import closing

import click
from click.core import ParameterSource

from primitives.api.network import Network
from primitives.errors import UserError
from shardnet.client.api.reading import InvalidResult, parse
from shardnet.client.endpoints import chain_path
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.client.sent.failures import UNSUPPORTED_CODES

_FAILURE_KEY = "shardnet.url_shard_failure"
_SHARD_DIGITS_MAX = 9


def take_url_shard(context: click.Context, option: click.Parameter, shard: int | None) -> int | None:
    """Return the given shard, or else that of the --rpc URL, or else the default. A default of None stands for every shard."""
    url = context.params.get("rpc")
    if not isinstance(url, str) or context.get_parameter_source(option.name or "") == ParameterSource.COMMANDLINE:
        return shard
    try:
        named = _find_shard(url)
    except UserError as error:
        # Mistakes in the other options are reported first.
        context.meta[_FAILURE_KEY] = error
        return shard
    # The port of shard 0 is the usual address of a whole node, so only a path narrows "every shard" to shard 0.
    if named is None or (named == 0 and not chain_path(url)):
        return shard
    return named


def require_known_shard() -> None:
    """Raise the error that kept `take_url_shard` from finding the shard. Otherwise a node that is back would get the default."""
    if (error := click.get_current_context().meta.get(_FAILURE_KEY)) is not None:
        raise error


def _find_shard(url: str) -> int | None:
    """Return the shard that a URL names, or None if it is the beacon chain's or no shardnet node's. Raise `UserError` if unknown."""
    with closing(Client(url)) as client:
        path = chain_path(url)
        if path == "/beacon":
            return None
        if 0 < len(digits := path.rpartition("/")[2]) <= _SHARD_DIGITS_MAX:
            return int(digits)
        try:
            network, chain_id = client.batch([("shard_getNetwork", ()), ("eth_chainId", ())])
            shards = parse("shard_getNetwork", network, Network).shards
            return next((int(each.shard) for each in shards if hex(each.chain_id) == chain_id), None)
        except CallRefused as error:
            if error.code not in UNSUPPORTED_CODES:
                raise
            return None
        except InvalidResult:
            raise Unreachable(f"{client.url} does not say which shard it serves: name one with --shard") from None

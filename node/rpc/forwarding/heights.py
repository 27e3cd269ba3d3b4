"""Finds the oldest block that a forwarded call needs, from the names of its method's arguments."""

from __future__ import annotations

from collections.abc import Sequence

from node.executors.requests.base import request_decoder
from node.executors.requests.calls import Logs
from node.rpc.declarations import DECLARED
from node.rpc.earliest import EARLIEST
from node.rpc.errors import RpcError
from node.rpc.methods.registry import ALIASES
from node.rpc.params.forms import parse_quantity
from node.rpc.remote_shards import ASK, PEER_REQUESTS

BLOCK_ARGUMENTS = frozenset({"beaconBlock", "block", "blockNumber", "filter", "from", "number", "numberOrTag"})
"""The names of arguments that specify a block, or the start of a range of blocks."""
_FROM_EPOCH = frozenset({"beacon_getEconomyHistory", "beacon_getValidatorRewards"})
"""The methods whose argument `from` is an epoch."""
_SEARCH_BEFORE = "ots_searchTransactionsBefore"
"""This method searches back to genesis. It calls the history pruned only if its page is empty."""


def oldest_height(name: str, arguments: Sequence[object], epoch_length: int) -> int | None:
    """Return the height of the oldest block that a call specifies. Return None if it specifies none, or only a hash or a recent tag."""
    if name == ASK:
        return _of_request(arguments)
    if name == _SEARCH_BEFORE:
        return 0
    declared = DECLARED.get(ALIASES.get(name, name))
    for listed, value in zip(declared.arguments if declared else (), arguments, strict=False):
        argument = listed.removesuffix("?")
        if argument == "epoch" or (argument == "from" and name in _FROM_EPOCH):
            epoch = _height(value)
            return None if epoch is None else epoch * epoch_length + 1
        if argument in BLOCK_ARGUMENTS:
            return _height(value)
    return None


def _of_request(arguments: Sequence[object]) -> int | None:
    """Return the oldest height of an executor request that this node has encoded."""
    kind, packed = arguments
    assert isinstance(packed, bytes), "requests are encoded as MessagePack"
    request = request_decoder(PEER_REQUESTS[str(kind)]).decode(packed)
    return _height(request.wanted.first if isinstance(request, Logs) else getattr(request, "selector", None))


def _height(value: object) -> int | None:
    """Return the height in a number, in the tag `earliest`, in an EIP-1898 object or in a filter. Return None for any other value."""
    if isinstance(value, dict):
        value = value.get("fromBlock", value.get("blockNumber"))
    if value == EARLIEST:
        return 0
    if isinstance(value, int):
        return value
    try:
        return parse_quantity(value, "block", 64)
    except RpcError:
        return None

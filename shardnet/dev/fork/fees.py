"""Serves eth_feeHistory on a forked shard. It joins the remote chain's blocks up to the fork with the local ones."""

from __future__ import annotations

from typing import Any

from node.rpc.errors import RpcError
from node.rpc.methods.eth.execution import parse_block_count
from node.rpc.params.forms import parse_number_or_tag
from primitives.errors import OriginFailed
from shardnet.dev.fork.first_block import field_of
from shardnet.dev.fork.history import Asked, Route


async def _fee_history(asked: Asked) -> object:
    fork = asked.remote.pin.number
    count = parse_block_count(asked.arguments[0])
    newest = await asked.height(parse_number_or_tag(asked.arguments[1], "argument 1"))
    if newest is not None and newest < fork:
        return await asked.forward(asked.arguments[0], hex(newest), asked.arguments[2])
    local: dict[str, Any] = await asked.local()
    if count == 0 or int(local["oldestBlock"], 16) > fork:
        return local
    # The request is the same at every local height, so it is cached after the first time.
    remote = await _remote_history(asked, count)
    if remote is None:
        return _with_forked_block(local, asked.remote.block)
    return _joined(remote, local, fork, count)


async def _remote_history(asked: Asked, count: int) -> dict[str, Any] | None:
    """Return the fee history of up to `count` blocks that end at the fork. Return None if the provider has none.

    Wallets read the fee history before each send. A fork that runs offline must serve them too.
    """
    fork = asked.remote.pin.number
    percentiles = asked.arguments[2] or []
    try:
        found = await asked.forward(hex(count), hex(fork), percentiles)
        blocks = fork + 1 - int(found["oldestBlock"], 16)
        lists = [found["gasUsedRatio"], found["baseFeePerGas"][:blocks], *([found["reward"]] if percentiles else [])]
    except (OriginFailed, RpcError, KeyError, TypeError, ValueError):
        return None
    return found if blocks > 0 and all(isinstance(each, list) and len(each) == blocks for each in lists) else None


def _with_forked_block(local: dict[str, Any], block: dict[str, Any]) -> dict[str, Any]:
    """Return the local history with the forked block's share of gas used. Its stand-in has no transactions."""
    share = field_of(block, "gasUsed") / (field_of(block, "gasLimit") or 1)
    return local | {"gasUsedRatio": [share, *local["gasUsedRatio"][1:]]}


def _joined(remote: dict[str, Any], local: dict[str, Any], fork: int, count: int) -> dict[str, Any]:
    """Return the newest `count` blocks of both histories. `remote` ends with the forked block, and `local` begins with its stand-in."""
    inherited = len(remote["gasUsedRatio"])
    surplus = max(0, inherited + len(local["gasUsedRatio"]) - 1 - count)
    joined: dict[str, Any] = {"oldestBlock": hex(fork + 1 - inherited + surplus)}
    for name, own in local.items():
        if isinstance(own, list):
            older = remote.get(name)
            if not isinstance(older, list) or len(older) < inherited:  # A chain without blobs may omit their lists.
                older = own[:1] * inherited
            joined[name] = older[surplus:inherited] + own[1:]
    return joined


ROUTES: dict[str, Route] = {"eth_feeHistory": _fee_history}

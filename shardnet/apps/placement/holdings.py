"""Finds the tokens that a move would leave on the old shard, where no code could spend them (docs/guide/placement.md#assets)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.client.logs import read_logs, start_block
from shardnet.client.rpc import Client, ShardClient, suppress_unless_busy

_TRANSFER = "0x" + keccak256(b"Transfer(address,address,uint256)").hex()
_DEPOSIT = "0x" + keccak256(b"Deposit(address,uint256)").hex()
"""WETH mints with this event instead of `Transfer`."""


def require_no_stranded_tokens(client: Client, group: Sequence[str], source: int, target: int) -> None:
    """Raise `UserError` if a contract of `group` holds an ERC-20 or ERC-721 token that cannot follow it to shard `target`."""
    here, there = (ShardClient(client, shard) for shard in (source, target))
    for contract in group:
        for token in dict.fromkeys(_received_tokens(here, contract)):
            if token in group or not _read(here, token, "balanceOf(address)", contract):
                continue
            if _read(here, token, "quoteTo(uint32)", hex(target)) is None or _read(there, token, "balanceOf(address)", contract) is None:
                problem = f"{contract} holds token {token}, which cannot follow it to shard {target}, nothing was sent"
                raise UserError(f"{problem}: withdraw the tokens first, or add --allow-loss to leave them behind")


def _received_tokens(rpc: ShardClient, contract: str) -> Iterator[str]:
    """Yield the token of each transfer to `contract` since its deployment, as far as the node has the logs."""
    first = start_block(rpc, contract)
    last = int(rpc.call("eth_blockNumber"), 16)
    receiver = "0x" + contract[2:].zfill(64)
    for topics in ((_TRANSFER, None, receiver), (_DEPOSIT, receiver)):
        for log in read_logs(rpc, [], topics, first, last, skips_missing=True):
            yield log["address"]


def _read(rpc: ShardClient, token: str, signature: str, argument: str) -> int | None:
    """Call a view function with one hexadecimal argument. Return its result, or None if the call fails or does not return one word."""
    call = {"to": token, "data": "0x" + keccak256(signature.encode())[:4].hex() + argument[2:].zfill(64)}
    with suppress_unless_busy():
        output = rpc.call("eth_call", call, "latest")
        return int(output, 16) if len(output) == 66 else None
    return None

"""The method that tells a sender why a transaction left the pool (docs/reference/json-rpc.md#shard_getdroppedtransaction)."""

from __future__ import annotations

import msgspec

from node.rpc.context import Context
from node.rpc.declarations import shard_method
from node.rpc.errors import RpcError
from node.rpc.params.forms import data, parse_hash
from node.rpc.remote_shards import UNDECODABLE
from primitives.api.accounts import DroppedTransaction
from primitives.api.forms import Quantity
from primitives.types import Address
from shard.pool import Dropped, DropReason
from shard.transactions import read_transaction

NAME = "shard_getDroppedTransaction"
_FOUND_BY_PROPOSERS = frozenset(
    reason.value
    for reason in (
        DropReason.TOO_SLOW,
        DropReason.SLOW_REPEAT,
        DropReason.SLOW_QUEUE_FULL,
        DropReason.SLOW_ATTEMPTS,
        DropReason.INVALID,
        DropReason.CRASHED,
    )
)
"""The reasons for dropping a transaction that arise only while building a block. Other nodes must learn them from a proposer."""
_FROM_PEER = "a peer reports this, and this node still has the transaction, so a replacement needs a higher fee"


class _PeerResult(msgspec.Struct):
    reason: str


@shard_method("shard_getDroppedTransaction(hash) -> object|null", reads_history=False)
async def get_dropped_transaction(context: Context, arguments: list[object]) -> DroppedTransaction | None:
    """Why a transaction left the pool without being mined, and what to do next."""
    transaction_hash = parse_hash(arguments[0], "argument 0")
    shard = context.shard()
    if (pooled := await shard.pooled_transaction(transaction_hash)) is not None:
        if context.remote is None or shard.builds_blocks() or (reason := await _reason_of_peer(context, transaction_hash)) is None:
            return None
        return _render(transaction_hash, Dropped(Address(pooled.sender), read_transaction(pooled.raw).nonce, reason, _FROM_PEER))
    if shard.dropped_transaction(transaction_hash) is None or await shard.transaction(transaction_hash) is not None:
        return None
    # A block may have included the transaction during the lookup above, which deletes the record.
    dropped = shard.dropped_transaction(transaction_hash)
    return None if dropped is None else _render(transaction_hash, dropped)


async def _reason_of_peer(context: Context, transaction_hash: bytes) -> DropReason | None:
    """Ask a peer whether it dropped a transaction while building a block. Return the reason, or None if it reports no such drop.

    A node that builds no blocks can learn of these drops only from its peers. A peer's response also has advice for the sender, such as
    to send again. That text is ignored, because a dishonest peer could use it to make the sender pay twice.
    """
    assert context.remote is not None
    try:
        (response,) = await context.remote.call(context.chain, NAME, [[data(transaction_hash)]])
        if isinstance(response, msgspec.Raw) and (reason := msgspec.json.decode(response, type=_PeerResult).reason) in _FOUND_BY_PROPOSERS:
            return DropReason(reason)
    except (RpcError, *UNDECODABLE):
        pass  # no peer responds, or the result is null
    return None


def _render(transaction_hash: bytes, dropped: Dropped) -> DroppedTransaction:
    return DroppedTransaction(
        hash=data(transaction_hash),
        sender=data(dropped.sender),
        nonce=Quantity(dropped.nonce),
        reason=dropped.reason.value,
        message=dropped.explain(),
        replaced_by=None if dropped.replaced_by is None else data(dropped.replaced_by),
    )

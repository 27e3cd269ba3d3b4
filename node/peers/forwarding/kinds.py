"""Classifies forwarded calls: which are slow, which depend on the pool, and which may share a request."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from node.peers.forwarding.lagging import is_search
from node.rpc.forwarding.shown import SEND
from node.rpc.methods.registry import SLOW
from node.rpc.remote_shards import ASK, POOLED, SEARCH

_READ_POOL = frozenset(
    {
        POOLED,
        "debug_getRawTransaction",
        "eth_estimateGas",
        "eth_fillTransaction",
        "eth_getRawTransactionByHash",
        "eth_getTransactionByHash",
        "eth_getTransactionBySenderAndNonce",
        "shard_getCrossShardTransaction",
        "shard_getDroppedTransaction",
        "shard_simulateTransaction",
        "txpool_content",
        "txpool_contentFrom",
        "txpool_inspect",
        "txpool_status",
    }
)
"""The methods whose results depend on the pool, even without the tag `pending`."""
_BLOCK_READS = ("Block", "BlockLogs", "Logs", "OutgoingIn", "Receipt")
"""The executor requests whose results may need pages. The node decodes results on its event loop, so the others stay small."""
_RECEIPT = "eth_getTransactionReceipt"
"""If a pruned peer has the transaction in its pool, no older history is searched. The result is the same at every peer."""


@dataclass(frozen=True, slots=True)
class Kind:
    """How calls of one method are forwarded."""

    queue: str
    """Calls wait in one queue per name, so that those of one method cannot hold up the others."""
    is_slow: bool = False
    """A slow call shares no request, and may use only some of a peer's slots."""
    is_shared: bool = False
    """Whether the waiting calls of several clients may travel in one request."""
    is_paged: bool = False
    """Whether a result may be larger than one response."""
    is_write: bool = False
    needs_accepted: bool = False
    """Whether the peer must first have the transactions that this node has accepted."""
    stays: bool = False
    """Whether the call waits for the preferred peer although another has room. One pool then decides between conflicting transactions."""


WRITE = Kind(SEND, is_shared=True, is_write=True, needs_accepted=True, stays=True)


def kind_of(name: str, calls: Sequence[Sequence[object]]) -> Kind:
    """Return the kind of a batch of calls to method `name`."""
    if name == SEND:
        return WRITE
    is_slow = name in SLOW and name != "eth_feeHistory"
    reads_pool = name in _READ_POOL or any(_is_pending(argument) for arguments in calls for argument in arguments)
    is_request = name in (ASK, SEARCH)
    return Kind(
        queue=f"{name} {calls[0][0]}" if is_request else name,
        is_paged=calls[0][0] in _BLOCK_READS if is_request else name != POOLED,
        is_slow=is_slow,
        is_shared=not is_slow and not is_search(name, calls),
        needs_accepted=reads_pool or name == _RECEIPT,
        stays=reads_pool and not is_slow,
    )


def _is_pending(argument: object) -> bool:
    return "pending" in argument.values() if isinstance(argument, dict) else argument == "pending"

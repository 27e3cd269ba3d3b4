"""The shard_getReceiptProof method: proofs of cross-shard messages that anyone with the genesis file can verify offline.

See docs/contributing/decisions/bridges.md.
"""

from __future__ import annotations

import msgspec

from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.errors import SERVER, RpcError, Unhosted, invalid_params
from node.rpc.history import has_pruned_history
from node.rpc.params.forms import data, parse_hash
from node.rpc.remote_shards import SEARCH_PROOF
from primitives.api.forms import Quantity
from primitives.api.messages import MessageProof
from primitives.errors import InvalidProof, InvalidQuery
from shard.views import OutgoingReceipt


@network_method("shard_getReceiptProof(hash) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.FROM_PEERS)
async def get_receipt_proof(context: Context, arguments: list[object]) -> MessageProof | msgspec.Raw | None:
    """Offline-verifiable proof of a cross-shard message, found by message id or transaction hash; null until the message is final."""
    wanted = parse_hash(arguments[0], "argument 0")
    for number, shard in context.hosted():
        if shard is not None:
            receipt = await shard.outgoing_receipt(wanted)
            sent = (receipt,) if receipt is not None else await shard.outgoing_of(wanted)
            if len(sent) > 1:
                raise invalid_params(
                    f"the transaction sent {len(sent)} messages, so its hash is ambiguous: pass an id from shard_getCrossShardTransaction"
                )
            if sent:
                try:
                    return await _prove(context, sent[0])
                except InvalidQuery:
                    if (found := await _search(context, number, wanted)) is None:
                        raise
                    return found
        elif context.remote is not None:
            (response,) = await context.remote.call(number, "shard_getReceiptProof", [[data(wanted)]])
            if isinstance(response, RpcError):
                raise response
            if isinstance(response, msgspec.Raw) and bytes(response) != b"null":
                return response
    for number, shard in context.hosted() if context.remote is not None else ():
        if shard is not None and await has_pruned_history(shard) and (found := await _search(context, number, wanted)) is not None:
            return found
    return None


async def _search(context: Context, shard: int, wanted: bytes) -> msgspec.Raw | None:
    """Fetch a cross-shard message's proof from a peer with a longer history. Return None if no peer has the proof."""
    try:
        (response,) = [None] if context.remote is None else await context.remote.call(shard, SEARCH_PROOF, [[data(wanted)]])
    except Unhosted:
        return None
    return response if isinstance(response, msgspec.Raw) and bytes(response) != b"null" else None


async def _prove(context: Context, receipt: OutgoingReceipt) -> MessageProof | None:
    try:
        proof = await context.backend.receipt_proof(receipt)
    except InvalidProof as error:
        context.observe.limit_hit("receipt_proof_max")
        advice = "check it with shard_getCrossShardTransaction on a node of your own"
        raise RpcError(SERVER, f"this message cannot be proved: {error.message}; {advice}") from error
    if proof is None:
        return None
    return MessageProof(
        id=data(receipt.id),
        source=Quantity(receipt.source),
        destination=Quantity(receipt.destination),
        nonce=Quantity(receipt.nonce),
        proof=data(proof),
    )

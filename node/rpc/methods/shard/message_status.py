"""Builds the status of a cross-shard message. Each step is read locally, or from a peer if the shard is not hosted here."""

from __future__ import annotations

import msgspec

from consensus.economy.messages import Outcome
from node.backend.interface import NetworkBackend, ShardBackend
from node.backend.values import BlockRef
from node.executors.requests.reads import Header, OutgoingIn, Receipt
from node.rpc.context import Context
from node.rpc.errors import RpcError
from node.rpc.history import has_pruned_history
from node.rpc.limits import MESSAGES_PER_TRANSACTION_MAX
from node.rpc.methods.beacon.beacon import ref
from node.rpc.methods.shard.callbacks import callback_of, render_note
from node.rpc.params.forms import data, moment, quantity
from node.rpc.remote_shards import SEARCH, request_remote
from node.rpc.render import Json
from primitives.errors import InvalidQuery
from primitives.headers import ShardHeader
from primitives.operations import Inbound, decode_operation
from shard.contracts import OUTBOX
from shard.system import receipt_of_log
from shard.views import Log, OutgoingReceipt, ReceiptView

RETURNS_MAX = 3
"""Maximum nesting of replies (refunds or call results) in a cross-shard message's status. It guards against endless chains from a peer."""
BLOCKS_SEARCHED_MAX = 32
"""Maximum number of beacon blocks, from a message's crosslink on, that are searched for its delivery. It is usually in the first two."""


class _Block(msgspec.Struct):
    hash: str


class _Sent(msgspec.Struct):
    block: _Block
    timestamp: str | None


class _PeerStatus(msgspec.Struct):
    id: str
    source: str
    state: str
    sent: _Sent


class _PeerResponse(msgspec.Struct):
    """The fields that this node reads from a peer's response to shard_getCrossShardTransaction."""

    transaction: str = msgspec.field(name="transactionHash")
    receipts: list[_PeerStatus]


async def time_of(shard: ShardBackend, block_hash: bytes) -> str | None:
    """Return the timestamp of a hosted shard's block in hex, or None if the block is unknown."""
    header = await shard.request(Header(block_hash))
    return None if header is None else hex(ShardHeader.decode(header).timestamp)


async def message_status(context: Context, receipt: OutgoingReceipt, sent_at: str | None, returns_max: int = RETURNS_MAX) -> Json:
    """Return a cross-shard message's status as JSON, with replies nested up to `returns_max` deep. `sent_at` is its block's timestamp."""
    crossing = await context.backend.receipt_progress(receipt)
    shard_count = context.backend.genesis.parameters.shard_count
    is_crosslinked = crossing.crosslink is not None or crossing.is_pruned
    # A peer that asks about a destination which is not hosted here gets "crosslinked", and looks for the delivery itself.
    is_delivered = crossing.is_delivered and (context.remote is not None or context.backend.shard(receipt.destination) is not None)
    delivered = await _delivered(context, receipt, is_crosslinked) if receipt.destination < shard_count else None
    if delivered is None and is_delivered:
        delivered = await _search_delivery(context, receipt)
    delivery: Json | None = None
    outcome = None
    returned = None
    if delivered is not None:
        delivery = _delivery(context, delivered, receipt.destination)
        returned = await _returned(context, receipt, delivered, returns_max - 1) if returns_max else None
        outcome = "success" if delivered.status else "refunded" if returned else "failed"
    crosslink = (
        None
        if crossing.crosslink is None or crossing.crosslink_timestamp is None
        else {
            "block": ref(crossing.crosslink),
            "timestamp": hex(crossing.crosslink_timestamp),
            "final": moment(context.backend.final_at(shard_count, crossing.crosslink.number)),
        }
    )
    return {
        "id": data(receipt.id),
        "state": "delivered" if delivery or is_delivered else "crosslinked" if is_crosslinked else "sent",
        "outcome": outcome,
        "source": hex(receipt.source),
        "destination": hex(receipt.destination),
        "nonce": hex(receipt.nonce),
        "kind": hex(receipt.kind),
        "sender": data(receipt.sender),
        "to": data(receipt.to),
        "amount": quantity(receipt.amount),
        "gasLimit": hex(receipt.gas_limit),
        "fee": quantity(receipt.fee),
        "refundTo": data(receipt.refund_to),
        "data": data(receipt.data),
        "queued": moment(context.backend.queued_at(receipt.transaction_hash)),
        "sent": {
            "final": moment(context.backend.final_at(receipt.source, receipt.block_number)),
            "block": ref(BlockRef(receipt.block_number, receipt.block_hash)),
            "timestamp": sent_at,
            "transactionHash": data(receipt.transaction_hash),
            "finalized": is_crosslinked,
        },
        "crosslink": crosslink,
        "bundle": moment(crossing.bundle_ms),
        "delivery": delivery,
        "returned": returned,
        "callback": callback_of(receipt, delivery, returned),
        "beacon": None,
        **({"held": True} if crossing.is_held else {}),
    } | (beacon_status(context.backend, receipt, crossing.crosslink) if receipt.destination == shard_count else {})


async def complete_status(context: Context, response: msgspec.Raw) -> object:
    """Add delivery details to a message status that came from a peer. The peer omits them if it does not host the destination shard."""
    try:
        place = msgspec.json.decode(response, type=_PeerResponse)
        lacking = next((one for one in place.receipts if one.state == "crosslinked"), None)
        if lacking is None or len(place.receipts) > MESSAGES_PER_TRANSACTION_MAX:
            return response
        source = int(lacking.source, 16)
        block_hash = bytes.fromhex(lacking.sent.block.hash.removeprefix("0x"))
    except (msgspec.MsgspecError, ValueError):
        return response
    wanted = {one.id for one in place.receipts}
    sent = [receipt for receipt in await _sent_in(context, source, block_hash) if data(receipt.id) in wanted]
    if len(sent) != len(wanted):
        return response
    return {"transactionHash": place.transaction, "receipts": [await message_status(context, one, lacking.sent.timestamp) for one in sent]}


async def _sent_in(context: Context, shard: int, block_hash: bytes) -> list[OutgoingReceipt]:
    """Fetch from a peer the cross-shard messages that a block sent. Return an empty list if no peer responds."""
    shard_count = context.backend.genesis.parameters.shard_count
    if context.remote is None or not 0 <= shard < shard_count:
        return []
    try:
        sent = await request_remote(context.remote, shard, OutgoingIn(block_hash))
    except (RpcError, InvalidQuery):
        return []
    return [one for one in sent if one.source == shard and 0 <= one.destination <= shard_count and one.block_number >= 0]


async def _delivered(context: Context, receipt: OutgoingReceipt, is_crosslinked: bool) -> ReceiptView | None:
    """Return the transaction receipt of a cross-shard message's delivery, or None. Peers are asked only if the message is crosslinked."""
    here = context.backend.shard(receipt.destination)
    found = None if here is None else await here.receipt(receipt.id)
    if found is not None or context.remote is None or not is_crosslinked or (here is not None and not await has_pruned_history(here)):
        return found
    try:
        return await request_remote(context.remote, receipt.destination, Receipt(receipt.id))
    except (RpcError, InvalidQuery):
        return None


async def _search_delivery(context: Context, receipt: OutgoingReceipt) -> ReceiptView | None:
    """Ask peers for the transaction receipt of a cross-shard message's delivery. Return None if no peer has it."""
    try:
        return None if context.remote is None else await request_remote(context.remote, receipt.destination, Receipt(receipt.id), SEARCH)
    except (RpcError, InvalidQuery):
        return None


def _delivery(context: Context, delivered: ReceiptView, shard: int) -> Json:
    transaction = delivered.transaction
    here = context.backend.shard(shard)
    finalized = context.backend.beacon_head().crosslinks[shard].block if here is None else here.heads().finalized
    return {
        "final": moment(context.backend.final_at(shard, transaction.block_number)),
        "block": ref(BlockRef(transaction.block_number, transaction.block_hash)),
        "timestamp": hex(transaction.timestamp),
        "transactionHash": data(transaction.hash),
        "status": hex(delivered.status),
        "gasUsed": hex(delivered.gas_used),
        "finalized": transaction.block_number <= finalized.number,
        **render_note(delivered.note),
    }


async def _returned(context: Context, receipt: OutgoingReceipt, delivered: ReceiptView, returns_max: int) -> Json | None:
    """Return the status of a message's reply (a refund or call result), or None. `returns_max` limits how deep further replies nest."""
    for log in reversed(delivered.logs):  # the reply comes after any messages that the called contract sends itself
        try:
            sent = receipt_of_log(Log(log.address, log.topics, log.data), receipt.destination)
        except (IndexError, OverflowError):
            continue  # Outbox never writes such a log, but a peer could forge one
        if sent is not None and sent.sender == OUTBOX and sent.destination == receipt.source:
            outgoing = await _sent_home(context, receipt.destination, delivered, log.topics[1])
            return None if outgoing is None else await message_status(context, outgoing, hex(delivered.transaction.timestamp), returns_max)
    return None


async def _sent_home(context: Context, shard: int, delivered: ReceiptView, identity: bytes) -> OutgoingReceipt | None:
    here = context.backend.shard(shard)
    found = None if here is None else await here.outgoing_receipt(identity)
    if found is not None:
        return found
    return next((one for one in await _sent_in(context, shard, delivered.transaction.block_hash) if one.id == identity), None)


def beacon_status(backend: NetworkBackend, receipt: OutgoingReceipt, crosslink: BlockRef | None) -> Json:
    """Return the status fields of a message sent to the beacon chain: whether it was processed, and with what result."""
    state = backend.beacon.staked()
    answer = backend.beacon.answer(receipt.id)
    if answer is None:
        # A node that started by state sync lacks earlier results.
        is_delivered = state is not None and receipt.nonce < state.own.incoming[receipt.source].count
        return {"beacon": {"result": None}} | ({"state": "delivered"} if is_delivered else {})
    result = Outcome(answer.outcome)
    return {
        "state": "delivered",
        "outcome": "success" if result is Outcome.DONE else "failed",
        "beacon": {"result": result.name.lower()},
        "delivery": None if crosslink is None else _beacon_delivery(backend, receipt, crosslink.number, result),
    }


def _beacon_delivery(backend: NetworkBackend, receipt: OutgoingReceipt, first: int, result: Outcome) -> Json | None:
    for height in range(first, first + BLOCKS_SEARCHED_MAX):
        view = backend.beacon.block(height)
        if view is None:
            break
        pages = (page for page in map(decode_operation, view.block.operations) if isinstance(page, Inbound))
        if any((one.source, one.nonce) == (receipt.source, receipt.nonce) for page in pages for one in page.receipts):
            return {
                "final": moment(backend.final_at(receipt.destination, height)),
                "block": ref(BlockRef(height, view.root)),
                "timestamp": hex(view.block.timestamp),
                "transactionHash": data(receipt.id),
                "status": hex(result is Outcome.DONE),
                "gasUsed": "0x0",
                "finalized": True,
                **render_note(None),
                "error": None if result is Outcome.DONE else f"rejected: {result.name.lower()}",
            }
    return None

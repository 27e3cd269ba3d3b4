"""Builds the status of a cross-shard message. Each step is read locally, or from a peer if the shard is not hosted here."""

from __future__ import annotations

import msgspec
from msgspec.structs import asdict, replace

from consensus.economy.messages import Outcome
from node.backend.interface import NetworkBackend, ShardBackend
from node.backend.values import BlockRef, ReceiptProgress
from node.executors.requests.reads import Header, OutgoingIn, Receipt
from node.rpc.context import Context
from node.rpc.errors import RpcError
from node.rpc.history import has_pruned_history
from node.rpc.limits import MESSAGES_PER_TRANSACTION_MAX
from node.rpc.methods.shard.callbacks import callback_of, execution_of
from node.rpc.params.forms import data
from node.rpc.remote_shards import SEARCH, request_remote
from node.rpc.render import block_id, moment
from primitives.api.forms import BlockId, Quantity, from_json
from primitives.api.message_status import BeaconResult, CrossShardTransaction, Delivery, MessageCrosslink, MessageStatus, Sending
from primitives.errors import InvalidQuery
from primitives.headers import ShardHeader
from primitives.operations import Inbound, decode_operation
from shard.contracts import OUTBOX
from shard.system import receipt_of_log
from shard.views import Log, OutgoingReceipt, ReceiptView, small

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
    """The fields that this node reads from a peer's `CrossShardTransaction`. Skipping the others keeps a huge response cheap."""

    transaction: str = msgspec.field(name="transactionHash")
    receipts: list[_PeerStatus]


async def time_of(shard: ShardBackend, block_hash: bytes) -> Quantity | None:
    """Return the timestamp of a hosted shard's block, or None if the block is unknown."""
    header = await shard.request(Header(block_hash))
    return None if header is None else Quantity(ShardHeader.decode(header).timestamp)


async def message_status(
    context: Context, receipt: OutgoingReceipt, sent_at: Quantity | None, returns_max: int = RETURNS_MAX
) -> MessageStatus:
    """Return a cross-shard message's status, with replies nested up to `returns_max` deep. `sent_at` is its block's timestamp."""
    crossing = await context.backend.receipt_progress(receipt)
    shard_count = context.backend.genesis.parameters.shard_count
    is_crosslinked = crossing.crosslink is not None or crossing.is_pruned
    # A peer that asks about a destination which is not hosted here gets "crosslinked", and looks for the delivery itself.
    is_delivered = crossing.is_delivered and (context.remote is not None or context.backend.shard(receipt.destination) is not None)
    delivered = await _delivered(context, receipt, is_crosslinked) if receipt.destination < shard_count else None
    if delivered is None and is_delivered:
        delivered = await _search_delivery(context, receipt)
    delivery = None
    returned = None
    if delivered is not None:
        delivery = delivery_of(context, delivered, receipt.destination)
        returned = await _returned(context, receipt, delivered, returns_max - 1) if returns_max else None
    state = "crosslinked" if is_crosslinked else "sent"
    status = MessageStatus(
        id=data(receipt.id),
        state="delivered" if delivery or is_delivered else state,
        outcome=_outcome(delivery, returned),
        source=Quantity(receipt.source),
        destination=Quantity(receipt.destination),
        nonce=Quantity(receipt.nonce),
        kind=Quantity(receipt.kind),
        sender=data(receipt.sender),
        to=data(receipt.to),
        amount=Quantity(small(receipt.amount)),
        gas_limit=Quantity(receipt.gas_limit),
        fee=Quantity(small(receipt.fee)),
        refund_to=data(receipt.refund_to),
        data=data(receipt.data),
        queued=moment(context.backend.queued_at(receipt.transaction_hash)),
        sent=Sending(
            final=moment(context.backend.final_at(receipt.source, receipt.block_number)),
            block=BlockId(Quantity(receipt.block_number), data(receipt.block_hash)),
            timestamp=sent_at,
            transaction_hash=data(receipt.transaction_hash),
            finalized=is_crosslinked,
        ),
        crosslink=_crosslink(context.backend, crossing),
        bundle=moment(crossing.bundle_ms),
        delivery=delivery,
        returned=returned,
        callback=callback_of(receipt, delivery, returned),
        held=True if crossing.is_held else msgspec.UNSET,
    )
    return _with_beacon_result(status, context.backend, receipt, crossing.crosslink) if receipt.destination == shard_count else status


def _outcome(delivery: Delivery | None, returned: MessageStatus | None) -> str | None:
    if delivery is None:
        return None
    if delivery.has_succeeded:
        return "success"
    return "failed" if returned is None else "refunded"


def _crosslink(backend: NetworkBackend, crossing: ReceiptProgress) -> MessageCrosslink | None:
    if crossing.crosslink is None or crossing.crosslink_timestamp is None:
        return None
    return MessageCrosslink(
        block=block_id(crossing.crosslink),
        timestamp=Quantity(crossing.crosslink_timestamp),
        final=moment(backend.final_at(backend.genesis.parameters.beacon, crossing.crosslink.number)),
    )


async def complete_status(context: Context, response: msgspec.Raw) -> CrossShardTransaction | msgspec.Raw:
    """Add delivery details to a message status that came from a peer. The peer omits them if it does not host the destination shard."""
    try:
        place = msgspec.json.decode(response, type=_PeerResponse)
        lacking = next((one for one in place.receipts if one.state == "crosslinked"), None)
        if lacking is None or len(place.receipts) > MESSAGES_PER_TRANSACTION_MAX:
            return response
        source = int(lacking.source, 16)
        block_hash = bytes.fromhex(lacking.sent.block.hash.removeprefix("0x"))
        sent_at = None if lacking.sent.timestamp is None else from_json(lacking.sent.timestamp, Quantity)
    except (msgspec.MsgspecError, ValueError):
        return response
    wanted = {one.id for one in place.receipts}
    sent = [receipt for receipt in await _sent_in(context, source, block_hash) if data(receipt.id) in wanted]
    if len(sent) != len(wanted):
        return response
    statuses = [await message_status(context, one, sent_at) for one in sent]
    return CrossShardTransaction(transaction_hash=place.transaction, receipts=statuses)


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


def delivery_of(context: Context, delivered: ReceiptView, shard: int) -> Delivery:
    """Describe the delivery that has this receipt on `shard`."""
    transaction = delivered.transaction
    here = context.backend.shard(shard)
    finalized = context.backend.beacon_head().crosslinks[shard].block if here is None else here.heads().finalized
    return Delivery(
        **asdict(execution_of(delivered.status, delivered.gas_used, delivered.note)),
        final=moment(context.backend.final_at(shard, transaction.block_number)),
        block=BlockId(Quantity(transaction.block_number), data(transaction.block_hash)),
        timestamp=Quantity(transaction.timestamp),
        transaction_hash=data(transaction.hash),
        finalized=transaction.block_number <= finalized.number,
    )


async def _returned(context: Context, receipt: OutgoingReceipt, delivered: ReceiptView, returns_max: int) -> MessageStatus | None:
    """Return the status of a message's reply (a refund or call result), or None. `returns_max` limits how deep further replies nest."""
    for log in reversed(delivered.logs):  # the reply comes after any messages that the called contract sends itself
        try:
            sent = receipt_of_log(Log(log.address, log.topics, log.data), receipt.destination)
        except (IndexError, OverflowError):
            continue  # Outbox never writes such a log, but a peer could forge one
        if sent is not None and sent.sender == OUTBOX and sent.destination == receipt.source:
            outgoing = await _sent_home(context, receipt.destination, delivered, log.topics[1])
            sent_at = Quantity(delivered.transaction.timestamp)
            return None if outgoing is None else await message_status(context, outgoing, sent_at, returns_max)
    return None


async def _sent_home(context: Context, shard: int, delivered: ReceiptView, identity: bytes) -> OutgoingReceipt | None:
    here = context.backend.shard(shard)
    found = None if here is None else await here.outgoing_receipt(identity)
    if found is not None:
        return found
    return next((one for one in await _sent_in(context, shard, delivered.transaction.block_hash) if one.id == identity), None)


def _with_beacon_result(
    status: MessageStatus, backend: NetworkBackend, receipt: OutgoingReceipt, crosslink: BlockRef | None
) -> MessageStatus:
    """Return the status of a message to the beacon chain, after adding whether it was processed, and with what result."""
    state = backend.beacon.staked()
    answer = backend.beacon.answer(receipt.id)
    if answer is None:
        # A node that started by state sync lacks earlier results.
        is_delivered = state is not None and receipt.nonce < state.own.incoming[receipt.source].count
        return replace(status, beacon=BeaconResult(None), state="delivered" if is_delivered else status.state)
    result = Outcome(answer.outcome)
    return replace(
        status,
        state="delivered",
        outcome="success" if result is Outcome.DONE else "failed",
        beacon=BeaconResult(result.name.lower()),
        delivery=None if crosslink is None else _beacon_delivery(backend, receipt, crosslink.number, result),
    )


def _beacon_delivery(backend: NetworkBackend, receipt: OutgoingReceipt, first: int, result: Outcome) -> Delivery | None:
    for height in range(first, first + BLOCKS_SEARCHED_MAX):
        view = backend.beacon.block(height)
        if view is None:
            break
        pages = (page for page in map(decode_operation, view.block.operations) if isinstance(page, Inbound))
        if any((one.source, one.nonce) == (receipt.source, receipt.nonce) for page in pages for one in page.receipts):
            return Delivery(
                status=Quantity(1 if result is Outcome.DONE else 0),
                gas_used=Quantity(0),
                error=None if result is Outcome.DONE else f"rejected: {result.name.lower()}",
                no_code=False,
                final=moment(backend.final_at(receipt.destination, height)),
                block=BlockId(Quantity(height), data(view.root)),
                timestamp=Quantity(view.block.timestamp),
                transaction_hash=data(receipt.id),
                finalized=True,
            )
    return None

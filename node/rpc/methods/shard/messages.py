"""The shard_* methods that track cross-shard messages and build the transactions that send them. Every endpoint serves them."""

from __future__ import annotations

from contextlib import suppress

import msgspec
import trio
from msgspec.structs import asdict

from node.backend.interface import ShardBackend
from node.backend.turns import charge
from node.executors.requests.reads import Storage
from node.rpc.context import Context
from node.rpc.declarations import Cost, network_method
from node.rpc.errors import SERVER, PeerBusy, RpcError, Unhosted, invalid_params
from node.rpc.history import has_pruned_history
from node.rpc.limits import MESSAGES_PER_TRANSACTION_MAX
from node.rpc.methods.shard.message_status import complete_status, message_status, time_of
from node.rpc.params.forms import data, parse_address, parse_data, parse_hash, parse_quantity
from node.rpc.render import moment
from node.rpc.shard_reads import read_code, view
from primitives.api.forms import Quantity
from primitives.api.message_status import CrossShardTransaction
from primitives.api.messages import CrossShardMessage, MessageContent, PendingMessage, PendingMessages, UnsignedCall, UnsignedTransfer
from primitives.callbacks import CALLBACK_GAS_BYTES
from primitives.prices import OSAKA_PRICES
from primitives.receipts import BUNDLE_RECEIPTS_MAX, RECEIVE_GAS, CrossShardReceipt
from primitives.rules import RECEIPT_TYPES
from shard.contracts import CLOSED, OUTBOX, OUTBOX_CONTRACT, RETURN_CLOSED
from shard.engine.state.account import is_delegation
from shard.prices import FEE_FACTOR
from shard.system import call_with_callback
from shard.transactions import read_transaction
from shard.transactions.model import TRANSACTION_GAS
from shard.views import big

FEE_MARGIN_PERCENT = 25
"""Safety margin added to a cross-shard message's fee, in case the base fee rises before the message is sent. Any excess is refunded."""
PEER_QUOTE_TIMEOUT_SECONDS = 1.0
"""Time for which `shard_buildCall` waits for a peer's quote. The call works without it."""
_DATA_BYTE_GAS = OSAKA_PRICES.floor_nonzero_byte


@network_method("shard_getCrossShardTransaction(hash) -> object|null")
async def get_cross_shard_transaction(context: Context, arguments: list[object]) -> CrossShardTransaction | msgspec.Raw | None:
    """Progress of the cross-shard messages that a transaction sent, or of one message by its id."""
    wanted = parse_hash(arguments[0], "argument 0")
    found = await _local_status(context, wanted)
    if found is not None or context.remote is None:
        return found
    for number, shard in context.hosted():
        if shard is None or not context.backend.serves(number) or await has_pruned_history(shard):
            try:
                (response,) = await context.remote.call(number, "shard_getCrossShardTransaction", [[data(wanted)]])
            except Unhosted:
                if shard is None:
                    raise
                continue
            if isinstance(response, msgspec.Raw) and bytes(response) != b"null":
                return await complete_status(context, response)
    return None


async def _local_status(context: Context, wanted: bytes) -> CrossShardTransaction | None:
    shards = [shard for _, shard in context.hosted() if shard is not None]
    # Try message ids first: a delivery's transaction hash is the message's id, and that transaction may have sent other messages.
    for shard in shards:
        outgoing = await shard.outgoing_receipt(wanted)
        if outgoing is not None:
            statuses = [await message_status(context, outgoing, await time_of(shard, outgoing.block_hash))]
            return CrossShardTransaction(transaction_hash=data(outgoing.transaction_hash), receipts=statuses)
    for shard in shards:
        sent = await shard.outgoing_of(wanted)
        if sent:
            sender = await shard.transaction(wanted)
            if sender is not None and sender.raw[0] in RECEIPT_TYPES:
                return None  # the hash is the id of a message whose source shard is not hosted here
            charge(len(sent[1:MESSAGES_PER_TRANSACTION_MAX]))
            sent_at = await time_of(shard, sent[0].block_hash)
            statuses = [await message_status(context, receipt, sent_at) for receipt in sent[:MESSAGES_PER_TRANSACTION_MAX]]
            return CrossShardTransaction(transaction_hash=data(wanted), receipts=statuses)
    return await _waiting(context, shards, wanted)


async def _waiting(context: Context, shards: list[ShardBackend], wanted: bytes) -> CrossShardTransaction | None:
    """Return the status of the cross-shard transaction with hash `wanted` if it is still in a pool, otherwise None."""
    for shard in shards:
        pooled = await shard.pooled_transaction(wanted)
        if pooled is not None and read_transaction(pooled.raw).to == OUTBOX:
            return CrossShardTransaction(transaction_hash=data(wanted), queued=moment(context.backend.queued_at(wanted)), receipts=[])
    return None


def _channel(context: Context, arguments: list[object]) -> tuple[int, int]:
    """Parse the first two arguments as a source shard and a different destination shard."""
    source, destination = (parse_quantity(arguments[i], f"argument {i}", 32) for i in (0, 1))
    shard_count = context.backend.genesis.parameters.shard_count
    for i, chain in enumerate((source, destination)):
        if chain >= shard_count:
            raise invalid_params(f"invalid argument {i}: no such shard, this network has shards 0 to {shard_count - 1}")
    if source == destination:
        raise invalid_params(f"invalid argument 1: source and destination are both shard {source}: choose another destination")
    return source, destination


def _content(context: Context, receipt: CrossShardReceipt) -> MessageContent:
    return MessageContent(
        id=data(receipt.identity(context.backend.genesis.parameters.receipt_form)),
        nonce=Quantity(receipt.nonce),
        kind=Quantity(receipt.kind),
        sender=data(receipt.sender),
        to=data(receipt.to),
        amount=Quantity(receipt.amount),
        gas_limit=Quantity(receipt.gas_limit),
        fee=Quantity(receipt.fee),
        refund_to=data(receipt.refund_to),
        data=data(receipt.data),
    )


def message_of(context: Context, receipt: CrossShardReceipt) -> CrossShardMessage:
    """Return a message's id, content and channel."""
    return CrossShardMessage(
        **asdict(_content(context, receipt)), source=Quantity(receipt.source), destination=Quantity(receipt.destination)
    )


@network_method("shard_getPendingReceipts(source, destination, nonce?) -> object", cost=Cost.HEAVY)
async def get_pending_receipts(context: Context, arguments: list[object]) -> PendingMessages:
    """Messages from one shard to another that are not delivered yet."""
    source, destination = _channel(context, arguments)
    channel = context.backend.channels.view(source, destination)
    first = channel.delivered
    if arguments[2] is not None:
        first = max(first, parse_quantity(arguments[2], "argument 2", 64))
    found = await context.backend.channels.pending(source, destination, first, BUNDLE_RECEIPTS_MAX)
    if found is None:
        raise RpcError(SERVER, f"neither shard {source} nor shard {destination} is hosted by this node: use a node that hosts one")
    end = first + len(found)
    messages = [
        PendingMessage(**asdict(_content(context, one)), state="crosslinked" if one.nonce < channel.recorded else "sent") for one in found
    ]
    return PendingMessages(
        source=Quantity(source),
        destination=Quantity(destination),
        sent=Quantity(channel.sent),
        crosslinked=Quantity(channel.recorded),
        delivered=Quantity(channel.delivered),
        closed=channel.is_closed,
        receipts=messages,
        next=Quantity(end) if found and end < channel.sent else None,
    )


async def _stored_base_fee(context: Context, source: int, destination: int, *, returns: bool = False) -> int:
    """Return the base fee of `destination` that Outbox on `source` has in its latest block, or 0 if this node does not host `source`.

    If it does, raise `RpcError` when the channel is closed because of a backlog.
    Pass `returns=True` if the message expects a reply, to check the channel in the opposite direction too.
    """
    shard = context.backend.shard(source)
    if shard is None:
        return 0
    word = await shard.request(Storage("latest", OUTBOX, big(OUTBOX_CONTRACT.slots["terms"] + destination)))
    terms = int.from_bytes(word or b"", "big")
    if terms & CLOSED:
        raise RpcError(SERVER, f"the channel from shard {source} to shard {destination} is congested: try again later")
    if returns and terms & RETURN_CLOSED:
        raise RpcError(SERVER, f"the reply channel from shard {destination} to shard {source} is congested: try again later")
    return terms & ~RETURN_CLOSED


def _own_base_fee(context: Context, source: int) -> int:
    """Return the source shard's next base fee in wei per gas. If that shard is not hosted here, use the fee in its latest crosslink."""
    shard = context.backend.shard(source)
    return context.backend.beacon_head().crosslinks[source].base_fee if shard is None else shard.heads().next_base_fee


async def _peer_quote(context: Context, source: int, destination: int, gas: int, callback_gas: int) -> int:
    """Return the fee that Outbox asks in the latest block of `source` according to a peer, or 0 without a valid response in time."""
    call = OUTBOX_CONTRACT.encode_call("quoteWithCallback", destination, gas, callback_gas)
    output = None
    with trio.move_on_after(PEER_QUOTE_TIMEOUT_SECONDS) as waiting, suppress(RpcError, PeerBusy, msgspec.DecodeError, ValueError):
        output = await view(context, source, OUTBOX, call)
    if waiting.cancelled_caught:
        context.observe.limit_hit("peer_quote_timeout_seconds")
    return int.from_bytes((output or b"")[:32], "big")


def _with_margin(quote: int) -> int:
    return quote + quote * FEE_MARGIN_PERCENT // 100


def _outbox_transaction(context: Context, source: int, payload: bytes, amount: int, fee: int) -> UnsignedTransfer:
    value = amount + fee
    if value >= 2**256:
        raise invalid_params("invalid argument 3: amount and fee together exceed 256 bits")
    chain_id = context.backend.genesis.parameters.chain_id(source)
    return UnsignedTransfer(chain_id=Quantity(chain_id), to=data(OUTBOX), data=data(payload), value=Quantity(value), fee=Quantity(fee))


async def _is_contract(context: Context, shard: int, address: bytes) -> bool:
    """Return whether an address has code of its own. An EIP-7702 account has none, and its key can spend on every shard."""
    code = await read_code(context, shard, address)
    return bool(code) and not is_delegation(code)


@network_method("shard_buildTransfer(source, destination, to, amount, refundTo?) -> object")
async def build_transfer(context: Context, arguments: list[object]) -> UnsignedTransfer:
    """Unsigned transaction that sends coins to another shard."""
    source, destination = _channel(context, arguments)
    to = parse_address(arguments[2], "argument 2")
    amount = parse_quantity(arguments[3], "argument 3")
    refund_to = None if arguments[4] is None else parse_address(arguments[4], "argument 4")
    await _stored_base_fee(context, source, destination)
    if await _is_contract(context, destination, to):
        if refund_to is None:
            problem = f"the recipient is a contract on shard {destination}, and may reject the coins"
            raise invalid_params(f"missing argument 4: {problem}: pass the address that gets the refund")
        # A call without data runs the contract's `receive`, and is refunded if that reverts.
        gas = min(RECEIVE_GAS, context.backend.genesis.parameters.receipt_gas_max)
        call = await build_call(context, [*arguments[:4], "0x", hex(gas), data(refund_to), None])
        return UnsignedTransfer(chain_id=call.chain_id, to=call.to, data=call.data, value=call.value, fee=call.fee)
    # Asking peers about every shard would turn one request into dozens.
    others = [number for number, shard in context.hosted() if number == source or (shard is not None and number != destination)]
    charge(len(others))
    for other in others:
        if await _is_contract(context, other, to):
            problem = f"the recipient is a contract on shard {other}, but not on shard {destination}"
            raise invalid_params(f"invalid argument 2: {problem}: deploy it there first, or call Outbox.transfer to send anyway")
    return _outbox_transaction(context, source, OUTBOX_CONTRACT.encode_call("transfer", destination, to), amount, fee=0)


@network_method("shard_buildCall(source, destination, to, amount, data, gas, refundTo, callbackGas?) -> object")
async def build_call(context: Context, arguments: list[object]) -> UnsignedCall:
    """Unsigned transaction that calls a contract on another shard."""
    source, destination = _channel(context, arguments)
    to = parse_address(arguments[2], "argument 2")
    amount = parse_quantity(arguments[3], "argument 3")
    payload = parse_data(arguments[4], "argument 4")
    gas = parse_quantity(arguments[5], "argument 5", 64)
    refund_to = parse_address(arguments[6], "argument 6")
    callback_gas = None if arguments[7] is None else parse_quantity(arguments[7], "argument 7", 64)
    parameters = context.backend.genesis.parameters
    data_max = parameters.data_max - (0 if callback_gas is None else CALLBACK_GAS_BYTES)
    if len(payload) > data_max:
        raise invalid_params(f"invalid argument 4: the data has {len(payload)} bytes, but the limit is {data_max}")
    least = TRANSACTION_GAS + _DATA_BYTE_GAS * len(payload)
    if not least <= gas <= parameters.receipt_gas_max:
        raise invalid_params(f"invalid argument 5: the gas limit is out of range, want {least} to {parameters.receipt_gas_max}")
    if callback_gas is not None and not TRANSACTION_GAS <= callback_gas <= parameters.receipt_gas_max:
        raise invalid_params(
            f"invalid argument 7: the callback gas limit is out of range, want {TRANSACTION_GAS} to {parameters.receipt_gas_max}"
        )
    stored_fee = await _stored_base_fee(context, source, destination, returns=callback_gas is not None)
    # The source's next block copies this base fee to Outbox. Until then, Outbox may have an older one.
    next_fee = context.backend.beacon_head().crosslinks[destination].base_fee
    quote = FEE_FACTOR * gas * next_fee
    sent = OUTBOX_CONTRACT.encode_call("send", destination, to, amount, gas, refund_to, payload)
    if callback_gas is not None:
        quote += FEE_FACTOR * callback_gas * _own_base_fee(context, source)
        sent = call_with_callback(
            rules=parameters.rules,
            shard=destination,
            to=to,
            amount=amount,
            gas=gas,
            callback_gas=callback_gas,
            refund_to=refund_to,
            data=payload,
        )
    fee = _with_margin(quote + FEE_FACTOR * gas * max(0, stored_fee - next_fee))
    # A client may simulate at `latest`, so the quote must suffice there too.
    if (shard := context.backend.shard(source)) is None:
        # Any peer may respond, so it must not decide what the user pays.
        quote = max(quote, min(fee, await _peer_quote(context, source, destination, gas, callback_gas or 0)))
    else:
        quote = max(quote, FEE_FACTOR * (gas * stored_fee + (callback_gas or 0) * shard.heads().base_fee))
    if fee < quote:
        fee = _with_margin(quote)
    return UnsignedCall(**asdict(_outbox_transaction(context, source, sent, amount, fee)), quote=Quantity(quote))

"""shard_getOutcome: follows a transaction's messages over all shards (docs/reference/json-rpc.md#shard_getoutcome).

A delivery's transaction hash is the id in the `Sent` log of its parent, so the walk needs one receipt per message. It first climbs from the
requested hash to the signed transaction, and then descends level by level. The messages on the way up are checked whatever the limits.
"""

from __future__ import annotations

from collections import deque

import trio
from msgspec.structs import replace

from node.rpc import limits
from node.rpc.context import Context
from node.rpc.declarations import network_method
from node.rpc.errors import BUSY, RpcError, invalid_params
from node.rpc.methods.shard.message_status import delivery_of, message_status
from node.rpc.methods.shard.outcome_costs import costs_by_shard, payers_of
from node.rpc.methods.shard.outcome_reads import Mined, OutcomeReader, Parent, Pending, as_outgoing
from node.rpc.params.forms import data, parse_hash
from primitives.api.forms import BlockId, Quantity
from primitives.api.outcomes import CausedMessage, Origin, Outcome, Payer
from primitives.receipts import CrossShardReceipt
from shard.views import OutgoingReceipt, small


@network_method("shard_getOutcome(hash, fromOrigin?) -> object|null")
async def get_outcome(context: Context, arguments: list[object]) -> Outcome | None:
    """State and cost of a transaction and of all messages that it has caused, by its hash or by the id of one of them."""
    wanted = parse_hash(arguments[0], "argument 0")
    if not isinstance(arguments[1], bool | None):
        raise invalid_params("invalid argument 1: want true or false")
    reader = OutcomeReader(context)
    found = await reader.find(wanted)
    if found is None:
        # Without one of the shards, "no such transaction" would be a guess.
        for shard, error in reader.failures.items():
            if context.backend.shard(shard) is None:
                raise error
        return None
    if isinstance(found, Pending):
        return _pending(wanted, found)
    return await _Walk(context, reader, from_origin=arguments[1] is not False).outcome(wanted, found)


class _Walk:
    """The walk of one request."""

    def __init__(self, context: Context, reader: OutcomeReader, *, from_origin: bool) -> None:
        self._context = context
        self._reader = reader
        self._from_origin = from_origin
        self._parameters = context.backend.genesis.parameters
        self._deadline = trio.current_time() + limits.OUTCOME_SECONDS_MAX
        self._is_spent = False
        self._path: set[bytes] = set()
        """The ids of the requested message and of its ancestors."""
        self._deliveries: dict[bytes, Mined] = {}
        self._listed: dict[bytes, OutgoingReceipt] = {}

    async def outcome(self, hash: bytes, found: Mined | Parent) -> Outcome:
        start = await self._climb(hash, found)
        if isinstance(start, Mined):
            return self._summary(start, await self._descend(start.sent), lacks_origin=False)
        lacks_origin = self._from_origin and start.source != self._parameters.beacon
        return self._summary(None, await self._descend([start]), lacks_origin=lacks_origin)

    async def _climb(self, hash: bytes, found: Mined | Parent) -> Mined | OutgoingReceipt:
        """Return the signed transaction that has caused `hash`. If it is not wanted or not found, return the earliest message."""
        while isinstance(found, Parent) or found.is_delivery:
            self._path.add(hash)
            message, parent = await self._sending(hash, found)
            if parent is None or not self._from_origin:
                return message
            if parent.is_delivery and (len(self._path) >= limits.OUTCOME_ANCESTORS_MAX or message.transaction_hash in self._path):
                self._context.observe.limit_hit("outcome_ancestors_max")
                return message
            hash = message.transaction_hash
            found = parent
        return found

    async def _sending(self, id: bytes, found: Mined | Parent) -> tuple[OutgoingReceipt, Mined | None]:
        """Return a message and its parent. Without the parent, only the delivery describes the message."""
        reader = self._reader
        described = None
        if isinstance(found, Parent):
            place: Parent | None = found
        else:
            self._deliveries[id] = found
            delivered = CrossShardReceipt.from_transaction_bytes(found.receipt.transaction.raw, self._parameters.receipt_form)
            described = as_outgoing(delivered, id, 0, b"", b"")
            place = await reader.parent(delivered.source, id) if delivered.source < self._parameters.shard_count else None
        parent = None if place is None else await reader.local(*place) or await reader.remote(*place)
        for message in () if parent is None else parent.sent:
            if message.id == id:
                return message, parent
        if described is None:
            raise RpcError(BUSY, "busy: the block that sent this message cannot be read now, try again")
        return described, None

    async def _descend(self, first: list[OutgoingReceipt]) -> list[CausedMessage]:
        """Check these messages and all that they have caused, and return them in breadth-first order."""
        messages: list[CausedMessage] = []
        queue = deque(self._list(first))
        while queue:
            sent = queue.popleft()
            message = _unchecked(sent)
            if not self._is_spent:
                self._check_limits(len(messages))
            if sent.id in self._path or not self._is_spent:
                message = await self._checked(sent, message)
            if sent.id in self._deliveries:
                queue += self._list(self._deliveries[sent.id].sent)
            messages.append(message)
            if len(messages) % limits.ITEMS_PER_TURN == 0:
                await trio.lowlevel.checkpoint()
        return messages

    def _list(self, sent: list[OutgoingReceipt]) -> list[OutgoingReceipt]:
        """Note messages, and return the new ones. Only a forged receipt repeats an id."""
        return [each for each in sent if self._listed.setdefault(each.id, each) is each]

    def _check_limits(self, count: int) -> None:
        """Note and report the first limit that the walk has reached after `count` messages."""
        observe = self._context.observe
        if count >= limits.OUTCOME_MESSAGES_MAX:
            observe.limit_hit("outcome_messages_max")
        elif self._reader.log_bytes > limits.OUTCOME_BYTES_MAX:
            observe.limit_hit("outcome_bytes_max")
        elif trio.current_time() > self._deadline:
            observe.limit_hit("outcome_seconds_max")
        else:
            return
        self._is_spent = True

    async def _checked(self, sent: OutgoingReceipt, message: CausedMessage) -> CausedMessage:
        """Return an unchecked message with its present status. Note its delivery."""
        reader = self._reader
        shard = sent.destination
        if shard == self._parameters.beacon:
            return await self._on_beacon(sent, message)
        delivery = self._deliveries.get(sent.id) or await reader.local(shard, sent.id)
        if delivery is None:
            progress = await self._context.backend.receipt_progress(sent)
            if progress.crosslink is None and not progress.is_pruned:
                return replace(message, state="sent", status="held" if progress.is_held else "pending")
            if progress.is_delivered:  # That may have happened after the first lookup.
                delivery = await reader.local(shard, sent.id)
            delivery = delivery or await reader.remote(shard, sent.id, searches=progress.is_delivered)
            if delivery is None and progress.is_delivered:
                return replace(message, state="delivered", status="unknown")
            if delivery is None:
                is_unreachable = shard in reader.failures and self._context.backend.shard(shard) is None
                waiting = "held" if progress.is_held else "pending"
                return replace(message, state="crosslinked", status="unknown" if is_unreachable else waiting)
        self._deliveries[sent.id] = delivery
        return replace(
            message,
            state="delivered",
            status=_status_of(delivery),
            delivery=delivery_of(self._context, delivery.receipt, shard),
            cost=Quantity(delivery.cost),
        )

    async def _on_beacon(self, sent: OutgoingReceipt, message: CausedMessage) -> CausedMessage:
        found = await message_status(self._context, sent, None)
        status = found.outcome or ("unknown" if found.state == "delivered" else "pending")
        return replace(message, state=found.state, status=status, delivery=found.delivery, beacon=found.beacon)

    def _summary(self, origin: Mined | None, messages: list[CausedMessage], *, lacks_origin: bool) -> Outcome:
        statuses = {message.status for message in messages}
        executions = list(self._deliveries.values())
        # The beacon chain's responses are final at once.
        is_final = all(message.delivery.finalized if message.delivery else message.has_run for message in messages)
        if origin is not None:
            statuses.add(_status_of(origin))
            executions.append(origin)
            is_final &= delivery_of(self._context, origin.receipt, origin.shard).finalized
        if lacks_origin:
            statuses.add("unchecked")
        shards = costs_by_shard(executions)
        return Outcome(
            status=_overall(statuses),
            finalized=is_final and not lacks_origin,
            truncated="unchecked" in statuses,
            origin=None if origin is None else _origin(origin),
            messages=messages,
            gas_used=Quantity(sum(each.gas_used for each in shards)),
            cost=Quantity(sum(each.cost for each in shards)),
            shards=shards,
            payers=None if origin is None else payers_of(origin, list(self._listed.values()), self._deliveries),
        )


def _status_of(execution: Mined) -> str:
    return "success" if execution.receipt.status else "failed"


def _overall(statuses: set[str]) -> str:
    """Return the status of an outcome whose parts have these statuses."""
    if statuses & {"pending", "held"}:
        return "pending"
    if statuses & {"unknown", "unchecked"}:
        return "unknown"
    return "failed" if "failed" in statuses else "success"


def _origin(origin: Mined) -> Origin:
    transaction = origin.receipt.transaction
    return Origin(
        hash=data(transaction.hash),
        shard=Quantity(origin.shard),
        sender=data(transaction.sender),
        status=_status_of(origin),
        block=BlockId(Quantity(transaction.block_number), data(transaction.block_hash)),
        gas_used=Quantity(origin.receipt.gas_used),
        cost=Quantity(origin.cost),
    )


def _pending(hash: bytes, found: Pending) -> Outcome:
    zero = Quantity(0)
    origin = Origin(
        hash=data(hash), shard=Quantity(found.shard), sender=found.sender, status="pending", block=None, gas_used=zero, cost=zero
    )
    return Outcome(
        status="pending",
        finalized=False,
        truncated=False,
        origin=origin,
        messages=[],
        gas_used=zero,
        cost=zero,
        shards=[],
        payers=[Payer(account=found.sender, paid=zero, refunded=zero)],
    )


def _unchecked(sent: OutgoingReceipt) -> CausedMessage:
    has_parent = bool(sent.transaction_hash)
    return CausedMessage(
        id=data(sent.id),
        source=Quantity(sent.source),
        destination=Quantity(sent.destination),
        nonce=Quantity(sent.nonce),
        kind=Quantity(sent.kind),
        sender=data(sent.sender),
        to=data(sent.to),
        amount=Quantity(small(sent.amount)),
        gas_limit=Quantity(sent.gas_limit),
        fee=Quantity(small(sent.fee)),
        refund_to=data(sent.refund_to),
        data=data(sent.data),
        parent=data(sent.transaction_hash) if has_parent else None,
        source_block=BlockId(Quantity(sent.block_number), data(sent.block_hash)) if has_parent else None,
        status="unchecked",
        state=None,
        delivery=None,
        beacon=None,
        cost=Quantity(0),
    )

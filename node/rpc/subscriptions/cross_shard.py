"""Notifications for shard_subscribe: finalized shard blocks and the progress of cross-shard messages."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence
from itertools import product
from typing import NamedTuple

import msgspec
from msgspec.structs import asdict, replace

from consensus.economy.messages import Outcome
from node.backend.interface import NetworkBackend, RpcObserver
from node.backend.values import BlockRef
from node.rpc.limits import ITEMS_PER_TURN, RECEIPTS_REMEMBERED_MAX, SUBSCRIBERS_PER_TURN
from node.rpc.params.forms import data
from node.rpc.render import block_id, moment
from node.rpc.subscriptions.pacing import NotificationPacer
from node.rpc.subscriptions.session import Subscription, Topic
from primitives.api.forms import Quantity, optional_quantity, to_json
from primitives.api.notifications import FinalizedNotification, MessageNotification, MessageStep
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt
from primitives.rules import RECEIPT_TYPES
from shard.views import BlockView, OutgoingReceipt, small

_encode = msgspec.json.Encoder().encode
_ITEM_COUNT = SUBSCRIBERS_PER_TURN // ITEMS_PER_TURN
"""Work estimate for one cross-shard receipt, in units of one notification. It decides how often to yield to the event loop."""


class ReceiptFilter(NamedTuple):
    """Selects the cross-shard receipts that a subscription matches. A field that is None matches anything."""

    source: int | None = None
    destination: int | None = None
    sender: bytes | None = None
    id: bytes | None = None


class ReceiptTopic(Topic[ReceiptFilter]):
    """The subscriptions to cross-shard receipts. They are indexed by filter, so that matching a receipt does not scan them all."""

    def __init__(self) -> None:
        super().__init__()
        self._by_criteria: dict[ReceiptFilter, dict[str, Subscription[ReceiptFilter]]] = {}

    def add(self, subscription: Subscription[ReceiptFilter]) -> None:
        super().add(subscription)
        self._by_criteria.setdefault(subscription.criteria, {})[subscription.id] = subscription

    def discard(self, subscription: Subscription[ReceiptFilter]) -> None:
        super().discard(subscription)
        candidates = self._by_criteria.get(subscription.criteria, {})
        candidates.pop(subscription.id, None)
        if not candidates:
            self._by_criteria.pop(subscription.criteria, None)

    def matching(self, receipt: CrossShardReceipt | OutgoingReceipt, id: bytes) -> list[Subscription[ReceiptFilter]]:
        choices = product((receipt.source, None), (receipt.destination, None), (receipt.sender, None), (id, None))
        return [subscription for choice in choices for subscription in self._by_criteria.get(ReceiptFilter(*choice), {}).values()]


class Delivery(NamedTuple):
    """A delivered cross-shard message."""

    hash: bytes
    receipt: CrossShardReceipt
    status: int | None
    """None if the block has been undone."""


class CrossShardEvents:
    """Sends the shard_subscribe notifications: finalized shard blocks, and each step in the progress of a cross-shard message."""

    def __init__(self, backend: NetworkBackend, observe: RpcObserver) -> None:
        self._backend = backend
        self._observe = observe
        self.finalized: Topic[int | None] = Topic()
        """Subscriptions to finalized shard blocks. Each one's criterion is a shard number, or None for all shards."""
        self.receipts = ReceiptTopic()
        shards = range(backend.genesis.parameters.shard_count)
        self._beacon = backend.genesis.parameters.beacon
        self._remembered_max = RECEIPTS_REMEMBERED_MAX
        self._sent: dict[int, deque[OutgoingReceipt]] = {shard: deque() for shard in shards}
        self._awaited: dict[int, deque[OutgoingReceipt]] = {shard: deque() for shard in shards}
        """Crosslinked receipts that still await their "received" notification, by destination shard."""
        self._for_beacon: deque[OutgoingReceipt] = deque()
        """Crosslinked receipts that the beacon chain has yet to process."""
        self._notified = [crosslink.block.number for crosslink in backend.beacon_head().crosslinks]

    def on_revert(self) -> None:
        """Continue from the restored crosslinks after the chains were reverted to a snapshot."""
        self._notified = [crosslink.block.number for crosslink in self._backend.beacon_head().crosslinks]

    def on_rollback(self, shard: int, height: int) -> None:
        """Drop the tracked receipts of a shard's undone blocks, which are those above `height`."""
        for receipts in filter(None, (self._sent[shard], *self._awaited.values(), self._for_beacon)):
            kept = [receipt for receipt in receipts if receipt.source != shard or receipt.block_number <= height]
            receipts.clear()
            receipts.extend(kept)

    def on_gap(self, shard: int) -> None:
        """Disconnect the subscribers that may want a message of a block of `shard` that cannot be reported."""
        self._observe.limit_hit("heads_behind_max")
        for subscription in self.receipts:
            ends = (subscription.criteria.source, subscription.criteria.destination)
            if shard in ends or None in ends:
                subscription.close_for_gap()

    async def on_beacon_head(self) -> None:
        """Handle a new final beacon block: notify subscribers of the newly crosslinked shard blocks and messages."""
        head = self._backend.beacon_head()
        pacer = NotificationPacer()
        for shard, crosslink in enumerate(head.crosslinks):
            if crosslink.block.number <= self._notified[shard]:
                continue
            self._notified[shard] = crosslink.block.number
            if self.finalized:
                notification = FinalizedNotification(
                    shard=Quantity(shard),
                    number=Quantity(crosslink.block.number),
                    hash=data(crosslink.block.hash),
                    beacon=block_id(head.block),
                    timestamp=Quantity(head.timestamp),
                )
                await pacer.notify((s for s in self.finalized if s.criteria in (None, shard)), _encode(to_json(notification)))
            await self._notify_crosslinked(shard, pacer)
        for shard in self._awaited:
            await self._notify_received(shard, pacer)
        await self._notify_processed(pacer)

    async def wanted_deliveries(self, view: BlockView, pacer: NotificationPacer) -> dict[bytes, CrossShardReceipt]:
        """Return the messages that a block has delivered and that have a subscriber, by transaction hash."""
        wanted = {}
        for transaction in view.transactions:
            if transaction.raw[0] not in RECEIPT_TYPES:
                break  # deliveries come first
            receipt = CrossShardReceipt.from_transaction_bytes(transaction.raw, self._backend.genesis.parameters.receipt_form)
            await pacer.spend(count=_ITEM_COUNT)
            if self.receipts.matching(receipt, transaction.hash):
                wanted[transaction.hash] = receipt
        return wanted

    async def on_block(
        self, number: int, view: BlockView, sent: Sequence[OutgoingReceipt], delivered: Sequence[Delivery], pacer: NotificationPacer
    ) -> None:
        """Handle a new final block of shard `number`: notify subscribers of its outgoing and its delivered cross-shard messages."""
        header = ShardHeader.decode(view.header)
        width = self._backend.genesis.parameters.limits(header.version).width
        self._remembered_max = max(self._remembered_max, width * RECEIPTS_REMEMBERED_MAX)
        block = BlockRef(header.number, view.hash)
        step = self._step("sent", number, block, header.timestamp)
        for receipt in sent:
            queued = moment(self._backend.queued_at(receipt.transaction_hash))
            await self._notify(replace(step, transaction_hash=data(receipt.transaction_hash), queued=queued), receipt, receipt.id, pacer)
            self._remember(self._sent[receipt.source], receipt)
        if sent:
            await self._notify_crosslinked(sent[0].source, pacer)
            await self._notify_processed(pacer)
        await self._notify_received(number, pacer)
        step = self._step("delivered", number, block, header.timestamp)
        for each in delivered:
            delivery = replace(step, transaction_hash=data(each.hash), status=optional_quantity(each.status))
            await self._notify(delivery, each.receipt, each.hash, pacer)

    def _step(self, event: str, chain: int, block: BlockRef, timestamp: int) -> MessageStep:
        """Return the fields that all messages with this event in one block share."""
        final = moment(self._backend.final_at(chain, block.number))
        return MessageStep(event=event, block=block_id(block), timestamp=Quantity(timestamp), final=final)

    def _remember(self, remembered: deque[OutgoingReceipt], receipt: OutgoingReceipt) -> None:
        if len(remembered) >= self._remembered_max:
            self._observe.limit_hit("receipts_remembered_max")
            evicted = remembered.popleft()
            for subscription in self.receipts.matching(evicted, evicted.id):
                subscription.close_for_gap()
        remembered.append(receipt)

    async def _notify_crosslinked(self, source: int, pacer: NotificationPacer) -> None:
        remembered = self._sent[source]
        head = self._backend.beacon_head()
        while remembered and remembered[0].block_number <= self._notified[source]:
            receipt = remembered.popleft()
            step = self._step("crosslinked", self._beacon, head.block, head.timestamp)
            if receipt.destination in self._awaited and self._backend.shard(receipt.destination) is not None:
                self._remember(self._awaited[receipt.destination], receipt)
            await self._notify(step, receipt, receipt.id, pacer)
            if receipt.destination == self._beacon:
                self._remember(self._for_beacon, receipt)

    async def _notify_processed(self, pacer: NotificationPacer) -> None:
        """Send a "delivered" notification for each receipt that the beacon chain has processed."""
        head = self._backend.beacon_head()
        waiting = self._for_beacon
        self._for_beacon = deque()
        for receipt in waiting:
            answer = self._backend.beacon.answer(receipt.id)
            if answer is None:
                self._for_beacon.append(receipt)
                await pacer.spend(count=_ITEM_COUNT)
                continue
            step = self._step("delivered", self._beacon, head.block, head.timestamp)
            status = Quantity(1 if answer.outcome == Outcome.DONE else 0)
            await self._notify(replace(step, transaction_hash=data(receipt.id), status=status), receipt, receipt.id, pacer)

    async def _notify_received(self, destination: int, pacer: NotificationPacer) -> None:
        """Send a "received" notification for each awaited receipt to `destination` that this node now has. Stop awaiting delivered ones."""
        waiting = self._awaited[destination]
        self._awaited[destination] = deque()
        missing = Counter[int]()
        while waiting:
            receipt = waiting.popleft()
            if missing[receipt.source] >= RECEIPTS_REMEMBERED_MAX:
                # Behind so many missing receipts, the source's others wait for a later pass. Each check searches the channel's pages.
                self._awaited[destination].append(receipt)
                continue
            at = moment(self._backend.arrived_at(receipt.source, destination, receipt.nonce))
            if at is not None:
                step = MessageStep(event="received", timestamp=at.timestamp, timestamp_ms=at.timestamp_ms)
                await self._notify(step, receipt, receipt.id, pacer)
            elif self._backend.channels.view(receipt.source, destination).delivered <= receipt.nonce:
                missing[receipt.source] += 1
                self._awaited[destination].append(receipt)
                await pacer.spend(count=_ITEM_COUNT)

    async def _notify(self, step: MessageStep, receipt: CrossShardReceipt | OutgoingReceipt, id: bytes, pacer: NotificationPacer) -> None:
        matching = self.receipts.matching(receipt, id)
        await pacer.spend(count=_ITEM_COUNT)
        if not matching:
            return
        notification = MessageNotification(
            **asdict(step),
            id=data(id),
            source=Quantity(receipt.source),
            destination=Quantity(receipt.destination),
            nonce=Quantity(receipt.nonce),
            kind=Quantity(receipt.kind),
            sender=data(receipt.sender),
            to=data(receipt.to),
            amount=Quantity(small(receipt.amount) if isinstance(receipt.amount, bytes) else receipt.amount),
        )
        await pacer.notify(matching, _encode(to_json(notification)))

"""Subscribers learn every step of the messages of wide blocks, at a bounded cost."""

from types import SimpleNamespace

import pytest

from node.rpc.limits import SEPARATE_STATUSES_MAX
from node.rpc.subscriptions import cross_shard
from node.rpc.subscriptions.cross_shard import CrossShardEvents, Delivery
from node.rpc.subscriptions.source import ShardSource
from primitives.limits import WIDE_LIMITS
from tests.node.rpc.fake import Observer
from tests.node.rpc.subscriptions.support import make_node, replace_view
from tests.node.rpc.subscriptions.test_subscriptions import delivery, outgoing

REMEMBERED = 10


class Watched:
    """A node with one subscriber to all messages."""

    def __init__(self, **limits):
        self.node, self.notified = make_node(), []
        genesis = self.node.genesis
        self.node.genesis = genesis.model_copy(update={"parameters": genesis.parameters.model_copy(update=limits)})
        self.events = CrossShardEvents(self.node, Observer())
        self.events.receipts.matching = lambda *_: [SimpleNamespace(close_for_gap=lambda: None)]

    async def spend(self, count):
        pass

    async def notify(self, subscriptions, result):
        self.notified.append(result)

    async def block(self, **content):
        self.node.block(transactions=content.get("transactions", ()), told=False)
        view = self.node.shards[0].blocks[-1]
        wanted = await self.events.wanted_deliveries(view, self)
        statuses = await ShardSource(self.node, 0, None).statuses(view.hash, list(wanted))
        delivered = [Delivery(each, receipt, statuses[each]) for each, receipt in wanted.items()]
        await self.events.on_block(0, view, content.get("sent", ()), delivered, self)

    async def send_and_crosslink(self, count):
        await self.block(sent=[outgoing(nonce=100 + nonce, block_number=11) for nonce in range(count)])
        self.events._notified[0] = 11
        await self.events._notify_crosslinked(0, self)

    def count(self, text):
        return sum(text in result for result in self.notified)


@pytest.mark.parametrize(("limits", "width"), [({}, 1), (WIDE_LIMITS._asdict(), WIDE_LIMITS.width)])
async def test_tracked_messages_grow_with_what_a_block_may_send(monkeypatch, limits, width):
    monkeypatch.setattr(cross_shard, "RECEIPTS_REMEMBERED_MAX", REMEMBERED)
    watched = Watched(**limits)
    await watched.send_and_crosslink(20 * REMEMBERED)
    assert watched.count(b'"crosslinked"') == width * REMEMBERED


async def test_one_pass_checks_a_bounded_number_of_missing_messages_and_loses_none(monkeypatch):
    monkeypatch.setattr(cross_shard, "RECEIPTS_REMEMBERED_MAX", REMEMBERED)
    watched, checked = Watched(**WIDE_LIMITS._asdict()), []
    await watched.send_and_crosslink(5 * REMEMBERED)
    watched.node.arrived_at = lambda *place: checked.append(place)
    await watched.events._notify_received(1, watched)
    assert len(checked) == REMEMBERED
    watched.node.arrived_at = lambda *_: 1000
    await watched.events._notify_received(1, watched)
    assert watched.count(b'"received"') == 5 * REMEMBERED


async def test_missing_messages_of_one_source_do_not_hold_back_those_of_another(monkeypatch):
    monkeypatch.setattr(cross_shard, "RECEIPTS_REMEMBERED_MAX", REMEMBERED)
    watched = Watched(**WIDE_LIMITS._asdict())
    await watched.send_and_crosslink(2 * REMEMBERED)
    watched.events._awaited[1].append(outgoing(source=2))
    watched.node.arrived_at = lambda source, *_: 1000 if source == 2 else None
    await watched.events._notify_received(1, watched)
    assert watched.count(b'"received"') == 1


async def test_statuses_of_many_deliveries_are_read_together():
    watched, count = Watched(), 4 * SEPARATE_STATUSES_MAX
    shard = watched.node.shards[0]
    deliveries = [replace_view(delivery(), hash=number.to_bytes(32)) for number in range(count)]
    shard.receipts |= {each.hash: SimpleNamespace(transaction=each, status=number % 2) for number, each in enumerate(deliveries)}
    await watched.block(transactions=deliveries)
    assert [b'"status":"0x1"' in result for result in watched.notified] == [False, True] * (count // 2)
    assert len(shard.asked) == 1

"""Queued notifications count toward the limits even before the client has received its subscription ids."""

import gc

import pytest
import trio

from node.rpc.subscriptions import session
from node.rpc.subscriptions.session import Notifier, Session, Topic, Totals, frame_of
from tests.node.rpc.fake import Observer

RESULT = b'"' + b"r" * 998 + b'"'


class Wallet:
    """A connection whose subscribe request has no response yet."""

    def __init__(self, totals: Totals, observer: Observer) -> None:
        self.session = Session(observer, totals)
        self.notifier = Notifier(self.session)
        self.topic: Topic[None] = Topic()

    def subscribe(self) -> str:
        return self.notifier.subscribe(self.topic, "eth_subscription", None)

    def notify(self, result: bytes = RESULT) -> None:
        for subscription in self.topic:
            subscription.notify(result)


@pytest.fixture
def totals():
    return Totals()


@pytest.fixture
def observer():
    return Observer()


def test_notifications_held_until_the_subscription_id_is_sent_count_toward_the_byte_limit(monkeypatch, totals, observer):
    monkeypatch.setattr(session, "NOTIFICATIONS_QUEUED_BYTES_MAX", 10_000)
    wallet = Wallet(totals, observer)
    for _ in range(8):
        wallet.subscribe()
    wallet.notify()
    assert 8_000 < totals.notification_bytes <= 10_000
    wallet.notify()
    assert observer.limits == ["notifications_queued_max"]
    assert wallet.session.closing[0] == session.CLOSE_TOO_SLOW
    assert (totals.notification_bytes, totals.subscriptions, len(wallet.topic)) == (0, 0, 0)


def test_notifications_held_until_the_subscription_id_is_sent_count_toward_the_queue_limit(monkeypatch, totals, observer):
    monkeypatch.setattr(session, "NOTIFICATIONS_QUEUED_MAX", 10)
    wallet = Wallet(totals, observer)
    for _ in range(4):
        wallet.subscribe()
    for _ in range(3):
        wallet.notify(b"1")
    assert observer.limits == ["notifications_queued_max"]


def test_global_notification_limit_closes_the_connection_with_the_largest_backlog(monkeypatch, totals, observer):
    monkeypatch.setattr(session, "NOTIFICATIONS_ALL_BYTES_MAX", 5_000)
    slow, *others = [Wallet(totals, observer) for _ in range(4)]
    for wallet in (slow, slow, *others):
        wallet.subscribe()
    for wallet in (slow, *others):
        wallet.notify()
    assert totals.notification_bytes <= 5_000
    assert [wallet.session.closing is None for wallet in (slow, *others)] == [False, True, True, True]
    assert observer.limits == ["notifications_all_bytes_max"]
    others[0].notify()
    others[0].notify()
    assert others[0].session.closing is not None, "now it is this one that holds most"
    assert [wallet.session.closing is None for wallet in others[1:]] == [True, True]


async def test_response_is_not_copied_before_it_is_sent(totals, observer):
    answer, wallet = bytes(1000), Wallet(totals, observer)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(wallet.session.send_response, answer, wallet.notifier)
        (taken,) = await wallet.session.take()
        wallet.session.done([taken])
    assert taken.payload is answer
    assert frame_of(taken)[-1000:] == answer
    assert totals.notification_bytes == 0


async def test_buffered_notification_bytes_are_counted_once_and_freed_after_sending(totals, observer):
    wallet = Wallet(totals, observer)
    first, second = wallet.subscribe(), wallet.subscribe()
    wallet.notify()
    held = totals.notification_bytes
    wallet.notifier.release()
    assert totals.notification_bytes == held, "counted once"
    taken = await wallet.session.take()
    assert [id.encode() in frame_of(outgoing) for id, outgoing in zip((first, second), taken, strict=True)] == [True, True]
    assert held - 20 < sum(len(frame_of(outgoing)) for outgoing in taken) <= held
    wallet.session.done(taken)
    assert totals.notification_bytes == 0


async def test_subscriptions_share_one_copy_of_a_result(totals, observer):
    wallet = Wallet(totals, observer)
    wallet.subscribe()
    wallet.subscribe()
    wallet.notifier.release()
    wallet.notify()
    taken = await wallet.session.take()
    assert [result is RESULT for _, result in taken] == [True, True]
    gc.collect()
    assert not any(map(gc.is_tracked, taken)), "nor does the garbage collector look at each"


def test_removed_subscription_frees_its_notifications_and_gets_no_more(totals, observer):
    wallet = Wallet(totals, observer)
    id = wallet.subscribe()
    being_told = list(wallet.topic)
    wallet.notify()
    assert wallet.session.remove(id)
    assert totals.notification_bytes == 0
    for subscription in being_told:
        subscription.notify(RESULT)
    wallet.notifier.release()
    assert totals.notification_bytes == 0


def test_closed_connection_frees_its_subscriptions_and_notifications(totals, observer):
    wallet = Wallet(totals, observer)
    for _ in range(3):
        wallet.subscribe()
    wallet.notify()
    wallet.session.close(1000, "")
    wallet.notify()
    assert (totals.notification_bytes, totals.subscriptions) == (0, 0)

"""The queues of outgoing receipts give the same receipts, wherever their pages begin and end."""

from hypothesis import given
from hypothesis import strategies as st

from primitives.receipts import Bundle, ReceiptForm
from shard.database import MemoryDatabase
from shard.executor.store.queues import RECEIPTS_PER_PAGE, OutgoingQueues, queue_items
from shard.executor.store.schema import StoredOutgoing
from tests.shard.executor.support import receipts

SENT = receipts(450, source=0, destination=1)
nonces = st.integers(0, len(SENT))


def queues_of(sizes):
    """Return the queues after blocks that each sent one of `sizes` receipts to shard 1, and as many to shard 2."""
    database, first = MemoryDatabase(), 0
    for size in sizes:
        pairs = zip(SENT[first : first + size], receipts(size, source=0, first=first, destination=2), strict=True)
        database.write_batch(queue_items(StoredOutgoing(one.encode(), b"", b"", b"", 0, b"") for pair in pairs for one in pair), False)
        first += size
    return OutgoingQueues(database)


def read(queues, first, end):
    return tuple(sent.decoded() for sent in queues.read(1, first, end))


@given(st.lists(st.integers(0, 150), max_size=3), nonces, nonces)
def test_any_range_is_read_up_to_the_last_receipt(sizes, first, end):
    assert read(queues_of(sizes), first, end) == SENT[: sum(sizes)][first:end]


@given(st.lists(st.integers(0, 300), min_size=1, max_size=3))
def test_pruning_keeps_every_undelivered_receipt_and_less_than_a_page_of_others(steps):
    queues = queues_of([1, 150, 64, 85])
    for below in sorted(steps):
        queues.prune(1, below)
        assert read(queues, below, 300) == SENT[below:300]
    assert not any(read(queues, nonce, nonce + 1) for nonce in range(below - RECEIPTS_PER_PAGE + 1))
    queues.prune(1, 300)
    assert not read(queues, 299, 300)
    assert len(queues.read(2, 0, 300)) == 300


@given(st.integers(0, 140), st.integers(1, 64))
def test_downloaded_receipts_hide_none_of_the_pages_that_they_overlap(first, count):
    queues = queues_of([10, 140])
    queues.put_downloaded(Bundle(0, 1, first, bytes(32), SENT[first : first + count]), ReceiptForm(0x7D, 735_700))
    assert read(queues, 0, len(SENT)) == SENT[: max(150, first + count)]

"""Timings of a message's steps are derived from counts, use bounded memory, and omit steps that the node did not observe."""

from collections import Counter

from hypothesis import given, settings
from hypothesis import strategies as st

from node.core import message_timing as timings
from node.core.effects import Now
from node.core.message_timing import STEPS, MessageTimings
from primitives.receipts import ChannelTotals, Summary, empty_summary

BEACON, SOURCE, DESTINATION = 2, 0, 1
WALL_SECONDS = 1_000


def summary(sent=0, taken=0):
    """Return a Summary with `sent` receipts to the destination shard and `taken` receipts from the source shard."""
    none = list(empty_summary(2).outgoing)
    outgoing, incoming = list(none), list(none)
    outgoing[DESTINATION] = ChannelTotals(sent, 0, bytes(32))
    incoming[SOURCE] = ChannelTotals(taken, 0, bytes(32))
    return Summary(0, 0, tuple(outgoing), tuple(incoming))


class Node:
    def __init__(self):
        self.timings, self.ms = MessageTimings(), 0
        self.timings.reset_shard(SOURCE, summary(), 0)
        self.timings.reset_shard(DESTINATION, summary(), 0)
        self.height = Counter()

    @property
    def now(self):
        return Now(monotonic_ms=self.ms, wall_ms=1000 * WALL_SECONDS + self.ms)

    def block(self, chain, at_ms, sent=0, taken=0, late_seconds=0, held_ms=None):
        """Finalize a block whose body arrived 100 ms earlier. Return the measured steps."""
        self.ms, self.height[chain] = at_ms, self.height[chain] + 1
        place = (chain, self.height[chain], WALL_SECONDS + at_ms // 1000 - late_seconds, at_ms - 100 if held_ms is None else held_ms)
        if chain == BEACON:
            return told(self.timings.on_beacon_block(*place, {SOURCE: summary(sent)}, self.now))
        return told(self.timings.on_shard_block(*place, summary(sent, taken), self.now))

    def bundle(self, at_ms, first, end):
        self.ms = at_ms
        return told(self.timings.on_bundle(SOURCE, DESTINATION, first, end, self.now))


def told(seen):
    return [(one.labels["step"], int(one.labels["count"]), one.value) for one in seen if one.name == "message_step_seconds"]


def test_each_message_step_is_timed_from_the_previous_step():
    node = Node()
    queued = node.timings.on_queued({b"\1" * 32: 300, b"\2" * 32: 400, b"\3" * 32: 300}, 900, Now(1_000, 1_001_000))
    assert told(queued) == [("included", 2, 0.6), ("included", 1, 0.5)]
    assert node.block(SOURCE, 1_000, sent=3) == [("shard_final", 3, 0.1)]
    assert node.block(SOURCE, 1_500, sent=4) == [("shard_final", 1, 0.1)]
    assert node.block(BEACON, 2_000, sent=4) == [("crosslinked", 3, 0.9), ("crosslinked", 1, 0.4), ("beacon_final", 4, 0.1)]
    assert node.bundle(2_300, 2, 4) == [("bundle", 2, 0.3)]
    assert node.bundle(2_400, 0, 2) == [("bundle", 2, 0.4)]
    assert sorted(node.block(DESTINATION, 3_000, taken=3)) == [("delivered", 1, 0.7), ("delivered", 2, 0.6)]
    assert node.block(DESTINATION, 4_000, taken=4) == [("delivered", 1, 1.7)]
    assert node.block(DESTINATION, 5_000, taken=4) == node.block(SOURCE, 5_000, sent=4) == []


def test_timings_record_when_a_block_was_finalized_and_when_a_transaction_was_queued():
    node = Node()
    node.block(SOURCE, 1_000, sent=1)
    node.timings.on_queued({b"\1" * 32: 300}, 900, Now(1_000, 1_001_000))
    assert [node.timings.final_ms(*block) for block in ((SOURCE, 1), (SOURCE, 2), (BEACON, 1))] == [1_001_000, None, None]
    assert (node.timings.queued_ms(b"\1" * 32), node.timings.queued_ms(b"\2" * 32)) == (1_000_300, None)


def test_block_finalized_long_after_its_timestamp_is_left_out_of_latency_measurements():
    node = Node()
    late = timings.BLOCK_AGE_SECONDS_MAX + 2
    assert node.block(SOURCE, 1_000, sent=2, late_seconds=late) == []
    assert node.timings.final_ms(SOURCE, 1) is None
    assert node.block(SOURCE, 1_500, sent=3) == [("shard_final", 1, 0.1)]
    assert node.block(BEACON, 2_000, sent=3) == [("crosslinked", 1, 0.4), ("beacon_final", 3, 0.1)], "of the first two it is not known when"
    assert node.block(BEACON, 2_500, sent=5, late_seconds=late) == []
    assert node.bundle(2_600, 0, 5) == [("bundle", 3, 0.6)]


def test_messages_sent_before_startup_are_left_out_of_latency_measurements():
    node = Node()
    node.timings.reset_shard(SOURCE, summary(7), 5)
    node.timings.init_beacon({SOURCE: summary(6)})
    assert node.block(SOURCE, 1_000, sent=8) == [("shard_final", 1, 0.1)]
    assert node.block(BEACON, 2_000, sent=8) == [("crosslinked", 1, 0.9), ("beacon_final", 2, 0.1)]


def test_message_latency_is_measured_again_after_a_shard_reverts_blocks():
    node = Node()
    for sent in (1, 2, 3):
        node.block(SOURCE, 1_000 * sent, sent=sent)
    node.timings.reset_shard(SOURCE, summary(1), 1)
    assert [node.timings.final_ms(SOURCE, height) for height in (1, 2, 3)] == [1_001_000, None, None]
    node.height[SOURCE] = 1
    assert node.block(SOURCE, 9_000, sent=2) == [("shard_final", 1, 0.1)]
    assert node.block(BEACON, 9_500, sent=2)[:2] == [("crosslinked", 1, 8.4), ("crosslinked", 1, 0.4)]


def test_clock_going_backwards_gives_no_negative_duration():
    assert told(MessageTimings().on_queued({b"\1" * 32: 900}, 300, Now(1_000, 1_001_000))) == [("included", 1, 0)]


def test_bundle_arrival_time_is_kept_after_delivery():
    node = Node()
    node.timings.init_beacon({SOURCE: summary(2)})
    node.block(BEACON, 2_000, sent=4)
    node.bundle(2_100, 0, 2)
    node.bundle(2_300, 2, 4)
    node.block(DESTINATION, 3_000, taken=4)
    times = [node.timings.arrived_ms(SOURCE, DESTINATION, nonce) for nonce in (0, 2, 3, 4)]
    assert times == [None, 1_002_300, 1_002_300, None], "the first two were recorded before the node was there"


def test_timing_records_are_bounded_and_evict_the_oldest(monkeypatch):
    for name in ("HEIGHTS_REMEMBERED_MAX", "QUEUED_REMEMBERED_MAX"):
        monkeypatch.setattr(timings, name, 2)
    node = Node()
    for n in (1, 2, 3):
        node.block(SOURCE, 1_000 * n, sent=n)
        node.timings.on_queued({bytes([n]) * 32: n}, n, node.now)
    assert [node.timings.final_ms(SOURCE, n) for n in (1, 2, 3)] == [None, 1_002_000, 1_003_000]
    assert [node.timings.queued_ms(bytes([n]) * 32) for n in (1, 2, 3)] == [None, 1_000_002, 1_000_003]


def test_oldest_message_timing_record_is_evicted_at_the_limit_and_the_eviction_is_counted():
    node = Node()
    for n in range(1, timings.MARKS_MAX + 1):
        node.block(SOURCE, 1_000 + n, sent=n)
    seen = node.timings.on_shard_block(SOURCE, 9_999, WALL_SECONDS, 1_000, summary(timings.MARKS_MAX + 1), node.now)
    assert [one.labels for one in seen if one.name == "limit_hits"] == [{"limit": "message_marks_max"}]
    crosslinked = [count for step, count, _ in node.block(BEACON, 9_000, sent=timings.MARKS_MAX + 1) if step == "crosslinked"]
    assert sum(crosslinked) == timings.MARKS_MAX


@settings(deadline=None)
@given(st.lists(st.tuples(st.sampled_from(["sent", "recorded", "proven", "delivered"]), st.integers(0, 5)), max_size=40))
def test_each_message_is_counted_once_per_step_in_any_event_order(events):
    node, at = Node(), dict.fromkeys(("sent", "recorded", "proven", "delivered"), 0)
    seen = Counter()
    before = {"recorded": "sent", "proven": "recorded", "delivered": "proven"}
    for i, (event, more) in enumerate(events):
        ms = 1_000 * (i + 1)
        first, at[event] = at[event], min(at[event] + more, at[before[event]] if event in before else 10**6)
        if event == "sent":
            steps = node.block(SOURCE, ms, sent=at["sent"])
        elif event == "recorded":
            steps = node.block(BEACON, ms, sent=at["recorded"])
        elif event == "proven":
            steps = node.bundle(ms, first, at["proven"]) if at["proven"] > first else []
        else:
            steps = node.block(DESTINATION, ms, taken=at["delivered"])
        for step, count, seconds in steps:
            seen[step] += count
            assert seconds >= 0
    assert set(seen) <= set(STEPS)
    assert [seen[step] for step in STEPS[1:]] == [at["sent"], at["recorded"], at["recorded"], at["proven"], at["delivered"]]

"""The fair queue gives every source an equal share of the work, however much each has queued."""

from collections import Counter

import pytest

from node.admission.queue import FairQueue


def filled(**lines):
    """Return a queue filled from `source=(count, cost)` arguments."""
    queue = FairQueue()
    for source, (count, cost) in lines.items():
        for number in range(count):
            queue.put(source, f"{source}{number}", cost)
    return queue


def test_fair_queue_keeps_order_within_one_source():
    queue = filled(a=(5, 1))
    assert (queue.take(3), queue.take(3), queue.take(3), len(queue)) == (["a0", "a1", "a2"], ["a3", "a4"], [], 0)


def test_fair_queue_alternates_between_sources():
    queue = filled(a=(100, 1), b=(3, 1), c=(2, 1))
    assert queue.take(9) == ["a0", "b0", "c0", "a1", "b1", "c1", "a2", "b2", "a3"]


def test_fair_queue_shares_by_cost_not_by_item_count():
    queue = filled(heavy=(100, 10), light=(100, 1))
    taken = queue.take(200)
    assert abs(sum(10 for item in taken if item.startswith("heavy")) - sum(1 for item in taken if item.startswith("light"))) <= 10


def test_late_source_gets_an_equal_share_immediately():
    queue = filled(a=(100, 1))
    queue.take(50)
    for number in range(50):
        queue.put("b", f"b{number}", 1)
    taken = queue.take(20)
    assert sorted(taken) == sorted([f"a{50 + i}" for i in range(10)] + [f"b{i}" for i in range(10)])


def test_queueing_large_items_one_by_one_does_not_beat_the_fair_share():
    """Otherwise a source that queues large items one by one would get a turn for each, regardless of cost."""
    queue = filled(small=(1000, 1))
    costs = Counter()
    for number in range(100):
        if not queue.queued_cost("large"):
            queue.put("large", f"large{number}", 30)
        for item in queue.take(10):
            costs[item.rstrip("0123456789")] += 30 if item.startswith("large") else 1
    assert abs(costs["large"] - costs["small"]) <= 30


@pytest.mark.parametrize(("cost", "cost_of_others"), [(1, 33), (33, 33), (33, 1)])
def test_stream_of_new_sources_does_not_starve_an_existing_one(cost, cost_of_others):
    """Each batch brings enough new sources to fill it, and no source appears twice."""
    queue, taken = filled(wallet=(5, cost)), []
    for batch in range(6 * cost):
        for source in range(-(-128 // cost_of_others)):
            queue.put((batch, source), "new", cost_of_others)
        taken += [item for item in queue.take(128) if item != "new"]
    assert taken == [f"wallet{number}" for number in range(5)]


def test_queued_cost_sums_the_items_of_one_source():
    queue = filled(a=(2, 10), b=(1, 1))
    assert (queue.queued_cost("a"), queue.queued_cost("b"), queue.queued_cost("c")) == (20, 1, 0)
    queue.take(11)
    assert (queue.queued_cost("a"), queue.queued_cost("b")) == (10, 0)


def test_fair_queue_drops_state_of_drained_sources():
    queue = filled(**{f"s{i}": (1, 1) for i in range(1000)})
    while queue:
        queue.take(7)
    queue.take(1)
    assert (queue._queues, queue._clocks, queue._queued_cost) == ({}, [], {})

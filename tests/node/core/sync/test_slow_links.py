"""The timers and request sizes of catching up, while transfers are slow."""

from functools import partial
from itertools import count

from node.core.sync.needs import BlockNeed
from node.core.sync.patience import FIRST_WAIT_MS_MAX, TIMEOUT_MS, TRANSFER_MS_MAX, Patience
from node.core.sync.planner import CLAIM_MS_MAX, DATA_WAIT_MS, Position
from node.core.sync.postponement import PATIENCE_MS, Postponement
from node.core.sync.range_requests import TURN_REQUESTS_MAX
from node.core.sync.search import Search
from p2p.limits import REQUEST_FACTOR, REQUEST_LIMITS
from p2p.messages import BlocksByRange, BlocksByRoot
from tests.node.core.sync.test_planner import HEAD, SHARD, Shard, serves
from tests.node.core.sync.test_ranges import Late

BEHIND = Position(1, HEAD, is_live=False)


def send(shard, now_ms, at=BEHIND, *, is_overdue=True):
    """Send the planner's next request, and return its id, or None."""
    step = shard.planner.plan(at, now_ms, has_slow_links=True)
    if step is None:
        return None
    (effect,) = shard.fetcher.request_from(step.peer, step.need, step.request, now_ms)
    if is_overdue:
        shard.fetcher.on_overdue(effect.request_id)
    return effect.request_id


def test_wait_for_the_next_peer_doubles():
    shard = Shard(**dict.fromkeys("abcdefgh"))
    assert [second for second in range(300) if send(shard, 1000 * second)] == [0, 6, 18, 42, 90, 186]


def test_slow_transfer_lengthens_the_wait_up_to_a_limit():
    patience = Patience()
    patience.on_transfer(TRANSFER_MS_MAX)
    assert [patience.is_over(FIRST_WAIT_MS_MAX + ms, 1) for ms in (-1, 0)] == [False, True]


def test_dripping_peer_delays_a_skip_for_one_transfer():
    shard = Shard(dripping=None, pruned=None)
    send(shard, 0)
    shard.planner.sources.on_failure("pruned", 0, has_pruned=True)
    for now_ms in range(0, TRANSFER_MS_MAX + 1, 10_000):
        shard.planner.sources.on_status("pruned", now_ms)
        shard.planner.plan(BEHIND, now_ms)
        assert shard.planner.must_skip == (now_ms == TRANSFER_MS_MAX)


def test_later_transfer_does_not_take_a_skip_back():
    search = Search(500)
    verdicts = [search.update(ms, refusing=1, candidates=2, is_paused=False, is_busy=ms > 60_000) for ms in (0, 60_000, 70_000)]
    assert verdicts == [False, True, True]


def test_range_that_is_cut_off_is_a_failure_only_if_it_cannot_shrink():
    shard = Shard(peer=None)
    for failures, now_ms in enumerate((0, 10_000)):
        sent = shard.fetcher.finish(send(shard, now_ms))
        assert not shard.planner.requests.on_empty(sent, now_ms + 10_000)
        shard.planner.on_failure(sent, now_ms + 10_000, has_pruned=False, has_slow_links=True)
        assert shard.planner.sources.of("peer").failures == failures


def test_slow_peer_is_preferred_to_one_that_wasted_more_time_and_seconds_a_stranger():
    shard = Shard(dripping=None, slow=None, stranger=None, other=None)
    sources = shard.planner.sources
    shard.planner.on_failure(shard.fetcher.finish(send(shard, 0)), 10_000, has_pruned=False, has_slow_links=True)
    sources.on_delivery("slow", 1, 1, 4000, 10_000)
    assert sources.choose(["dripping", "slow"], 20_000, is_slow=True) == "slow"
    send(shard, 20_000)
    send(shard, 30_000)
    assert [sent.peer for sent in sources.pending()] == ["stranger", "slow"]


def test_late_range_of_large_blocks_shrinks():
    shard = Shard(peer=None)
    shard.planner.requests.on_delivery(shard.fetcher.finish(send(shard, 0)), 64, 6_000_000, 48_000, is_slow=True)
    assert shard.planner.requests.count == 4


def test_small_range_grows_although_it_waits_behind_other_data():
    shard = Shard(peer=None)
    shard.planner.requests.count = 4
    shard.planner.requests.on_delivery(shard.fetcher.finish(send(shard, 0)), 4, 8000, 10_000, is_slow=True)
    assert shard.planner.requests.count == 8


def test_exact_scan_stays_with_its_peer_and_pauses_before_the_rate_limit():
    shard = Shard(scanned=None, other=None)
    requests = shard.planner.requests
    requests.follow(2, None, 0)
    requests.end_scan("scanned")
    requests.start_scan("scanned")
    for number in count(1):
        sent = shard.fetcher.finish(send(shard, 0, is_overdue=False))
        assert (sent.peer, sent.request) == ("scanned", BlocksByRange(SHARD, 2 + number, 1))
        shard.planner.sources.on_wasted("scanned", 1000)
        if not requests.on_empty(sent, 0):
            break
    assert number == TURN_REQUESTS_MAX < REQUEST_FACTOR * REQUEST_LIMITS[BlocksByRange].messages.burst


def test_ordinary_range_and_scan_alternate_after_failures():
    """The peer may only have been busy. But if it has no finalization in the ordinary range, only the scan can succeed."""
    shard = Shard(peer=None)
    requests = shard.planner.requests
    requests.follow(2, None, 0)
    requests.start_scan("peer")
    asked = []
    for now_ms in (0, 10_000, 20_000):
        sent = shard.fetcher.finish(send(shard, now_ms, is_overdue=False))
        asked.append(sent.request)
        shard.planner.on_failure(sent, now_ms, has_pruned=False, has_slow_links=False)
    assert asked == [BlocksByRange(SHARD, 3, 1), BlocksByRange(SHARD, 2, 64), BlocksByRange(SHARD, 3, 1)]


def test_single_peer_with_an_unproven_claim_is_scanned_as_a_last_resort():
    planner = Shard(peer=None).planner
    for now_ms in range(0, CLAIM_MS_MAX + 1, 10_000):
        planner.sources.on_failure("peer", now_ms)
        planner.sources.on_status("peer", now_ms)
        planner.plan(Position(1, 2, is_live=False), now_ms)
        assert planner.requests.is_promising == (now_ms == CLAIM_MS_MAX)


def test_range_does_not_repeat_a_block_that_consensus_is_downloading():
    shard = Shard(peer=None)
    shard.fetcher.set_heights("peer", {SHARD: 5})
    shard.fetcher.request_from("peer", BlockNeed(SHARD, bytes(32)), BlocksByRoot(SHARD, (bytes(32),)), 0)
    assert [bool(send(shard, ms, Position(1, 5, is_live=True))) for ms in (0, TIMEOUT_MS - 1, TIMEOUT_MS)] == [False, False, True]


def test_missing_data_gets_the_time_of_one_more_transfer():
    planner = Shard(peer=None).planner
    planner.plan(BEHIND, 0)
    planner.on_blocked(DATA_WAIT_MS, 0)
    for extra_ms in (0, TRANSFER_MS_MAX):
        planner.sources.on_status("peer", DATA_WAIT_MS + extra_ms)
        planner.plan(BEHIND, DATA_WAIT_MS + extra_ms, has_slow_links=True)
        assert planner.must_skip == bool(extra_ms)


def test_claim_lasts_until_the_range_that_was_requested_in_time_has_ended():
    shard = Shard(ahead=None, level=None)
    at = Position(1, 1, is_live=False)
    shard.fetcher.set_heights("level", {SHARD: 1})
    shard.planner.sources.on_status("level", 0)
    request_id = send(shard, 0, at)
    assert shard.planner.is_behind(at, CLAIM_MS_MAX)
    shard.fetcher.finish(request_id)
    assert send(shard, CLAIM_MS_MAX, at)
    assert not shard.planner.is_behind(at, CLAIM_MS_MAX + 10_000)


def test_last_block_of_a_range_stays_wanted_after_its_body_was_dropped():
    late = Late()
    late.offer(late.blocks)
    root = late.blocks.finalization[0].root
    late.core.beacon.tree.drop(root)
    assert late.core.beacon.awaits_block(root)


def test_only_bytes_postpone_a_state_sync_beyond_one_transfer():
    for size_bytes, is_over in ((1000, True), (1_000_000, False)):
        postponement = Postponement(1000)
        postponement.start(0)
        postponement.update(0, is_busy=True)
        assert not postponement.is_over(TRANSFER_MS_MAX)
        postponement.on_block(size_bytes, TRANSFER_MS_MAX)
        assert postponement.is_over(TRANSFER_MS_MAX + 2 * PATIENCE_MS) == is_over


def test_new_identities_do_not_take_every_range():
    shard = Shard(honest=serves(64, 1500))
    shard.planner.plan = partial(shard.planner.plan, has_slow_links=True)
    for peer in map(str, range(12)):
        shard.peers[peer] = serves(1, 5000)
        shard.fetcher.connect(peer)
        shard.fetcher.set_heights(peer, {SHARD: HEAD})
        shard.run(5000)
    assert shard.final > 2000

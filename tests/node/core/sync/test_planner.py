"""The planner's choice of peers, and its decision to skip ahead, against scripted peers."""

from node.core.sync.fetch import Fetcher
from node.core.sync.planner import CLAIM_MS_MAX, DATA_WAIT_MS, Position, SyncPlanner
from node.core.sync.search import SEARCH_MS_MAX, SEARCH_MS_MIN, Search
from primitives.parameters import Parameters

SHARD, HEAD = 0, 100_000
STEP_MS = 100


def serves(blocks=64, delay_ms=STEP_MS):
    return lambda: (delay_ms, blocks)


def fails(delay_ms=STEP_MS):
    return lambda: (delay_ms, 0)


def fails_once():
    responses = iter([(STEP_MS, 0)])
    return lambda: next(responses, (STEP_MS, 64))


class Shard:
    """A shard far behind its crosslink. Each peer is a function that returns (delay, number of blocks). Blocks execute at once."""

    def __init__(self, **peers):
        self.fetcher, self.peers, self.pending = Fetcher(), peers, []
        self.has_crosslinks = False
        self.planner = SyncPlanner(self.fetcher, SHARD, Parameters(shard_count=1), None, lambda height: self.has_crosslinks)
        self.final, self.now_ms, self.is_connected, self.term_blocks = 1, 0, True, HEAD
        for peer in peers:
            self.fetcher.connect(peer)
            self.fetcher.set_heights(peer, {SHARD: HEAD})

    def run(self, duration_ms):
        """Return whether the planner decides to skip within `duration_ms`."""
        end_ms = self.now_ms + duration_ms
        while self.now_ms < end_ms and not self.planner.must_skip:
            self.now_ms += STEP_MS
            for response in [response for response in self.pending if response[0] <= self.now_ms]:
                self.pending.remove(response)
                self.receive(self.fetcher.finish(response[1]), response[2])
            if step := self.planner.plan(Position(self.final, HEAD, is_live=False), self.now_ms):
                (sent,) = self.fetcher.request_from(step.peer, step.need, step.request, self.now_ms)
                delay_ms, blocks = self.peers[step.peer]() if self.is_connected else (6000, 0)
                self.pending.append((self.now_ms + delay_ms, sent.request_id, blocks))
        return self.planner.must_skip

    def receive(self, sent, blocks):
        sources, before = self.planner.sources, self.final
        if blocks:
            sources.on_delivery(sent.peer, blocks, blocks, self.now_ms - sent.sent_ms, self.now_ms)
            self.final = max(self.final, sent.request.first_height + blocks - 1)
        elif not self.planner.requests.on_empty(sent, self.now_ms):
            self.planner.on_failure(sent, self.now_ms, has_pruned=False, has_slow_links=False)
            if self.is_connected:
                sources.on_status(sent.peer, self.now_ms)
        if before // self.term_blocks != self.final // self.term_blocks:
            self.planner.restart(self.final)


def test_range_sync_prefers_a_fast_peer_to_a_slow_one_that_connected_first():
    shard = Shard(slow=serves(1, 5000), fast=serves())
    assert not shard.run(5000)
    assert shard.final > 2000


def test_honest_peer_that_failed_once_is_retried_among_many_silent_peers():
    shard = Shard(**{f"silent {number}": fails(5900) for number in range(6)}, honest=fails_once())
    assert not shard.run(40_000)
    assert shard.final > 2000


def test_planner_falls_back_to_state_sync_soon_after_all_peers_refuse_block_requests():
    shard = Shard(first=fails(), second=fails())
    shard.has_crosslinks = True
    assert not shard.run(SEARCH_MS_MIN)
    assert shard.run(5000)


def test_planner_scans_each_refusing_peer_once_if_a_finalization_may_be_missing():
    shard = Shard(first=fails(), second=fails())
    assert not shard.run(SEARCH_MS_MIN + 20_000), "a run may be longer than a full tree"
    assert shard.run(10_000)


def test_network_partition_does_not_trigger_a_fallback_to_state_sync():
    shard = Shard(liar=fails(), honest=serves(8))
    assert not shard.run(30_000)
    shard.is_connected = False
    assert not shard.run(10 * SEARCH_MS_MAX)
    shard.is_connected, before = True, shard.final
    assert not shard.run(30_000)
    assert shard.final > before


def test_planner_falls_back_to_state_sync_when_the_only_serving_peer_is_too_slow():
    shard = Shard(dripping=serves(1, 900), refusing=fails())
    shard.term_blocks = 16
    assert shard.run(4 * SEARCH_MS_MAX)


def test_planner_falls_back_to_state_sync_for_missing_data_but_not_for_slow_execution():
    shard = Shard(honest=serves())
    shard.planner.ranges.push(64, None)
    shard.planner.ranges.is_closed = True
    assert not shard.run(10 * DATA_WAIT_MS)
    shard.planner.on_blocked(DATA_WAIT_MS, shard.now_ms)
    assert not shard.run(DATA_WAIT_MS - 1000)
    shard.planner.sources.on_status("honest", shard.now_ms)
    assert shard.run(2000)


def test_node_trusts_peer_heights_again_after_a_long_outage():
    shard = Shard(liar=fails(), honest=fails())
    planner, verdicts = shard.planner, []
    for now_ms in (*range(0, CLAIM_MS_MAX + 1, 10_000), 10 * CLAIM_MS_MAX):
        at = Position(now_ms // 20_000, now_ms // 20_000, is_live=False)
        shard.fetcher.set_heights("honest", {SHARD: at.final})
        planner.sources.on_status("honest", now_ms)
        planner.plan(at, now_ms)
        verdicts.append(planner.is_behind(at, now_ms))
    assert verdicts[-3:] == [True, False, True]


def test_peer_that_once_delivered_slowly_gets_a_turn_when_all_other_peers_keep_failing():
    """On an overloaded node every response takes seconds, so one of the failing peers is always due for a retry."""
    delay_ms = 2_000
    responses = iter([(delay_ms, 1)])
    lacking = {f"lacking-{number}": fails(delay_ms) for number in range(6)}
    shard = Shard(host=lambda: next(responses, (delay_ms, 64)), **lacking)
    assert not shard.run(SEARCH_MS_MAX)
    assert shard.final > 64


def test_slow_peer_gets_a_turn_among_failing_peers_that_keep_changing_their_identity():
    shard = Shard(slow=serves())
    sources = shard.planner.sources
    sources.on_delivery("slow", 1, 1, 5000, 0)
    chosen = []
    for number in range(8):
        stranger = f"stranger-{number}"
        shard.fetcher.connect(stranger)
        chosen.append(sources.choose(["slow", stranger], number))
        if chosen[-1] == stranger:
            sources.on_failure(stranger, number)
    assert chosen.count("slow") == 2


def test_one_delivered_range_ends_a_search_however_long_it_has_run():
    search = Search(500)
    search.update(0, refusing=1, candidates=2, is_paused=False)
    assert search.update(3_600_000, refusing=1, candidates=2, is_paused=False)
    search.credit(64)
    assert not search.update(3_601_000, refusing=1, candidates=2, is_paused=False)

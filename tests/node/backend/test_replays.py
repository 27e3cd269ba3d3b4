"""The progress of a replay, from the core's heights to the log and `status`."""

import logging
from dataclasses import replace

import pytest
import trio

from node.backend.health import HealthMonitor, stall_timeout_ms
from node.backend.replays import SAMPLE_INTERVAL_MS, SKIP_ADVICE, ReplayMonitor
from node.backend.values import Replay
from node.core import effects as fx
from node.monitoring.catching_up import PROGRESS_INTERVAL_SECONDS, catching_up_fields, log_replays
from shardnet.cli.operate.status import _print_health
from shardnet.cluster.catching_up import Progress
from tests.node.support import make_core


def replay(blocks_per_sample, claims, growth_per_sample=0):
    """Return a core and its replays, after ten intervals in which its beacon chain has advanced."""
    core = make_core()
    monitor, head = ReplayMonitor(core), core.beacon.tree.head
    core.context.now = fx.Now(0, 10**13)
    for step in range(11):
        for peer, claim in enumerate(claims):
            if not step:
                core.context.fetcher.connect(str(peer))
            core.context.fetcher.set_heights(str(peer), {core.beacon.number: claim + step * growth_per_sample})
        head.info = replace(head.info, height=step * blocks_per_sample)
        monitor.update(step * SAMPLE_INTERVAL_MS)
    return core, monitor.replays()


@pytest.mark.parametrize(
    ("blocks", "claims", "growth", "expected"),
    [
        (100, [6000], 0, (1000, 6000, 100, None)),
        (100, [6000, 2**60], 0, (1000, 6000, 100, None)),
        (101, [6000], 1, (1010, 6010, 100, None)),
        (100, [121_000], 0, (1000, 121_000, 2400, SKIP_ADVICE)),
        (1, [6000], 1, (10, 6010, None, SKIP_ADVICE)),
        (0, [6000], 0, None),
        (100, [1010], 0, None),
    ],
)
def test_time_left_follows_the_rate_at_which_the_gap_closes(blocks, claims, growth, expected):
    core, found = replay(blocks, claims, growth)
    assert found == ([] if expected is None else [Replay(core.beacon.number, *expected)])


def test_waiting_commands_understand_the_report_of_a_node_that_catches_up():
    core, found = replay(100, [6000])
    progress = Progress()
    core.beacon.lineage_height = 1000
    tasks = progress.advances(3, catching_up_fields(core, {}, found), 6000)
    assert tasks == ["node 3 is replaying beacon: block 1000 of 6000, about 100 s left"]
    core.beacon.lineage_height = 3000
    assert progress.advances(3, catching_up_fields(core, {}, found), 6000) == ["node 3 has verified the committees up to block 3000"]


def test_status_shows_the_progress_and_the_missing_history(capsys):
    core, found = replay(100, [121_000])
    _print_health("node 0", catching_up_fields(core, {"1": 70}, found))
    assert capsys.readouterr().out.splitlines() == [
        "node 0  lacks the history of shard 1 below block 70",
        f"node 0  is replaying beacon: block 1000 of 121000, about 40 min left; {SKIP_ADVICE}",
    ]


async def test_progress_is_logged_at_a_bounded_rate_and_the_advice_once(caplog, autojump_clock):
    with caplog.at_level(logging.INFO), trio.move_on_after(2.5 * PROGRESS_INTERVAL_SECONDS):
        await log_replays(lambda: [Replay(2, 10, 9000, 700, SKIP_ADVICE)])
    assert [record.msg.name for record in caplog.records] == ["replaying", "replay_is_long", "replaying", "replaying"]


def far_behind(*shard_claims):
    core = make_core()
    core.context.now = fx.Now(0, 10**13)
    for peer, claim in enumerate(shard_claims):
        core.context.fetcher.connect(str(peer))
        core.context.fetcher.set_heights(str(peer), {core.beacon.number: 120_000, 0: claim})
    return core


def test_shard_has_the_height_that_most_peers_report_before_the_beacon_chain_proves_it():
    assert ReplayMonitor(far_behind(120_426, 2**60)).claimed_height(0) == 120_426
    assert ReplayMonitor(far_behind()).claimed_height(0) == 0


@pytest.mark.parametrize(("is_advancing", "expected"), [(True, "until the beacon chain has caught up"), (False, "without progress")])
def test_shard_that_waits_for_a_replay_is_called_stuck_only_if_the_replay_is(is_advancing, expected):
    core = far_behind(120_426)
    monitor, head = HealthMonitor(core, core.context.now), core.beacon.tree.head
    if is_advancing:
        head.info = replace(head.info, height=100, root=b"\1" * 32)
    core.context.now = fx.Now(stall_timeout_ms(core.context.parameters), 10**13)
    (problem,) = [problem for problem in monitor.problems(core.context.now) if problem.startswith("chain 0 is behind")]
    assert expected in problem

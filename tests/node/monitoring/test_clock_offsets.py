"""Warnings about wrong clocks, on a simulated network of four validators."""

import pytest

from node.backend.health import HealthMonitor
from node.core.effects import Now, Observe
from node.monitoring.clock_offsets import SAMPLE_AGE_MS_MAX, SAMPLES_MAX, ClockOffsets
from node.monitoring.metrics import NodeMetrics
from shardnet.simulator.world import World, newest_parameters
from tests.node.support import make_core

FAST = "blocks of validator 3 are 30 s ahead of this machine's clock, so this node does not vote for them: correct the clock that is wrong"


def network() -> World:
    return World(1, 4, 1, "none", executors="stand-in", parameters=newest_parameters(1, 600))


def watch(node) -> ClockOffsets:
    """Return a monitor that receives the offsets that a simulated node's core reports."""
    offsets = ClockOffsets(node.core, lambda: node.core.context.now)
    act = node.process._act

    def record(effect) -> None:
        if isinstance(effect, Observe) and effect.name == "proposal_offset_ms":
            offsets.record(int(effect.labels["validator"]), int(effect.value))
        act(effect)

    node.process._act = record
    return offsets


def test_fast_clock_is_a_warning_at_every_node_and_a_problem_at_none() -> None:
    world = network()
    assert world.run_until_finalized(1)
    monitors = [watch(node) for node in world.nodes]
    healths = [HealthMonitor(node.core, node.core.context.now) for node in world.nodes]
    assert world.run_until_finalized(5)
    assert [monitor.warnings() for monitor in monitors] == [[]] * 4

    world.nodes[3].clock.skew_ms = 30_500
    assert world.run_until(lambda: all(monitor.warnings() for monitor in monitors), 300_000)
    for monitor in monitors[:3]:
        assert [warning.replace("31 s", "30 s") for warning in monitor.warnings()] == [FAST]
    assert monitors[3].warnings()[0].startswith("this machine's clock is 31 s ahead of the blocks of validator ")
    assert [health.problems(node.core.context.now) for health, node in zip(healths, world.nodes, strict=True)] == [[]] * 4

    world.nodes[3].clock.skew_ms = 0
    assert world.run_until(lambda: not any(monitor.warnings() for monitor in monitors), 120_000)


@pytest.fixture(scope="module")
def core():
    world = network()
    assert world.run_until_finalized(1)
    return world.nodes[0].core


@pytest.mark.parametrize(
    ("offsets_ms", "is_reported"),
    [
        ({1: [-30_000] * SAMPLES_MAX}, False),
        ({1: [-30_000] * SAMPLES_MAX, 2: [-30_000] * SAMPLES_MAX}, True),
        ({1: [-30_000] * SAMPLES_MAX, 2: [-30_000, -900, -30_000]}, False),
        ({1: [-30_000], 2: [-30_000]}, False),
        ({1: [500]}, False),
        ({1: [501]}, True),
        ({1: [30_000, -400]}, False),
    ],
)
def test_one_early_block_is_reported_but_late_ones_need_a_third_of_the_weight(core, offsets_ms, is_reported) -> None:
    offsets = ClockOffsets(core, lambda: Now(0, 0))
    for validator, samples in offsets_ms.items():
        for sample in samples:
            offsets.record(validator, sample)
    assert bool(offsets.warnings()) == is_reported


@pytest.mark.parametrize("later", [Now(1_000, 31_000), Now(SAMPLE_AGE_MS_MAX + 1, SAMPLE_AGE_MS_MAX + 1)])
def test_warning_ends_when_the_local_clock_is_set_or_the_validator_stays_silent(core, later) -> None:
    times = [Now(0, 0)]
    offsets = ClockOffsets(core, lambda: times[-1])
    offsets.record(3, 30_000)
    times.append(Now(SAMPLE_AGE_MS_MAX, SAMPLE_AGE_MS_MAX))
    assert offsets.warnings() == [FAST]
    times.append(later)
    assert offsets.warnings() == []


def test_both_ports_serve_the_warning() -> None:
    metrics = NodeMetrics(make_core())
    metrics.observe("proposal_offset_ms", {"validator": "3"}, 30_000)
    assert [metrics.health_fields(is_public=is_public)["warnings"] for is_public in (True, False)] == [[FAST]] * 2


@pytest.mark.parametrize(("delta_ms", "is_reported"), [(250, True), (2_000, False)])
def test_blocks_that_are_late_by_the_network_delay_are_no_warning(delta_ms, is_reported) -> None:
    parameters = newest_parameters(1, 600).model_copy(update={"delta_ms": delta_ms})
    world = World(1, 4, 1, "none", executors="stand-in", parameters=parameters)
    assert world.run_until_finalized(1)
    offsets = ClockOffsets(world.nodes[0].core, lambda: Now(0, 0))
    for validator in (1, 2) * SAMPLES_MAX:
        offsets.record(validator, -3_200)
    assert bool(offsets.warnings()) == is_reported

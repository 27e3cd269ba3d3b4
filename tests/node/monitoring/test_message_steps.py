"""The histogram of delivery steps, compared with the library's."""

from prometheus_client import Histogram

from node.core.message_timing import STEPS
from node.monitoring.message_steps import MessageSteps


def test_sample_with_a_count_equals_that_many_samples() -> None:
    bounds = (0.25, 1, 60)
    ours = MessageSteps(bounds)
    theirs = Histogram("shardnet_message_step_seconds", "", ("step",), buckets=bounds, registry=None)
    series = {step: theirs.labels(step) for step in STEPS}
    for step, seconds, count in (("bundle", 0, 1), ("bundle", 0.25, 64), ("bundle", 0.5, 3), ("delivered", 61, 500)):
        ours.observe(step, seconds, count)
        for _ in range(count):
            series[step].observe(seconds)
    assert next(ours.collect()).samples == [sample for sample in theirs.collect()[0].samples if not sample.name.endswith("_created")]

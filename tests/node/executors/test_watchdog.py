"""The watchdog's verdicts on described threads, and the choice of the threads that it looks at."""

import math

import pytest

from node.executors import watchdog, wire
from node.executors.probes import Probes
from node.executors.requests.base import Lane
from node.executors.threads import WHOLE_PROCESS, State, Thread
from node.executors.watchdog import CHECK_SECONDS, Cause, Stall, Watchdog

HOUR_SECONDS = 3600
STALL = Stall("a response")
TOTAL = Stall("a response", is_total=True)
THREAD_IDS = {part: [number] for number, part in enumerate(wire.PROBED.values(), 1)}
DATABASE_THREAD = 99


def thread(state, cpu_share=0.0, sleeps_per_second=0):
    """Return a function that gives the thread's sample at a time in seconds."""
    return lambda seconds: Thread(state, cpu_share * seconds, int(sleeps_per_second * seconds))


def verdict(dog, threads, stall=STALL):
    """Return the cause and the time of the verdict, or None if an hour brings none."""
    for seconds in range(0, HOUR_SECONDS, int(CHECK_SECONDS)):
        if cause := dog.check(stall, {number: sample(seconds) for number, sample in threads.items()}):
            return cause, seconds
    return None


@pytest.mark.parametrize(
    ("sample", "stall", "expected"),
    [
        (thread(State.STOPPED), TOTAL, (Cause.STOPPED, 60)),
        (thread(State.ASLEEP), STALL, (Cause.DEADLOCK, 60)),
        (thread(State.ASLEEP, 0.0005, 10), STALL, (Cause.DEADLOCK, 60)),
        (thread(State.RUNNABLE, 0.01, 900), TOTAL, (Cause.DEADLOCK, 60)),
        (thread(State.RUNNABLE, 1), STALL, (Cause.ENDLESS, 600)),
        (thread(State.RUNNABLE), TOTAL, None),
        (thread(State.DISK), STALL, None),
        (thread(State.DISK, 0.01, 900), TOTAL, None),
        (thread(State.ASLEEP, 0.01, 900), STALL, None),
        (thread(State.STOPPED, 0.01), TOTAL, None),
    ],
    ids="suspended deadlocked polling waits-for-gil endless starved fsync many-reads shares-gil throttled".split(),
)
def test_only_a_thread_that_does_no_work_or_never_ends_is_hung(sample, stall, expected):
    assert verdict(Watchdog(), {1: sample}, stall) == expected


def test_work_of_other_threads_does_not_hide_a_deadlock():
    stall = Stall("a response", lambda number: number == 1)
    assert verdict(Watchdog(), {1: thread(State.ASLEEP), 2: thread(State.RUNNABLE, 1)}, stall) == (Cause.DEADLOCK, 60)
    assert verdict(Watchdog(), {WHOLE_PROCESS: thread(State.ASLEEP)}, stall) == (Cause.DEADLOCK, 60)
    assert verdict(Watchdog(), {}, stall) is None


def test_responses_between_stalls_are_progress():
    dog = Watchdog()
    assert not any(dog.check(Stall(check // 4), {1: Thread(State.ASLEEP, 100.0 * check)}) for check in range(0, 1000, 2))


def test_long_wait_for_the_disk_is_reported_until_the_response_arrives():
    dog = Watchdog()
    verdict(dog, {1: thread(State.DISK)})
    assert "waits for the disk" in dog.problem
    dog.check(None, {})
    assert dog.problem is None


def test_limits_double_after_a_replacement_until_the_executor_has_been_prompt_for_long():
    dog = Watchdog()

    def seconds_to_replace(sample):
        dog.check(None, {})
        cause, seconds = verdict(dog, {1: sample})
        dog.on_replaced(cause)
        return seconds

    stopped = thread(State.STOPPED)
    asleep = thread(State.ASLEEP)
    samples = (stopped, asleep, asleep, stopped, thread(State.RUNNABLE, 1))
    assert [seconds_to_replace(sample) for sample in samples] == [60, 60, 120, 60, 2400]
    for _ in range(math.ceil(watchdog.PATIENCE_RESET_SECONDS / CHECK_SECONDS)):
        dog.check(None, {})
    assert seconds_to_replace(asleep) == 60


def stall_of(*silent, is_held=False):
    probes = Probes(lambda _: None)
    assert probes.find_stall(is_held=is_held) is None
    for number, part in wire.PROBED.items():
        if part not in silent:
            probes.on_response(wire.decode_response(wire.success(number, THREAD_IDS)[wire.LENGTH_BYTES :]))
    return probes.find_stall(is_held=is_held)


@pytest.mark.parametrize("lane", Lane)
def test_lane_is_judged_by_its_own_thread_and_a_writer_also_by_those_of_the_database(lane):
    suspects = [number for number in range(1, len(THREAD_IDS) + 1) if stall_of(lane).is_suspect(number)]
    assert suspects == THREAD_IDS[lane]
    assert stall_of(lane).is_suspect(DATABASE_THREAD) == (lane in (Lane.BLOCK, Lane.CONTROL))


def test_waiting_for_a_closed_database_is_no_stall_but_closing_it_can_be():
    assert stall_of() is None
    assert stall_of(Lane.BLOCK, Lane.READ, is_held=True) is None
    assert stall_of(Lane.BLOCK, Lane.CONTROL, is_held=True) is not None
    assert stall_of(*THREAD_IDS, is_held=True).is_total

"""Runs several replays side by side, one process for each core, and shows their progress."""

from __future__ import annotations

import gc
import multiprocessing
import os
import signal
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from multiprocessing import resource_tracker
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import NamedTuple

import click

from primitives.errors import UserError
from shardnet.client.format import counted
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.replay import replay
from shardnet.simulator.traffic.results import Result
from shardnet.simulator.traffic.summary import Summary, summarize

PROGRESS_SECONDS = 10
COLLECTOR_THRESHOLDS = (200_000, 50, 50)
"""A replay keeps most objects that it creates, so Python's frequent searches for garbage would find little."""


class Run(NamedTuple):
    """A replay that has ended."""

    plan: Plan
    result: Result
    summary: Summary


class _Progress:
    """Prints a line to standard error at intervals, so a short run prints none."""

    def __init__(self, plans: Sequence[Plan]) -> None:
        self._percents = {plan.shards: 0 for plan in plans}
        self._printed_at = time.monotonic()

    def update(self, plan: Plan, ended: int) -> None:
        self._percents[plan.shards] = 100 * ended // len(plan.traffic.transfers)
        if time.monotonic() - self._printed_at >= PROGRESS_SECONDS:
            self._printed_at = time.monotonic()
            parts = [f"{percent}% on {counted(shards, 'shards')}" for shards, percent in self._percents.items()]
            click.echo(f"replayed {', '.join(parts)}", err=True)


def usable_cores() -> int:
    """Return the number of runs that work side by side."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def run_all(plans: Sequence[Plan]) -> list[Run]:
    """Replay plans with different numbers of shards, and return their runs in the same order. Raise `UserError` if a process dies."""
    progress = _Progress(plans)
    if len(plans) == 1:
        results = {plans[0].shards: _replay(plans[0], partial(progress.update, plans[0]))}
    else:
        results = _run_in_processes(plans, progress)
    return [Run(plan, results[plan.shards], summarize(plan, results[plan.shards])) for plan in plans]


def _run_in_processes(plans: Sequence[Plan], progress: _Progress) -> dict[int, Result]:
    waiting = sorted(plans, key=lambda plan: plan.shards)
    running: dict[Connection, Plan] = {}
    results = {}
    with ExitStack() as cleanup:
        while waiting or running:
            while waiting and len(running) < usable_cores():
                plan = waiting.pop()  # The largest network takes longest, so it starts first.
                running[_start(plan, cleanup)] = plan
            for pipe in wait(running):
                assert isinstance(pipe, Connection), "only pipes are waited for"
                message = _receive(pipe, running[pipe])
                if isinstance(message, Result):
                    results[running.pop(pipe).shards] = message
                else:
                    progress.update(running[pipe], message)
    return results


def _start(plan: Plan, cleanup: ExitStack) -> Connection:
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    cleanup.enter_context(ours)
    process = context.Process(target=_serve, args=(theirs,), daemon=True)
    # The process inherits the blocked signal, so Ctrl-C reaches only the command. Starting the tracker later would unblock it.
    resource_tracker.ensure_running()
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        with theirs:
            process.start()
        cleanup.callback(_stop, process)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    with suppress(ConnectionError):  # `_receive` reports a process that has died.
        ours.send(plan)
    return ours


def _stop(process: BaseProcess) -> None:
    process.kill()
    process.join()


def _receive(pipe: Connection, plan: Plan) -> Result | int:
    try:
        message: Result | int = pipe.recv()
    except (EOFError, OSError):
        remedy = "unless an error is shown above, memory has probably run out, so lower --transactions"
        raise UserError(f"the process that replayed {counted(plan.shards, 'shards')} has died: {remedy}") from None
    return message


def _serve(pipe: Connection) -> None:
    """Receive a plan and replay it. End silently as soon as the command is killed."""
    try:
        plan = pipe.recv()
    except (EOFError, OSError):
        return
    threading.Thread(target=_exit_with_command, daemon=True).start()
    _work(plan, pipe)


def _exit_with_command() -> None:
    command = multiprocessing.parent_process()
    assert command is not None, "the command has started this process"
    command.join()
    os._exit(1)


def _work(plan: Plan, pipe: Connection) -> None:
    """Send the progress and then the result."""
    with suppress(ConnectionError):
        pipe.send(_replay(plan, pipe.send))


def _replay(plan: Plan, on_progress: Callable[[int], None]) -> Result:
    thresholds = gc.get_threshold()
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    try:
        return replay(plan, on_progress)
    finally:
        gc.set_threshold(*thresholds)

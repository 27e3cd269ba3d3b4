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

from shardnet.client.format import counted
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.replay import replay
from shardnet.simulator.traffic.results import Result
from shardnet.simulator.traffic.summary import Summary, summarize

PROGRESS_SECONDS = 10
COLLECTOR_THRESHOLDS = (200_000, 50, 50)
"""A replay keeps most objects that it creates, so Python's frequent searches for garbage would find little."""
LESS_MEMORY = "lower --transactions or --nodes"
_OUT_OF_MEMORY = f"ran out of memory: {LESS_MEMORY}"

_Message = int | str | tuple[Result, Summary]
"""A replay reports the number of rows that have ended, and finally its result, or the cause and remedy of its failure."""


class Run(NamedTuple):
    """A replay that has ended."""

    plan: Plan
    result: Result
    summary: Summary


class Runs:
    """The replays of one command. Their plans differ in the number of shards. An interruption leaves the ended ones here."""

    def __init__(self, plans: Sequence[Plan]) -> None:
        self.failures: list[str] = []
        """A sentence for each replay that ran out of memory, or whose process died."""
        self._plans = plans
        self._ended: dict[int, Run] = {}
        self._progress = {plan.shards: "0%" for plan in plans}
        self._printed_at = time.monotonic()

    @property
    def ended(self) -> list[Run]:
        """The runs that have ended, in the order of the plans."""
        return [self._ended[plan.shards] for plan in self._plans if plan.shards in self._ended]

    @property
    def missing(self) -> list[int]:
        """The numbers of shards of the other plans."""
        return [plan.shards for plan in self._plans if plan.shards not in self._ended]

    def perform(self, workers: int) -> None:
        """Replay all plans, up to `workers` at a time. The failure of one does not stop the others."""
        if len(self._plans) > 1:
            self._perform_in_processes(workers)
            return
        (plan,) = self._plans
        self._note(plan, _replay(plan, partial(self._note, plan)))

    def _perform_in_processes(self, workers: int) -> None:
        waiting = sorted(self._plans, key=lambda plan: plan.shards)
        running: dict[Connection, tuple[Plan, BaseProcess]] = {}
        with ExitStack() as cleanup:
            while waiting or running:
                while waiting and len(running) < workers:
                    plan = waiting.pop()  # The largest network takes longest, so it starts first.
                    ours, process = _start(plan, cleanup)
                    running[ours] = plan, process
                for pipe in wait(running):
                    assert isinstance(pipe, Connection), "only pipes are waited for"
                    plan, process = running[pipe]
                    message = _receive(pipe, process)
                    self._note(plan, message)
                    if not isinstance(message, int):
                        del running[pipe]
                        _stop(process)  # The next run needs its memory.

    def _note(self, plan: Plan, message: _Message) -> None:
        match message:
            case int():
                self._progress[plan.shards] = f"{100 * message // len(plan.traffic.transfers)}%"
                self._print_progress()
            case str():
                self._progress[plan.shards] = "failed"
                self.failures.append(f"the run on {counted(plan.shards, 'shards')} {message}")
            case tuple():
                self._ended[plan.shards] = Run(plan, *message)

    def _print_progress(self) -> None:
        """Print a line to standard error at intervals, so a short run prints none."""
        if time.monotonic() - self._printed_at >= PROGRESS_SECONDS:
            self._printed_at = time.monotonic()
            parts = [f"{progress} on {counted(shards, 'shards')}" for shards, progress in self._progress.items()]
            with suppress(OSError):  # The runs matter more than their progress, whose reader may have gone.
                click.echo(f"replayed {', '.join(parts)}", err=True)


def _start(plan: Plan, cleanup: ExitStack) -> tuple[Connection, BaseProcess]:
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
    return ours, process


def _stop(process: BaseProcess) -> None:
    process.kill()
    process.join()


def _receive(pipe: Connection, process: BaseProcess) -> _Message:
    try:
        message: _Message = pipe.recv()
    except MemoryError:
        return _OUT_OF_MEMORY
    except (EOFError, OSError):
        process.join()
        return _cause_of_death(process.exitcode or 0)
    return message


def _cause_of_death(exit_code: int) -> str:
    if exit_code == -signal.SIGKILL:
        return f"was killed, probably for exceeding a limit on memory or CPU time: {LESS_MEMORY}"
    if exit_code == -signal.SIGXCPU:
        return "reached its limit on CPU time: raise ulimit -t, or lower --transactions"
    if exit_code == -signal.SIGTERM:
        return "was terminated by another program: repeat it"
    return f"has died: unless an error is shown above, memory has probably run out, so {LESS_MEMORY}"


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
        try:
            pipe.send(_replay(plan, pipe.send))
        except MemoryError:
            pipe.send(_OUT_OF_MEMORY)


def _replay(plan: Plan, on_progress: Callable[[int], None]) -> _Message:
    thresholds = gc.get_threshold()
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    try:
        with suppress(MemoryError):
            result = replay(plan, on_progress)
            return result, summarize(plan, result)
        gc.collect()  # The message needs memory too, and the network is full of cycles.
        return _OUT_OF_MEMORY
    finally:
        gc.set_threshold(*thresholds)

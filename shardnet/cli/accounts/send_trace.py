"""`shardnet send --trace`: sends a transaction, waits for all its messages and jobs, and prints the call tree."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import click

from primitives.support.texts import printable
from shardnet.cli.develop.trace import TreeFormat, print_token_advice, print_tree
from shardnet.cli.options import print_json
from shardnet.cli.steps import print_steps
from shardnet.client.abis import Abis
from shardnet.client.advice import error_advice
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import Client
from shardnet.client.sender import NotCompleted
from shardnet.client.sent.guard import waiting_until
from shardnet.client.traces import mined
from shardnet.client.traces.rejected import rejected_tree
from shardnet.client.traces.tree import Node
from shardnet.client.traces.waiting import MessageWaiter
from shardnet.client.tracker import ADVICE, Rejected, Step, TransactionRequest, TransactionTracker


def follow_and_trace(client: Client, request: TransactionRequest, timeout: float, form: TreeFormat, abis: Abis) -> None:
    """Send a transaction, and print its progress and its tree. Then raise NotCompleted if any part has failed or timed out."""
    from shardnet.client.traces.job_watch import FAILED, JobWatch

    deadline = time.monotonic() + timeout
    needs_finality = request.wait == "finalized"
    tracker = TransactionTracker(client, replace(request, follows_messages=False), timeout, lambda: abis)
    failed_messages: list[str] = []
    failed_jobs: list[str] = []

    def steps() -> Iterator[Step]:
        yield from tracker.steps()
        assert tracker.receipt is not None
        jobs = JobWatch(client, abis)
        jobs.note_receipt(request.shard, tracker.receipt)
        waiter = MessageWaiter(client, tracker.receipt, needs_finality=needs_finality, jobs=jobs)
        waiter.wait(deadline)
        again = client.place.command(f"trace {tracker.receipt['transactionHash']}")
        if waiter.held:
            yield Step(ADVICE, f"{_messages(waiter.held)} held: release with dev_holdMessages(false), then run {again}")
        if held := jobs.count("held"):
            yield Step(ADVICE, f"{_count(held, 'job')} {_is(held)} held: use {client.place.command('jobs --retry')}, then run {again}")
        if waiter.pending:
            state = "final" if needs_finality else "delivered"
            raise NotCompleted(
                f"{_messages(len(waiter.pending))} not {state} after {timeout:g} s: delivery continues, so run {again} later"
            )
        if late := jobs.count("due") + len(waiter.unfinal):
            state = "run" if jobs.count("due") else "final"
            raise NotCompleted(f"{_count(late, 'job')} {_is(late)} not {state} after {timeout:g} s: run {again} later")
        failed_messages.extend(waiter.failed)
        failed_jobs.extend(key.id for key, job in jobs.states.items() if job.state in FAILED)
        if failed_messages or failed_jobs:
            return
        # A held message may be the one that a job waits for.
        if (stuck := jobs.count("waiting", "blocked")) and not waiter.held:
            raise NotCompleted(f"the transaction succeeded, but {_count(stuck, 'job')} did not run: the tree shows the remedy")

    failure: NotCompleted | KeyboardInterrupt | None = None
    try:
        with waiting_until(deadline):
            print_steps(steps(), form.as_json)
    except Rejected as error:
        _print(rejected_tree(client, abis, request.shard, error.call), form)
        raise
    except (NotCompleted, KeyboardInterrupt) as error:
        failure = error
    if tracker.receipt is not None:
        with waiting_until(time.monotonic() if isinstance(failure, KeyboardInterrupt) else deadline):
            tree = mined.trace(client, abis, tracker.receipt["transactionHash"])
        _print(tree, form)
        print_token_advice(tree, client.place)
        failure = failure or _failure_of(failed_messages, failed_jobs, tree, client.place)
        if failure is not None:
            print_advice(tree)
    if failure is not None:
        raise failure


def _failure_of(messages: list[str], jobs: list[str], tree: Node, place: CommandTarget) -> NotCompleted | None:
    """Return the error for the failed messages and jobs with these ids, or None if there are none. The tree may have left some out."""
    counts = [_count(len(ids), noun) for noun, ids in (("message", messages), ("job", jobs)) if ids]
    if not counts:
        return None
    shown = {node.fields.get("id") for node in tree.walk()}
    hidden = next((id for id in (*messages, *jobs) if id not in shown), None)
    advice = "the tree shows why" if hidden is None else f"the tree is incomplete, so run {place.command(f'trace {hidden}')}"
    return NotCompleted(f"the transaction succeeded, but {' and '.join(counts)} failed: {advice}")


def print_advice(tree: Node) -> None:
    """Print advice for the first error in a tree that has some."""
    nodes = [tree]
    while nodes:
        node = nodes.pop()
        error: Any = node.fields.get("revert")
        if advice := error_advice(error):
            click.echo(printable(f"{error['name']}: {advice}"), err=True)
            return
        nodes += reversed(node.children)


def _messages(count: int) -> str:
    return f"{_count(count, 'message')} {_is(count)}"


def _count(count: int, noun: str) -> str:
    return f"a {noun}" if count == 1 else f"{count} {noun}s"


def _is(count: int) -> str:
    return "is" if count == 1 else "are"


def _print(tree: Node, form: TreeFormat) -> None:
    if form.as_json:
        print_json({"step": "trace", "tree": tree.to_json()})
    else:
        print_tree(tree, form)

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
from shardnet.client.tracker import ADVICE, Rejected, Step, TransactionRequest, TransactionTracker


def follow_and_trace(client: Client, request: TransactionRequest, timeout: float, form: TreeFormat, abis: Abis) -> None:
    """Send a transaction, and print its progress and its tree. Then raise NotCompleted if any part has failed or timed out."""
    from shardnet.client.traces.aftermath import Aftermath

    deadline = time.monotonic() + timeout
    tracker = TransactionTracker(client, replace(request, follows_messages=False), timeout, lambda: abis)
    aftermath: Aftermath | None = None

    def steps() -> Iterator[Step]:
        nonlocal aftermath
        yield from tracker.steps()
        assert tracker.receipt is not None
        aftermath = Aftermath(client, abis, request.shard, tracker.receipt, needs_finality=request.wait == "finalized")
        aftermath.messages.wait(deadline)
        yield from (Step(ADVICE, notice) for notice in aftermath.held_notices())
        aftermath.require_finished(timeout)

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
        if failure is None and aftermath is not None:
            failure = aftermath.failure(_where_shown(aftermath.failed, tree, client.place))
        if failure is not None:
            print_advice(tree)
    if failure is not None:
        raise failure


def _where_shown(failed: list[str], tree: Node, place: CommandTarget) -> str:
    """Return the words for where the user can see the failed messages and jobs with these ids. The tree may have left some out."""
    shown = {node.fields.get("id") for node in tree.walk()}
    hidden = next((id for id in failed if id not in shown), None)
    return "the tree" if hidden is None else f"the tree is incomplete, but {place.command(f'trace {hidden}')}"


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


def _print(tree: Node, form: TreeFormat) -> None:
    if form.as_json:
        print_json({"step": "trace", "tree": tree.to_json()})
    else:
        print_tree(tree, form)

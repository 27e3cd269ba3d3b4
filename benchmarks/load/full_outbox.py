"""Tells whether Outbox limited a load run."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing, suppress

from benchmarks.limits import outbox_warning
from benchmarks.load.compare import Comparison, ShardComparison
from benchmarks.load.outcome import Outcome
from benchmarks.load.request import Request
from primitives.errors import UserError
from primitives.settings.message_limit import SendingLimit
from shardnet.client.rpc import Client
from shardnet.cluster.pools import fetch_message_limit


def find_outbox_warning(requests: Sequence[Request], result: Outcome | Comparison | ShardComparison) -> str | None:
    """Return the cause and the remedy if the blocks of one of shardnet's runs filled Outbox."""
    first = requests[0]
    if isinstance(result, ShardComparison):
        runs = [(shards, run) for shards, rounds in result.runs.items() for run in rounds]
    else:
        runs = [(first.workload.shards, run) for run in ([result] if isinstance(result, Outcome) else result.sides["shardnet"])]
    # Each shard's last block is only partly filled, so it does not count.
    sent = max((run.crossing_transactions / max(shards, run.blocks - shards) for shards, run in runs), default=0)
    if not first.rpc:
        return outbox_warning(sent, SendingLimit.chosen(first.settings.rules, first.settings.messages_per_block))
    if sent:
        with suppress(UserError), closing(Client(first.rpc[0])) as client:
            return outbox_warning(sent, fetch_message_limit(client), is_fresh=False)
    return None

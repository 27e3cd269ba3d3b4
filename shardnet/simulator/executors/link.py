"""Connects the node's async code to a simulated executor, without an event loop."""

from __future__ import annotations

from typing import Any

from msgspec.structs import astuple

from node.executors.requests import calls, reads, work
from primitives.blocks import ShardReference
from primitives.errors import ExecutorLost
from primitives.receipts import Bundle
from primitives.settings.retention import Retention
from shard.views import AccountView, big
from shardnet.simulator.executors.interface import Executor


class Link:
    """Async wrapper around a simulated executor, in place of the connection to an executor process. Requests complete immediately."""

    def __init__(self, executor: Executor) -> None:
        self._executor = executor
        self.is_closed = False

    async def request(self, request: Any) -> Any:
        executor = self._executor
        if self.is_closed:
            raise ExecutorLost("the node no longer hosts the shard")
        match request:
            case work.Execute(block, reference, coinbase):
                return executor.execute(block, ShardReference.decode(reference), coinbase, None)
            case work.Fill():
                return executor.fill(*astuple(request))
            case work.Build():
                return executor.build(*astuple(request))
            case work.Finalize(root):
                return executor.finalize(root)
            case work.Truncate(root):
                undone = executor.truncate(root)
                return undone[0].hash if undone else root
            case work.SetFinalized(height):
                return executor.set_finalized(height)
            case work.PruneOutgoing(destination, below):
                return executor.prune_outgoing(destination, below)
            case work.ResultOf(root):
                return executor.result(root)
            case work.UserTransactions(root):
                return executor.user_transactions(root)
            case work.Body(root):
                return executor.body(root)
            case work.Blocks(first, count):
                return executor.blocks(first, count)
            case work.OutgoingBundle(destination, first, count):
                bundle = executor.outgoing(destination, first, count)
                return None if bundle is None else bundle.encode()
            case work.Ancestry(root, count):
                return executor.ancestry(root, count)
            case reads.Account(bytes() as root, address):
                nonce, balance = executor.account(address, root)
                return AccountView(nonce, big(balance), b"")
            case _:
                return self._sync_or_prune(request)

    def _sync_or_prune(self, request: Any) -> Any:
        executor = self._executor
        match request:
            case work.Head():
                return executor.head()
            case work.Prune(seconds, blocks, fetched):
                return executor.prune(Retention(seconds, blocks), fetched)
            case work.StateParts(wanted):
                return executor.state_parts(wanted)
            case calls.RebuildState(root):
                return executor.rebuild_for_peers(root)
            case work.BeginJoining():
                return executor.begin_join(*astuple(request))
            case work.Join():
                return executor.join(*astuple(request))
            case work.EndJoining():
                return executor.end_join()
            case work.KeepOutgoing(page):
                return executor.keep_outgoing(Bundle.decode(page))
            case _:
                raise AssertionError(f"the simulator does not support {type(request).__name__}")

"""Connects the node's async code to a simulated executor, without an event loop."""

from __future__ import annotations

from typing import Any

from msgspec.structs import astuple

from node.executors.requests import reads, work
from primitives.blocks import ShardReference
from shard.views import AccountView, big
from shardnet.simulator.executors.interface import Executor


class Link:
    """Async wrapper around a simulated executor, in place of the connection to an executor process. Requests complete immediately."""

    def __init__(self, executor: Executor) -> None:
        self._executor = executor

    async def request(self, request: Any) -> Any:
        executor = self._executor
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
                return executor.truncate(root)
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
        raise AssertionError(f"the simulator does not support {type(request).__name__}")

"""Retries a block when a transaction or message hits a bug (docs/reference/protocol/shards.md#no-transaction-can-stop-a-chain).

The simulator does not retry, so that bugs fail its runs. `node.executors.link` handles crashes that kill the process outright.
"""

from __future__ import annotations

import math
import traceback
from bisect import bisect_left
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from msgspec.structs import replace

from node.executors.handlers import Handlers
from node.executors.requests import work
from primitives.errors import RequestCrashed, ShardnetError
from primitives.hashing import keccak256
from shard.executor.building.body import Candidates, Checked
from shard.executor.building.builder import Draft
from shard.executor.executor import ShardExecutor
from shard.results import BuildContext, BuiltBlock, FillProgress

REBUILDS_MAX = 16
"""Maximum number of times that one request rebuilds a block after a crash. The request then fails, but the crash counts are kept."""
_NOT_A_BUG = (ShardnetError, OSError)
Outcome = TypeVar("Outcome")


class GuardedBuilder:
    """Retries a block after an EVM crash, by dropping the transaction that caused it or by switching to another EVM."""

    def __init__(self, executor: ShardExecutor, handlers: Handlers) -> None:
        """Create the builder, and register it to handle the requests to build and execute blocks."""
        self._builder = executor.builder
        self._crashes = executor.crashes
        handlers.on(work.Fill)(self.fill)
        handlers.on(work.Build)(self.build)
        handlers.wrap(work.Execute, self._with_fallback)

    def fill(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> FillProgress:
        fill = self._builder.fill
        return self._guarded(parent_hash, context, candidates, lambda given: fill(parent_hash, context, given, budget_ms, checked))

    def build(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> BuiltBlock:
        build = self._builder.build
        return self._guarded(parent_hash, context, candidates, lambda given: build(parent_hash, context, given, budget_ms, checked))

    def work_ahead(self) -> bool:
        """Use idle time to execute transactions for the block being built. On an unexpected error, start that block over."""
        draft = self._builder.draft
        try:
            return self._builder.work_ahead()
        except _NOT_A_BUG:
            self._crashes.set_running(b"")
            raise
        except Exception as error:
            assert draft is not None, "only a block under construction has work"
            self._blame(draft, error)
            with suppress(ShardnetError):  # The node's next request meets the same error.
                self._draft_of(draft.parent.hash, draft.context).block.offer(draft.block.offered)
            return False

    def _guarded(self, parent: bytes, context: BuildContext, candidates: Candidates, step: Callable[[Candidates], Outcome]) -> Outcome:
        for _ in range(REBUILDS_MAX):
            draft = self._draft_of(parent, context)
            try:
                return step(candidates)
            except _NOT_A_BUG:
                self._crashes.set_running(b"")
                raise
            except Exception as error:
                self._blame(draft, error)
                candidates = draft.block.offered
        raise RequestCrashed(f"cannot build the block: the executor crashed in each of {REBUILDS_MAX} attempts")

    def _draft_of(self, parent: bytes, context: BuildContext) -> Draft:
        return self._with_fallback(lambda: self._builder.draft_of(parent, context))

    def _with_fallback(self, step: Callable[[], Outcome]) -> Outcome:
        """Run `step`, which starts building a block or executes one. If it crashes, retry once on the reference EVM (py-evm)."""
        crashes = self._crashes
        while True:
            try:
                return step()
            except _NOT_A_BUG:
                crashes.set_running(b"")
                raise
            except Exception as error:
                self._fall_back(crashes.height, error)

    def _fall_back(self, height: int, error: Exception) -> None:
        """Switch to the backup EVM engine for this block height after a crash. If the backup itself crashed, re-raise the error."""
        crashes = self._crashes
        if crashes.needs_fallback(height):
            raise error
        traceback.print_exception(error)
        crashes.set_running(b"")
        crashes.add_block(height)

    def _blame(self, draft: Draft, error: Exception) -> None:
        """Discard a crashed block build, and record which transaction caused it. If none did, switch to the backup EVM or raise `error`."""
        crashes = self._crashes
        culprit = crashes.running or self._search(draft)
        crashes.set_running(b"")
        self._builder.discard()
        if culprit:
            traceback.print_exception(error)
            crashes.add(culprit)
        elif draft.inbound:
            self._fall_back(draft.parent.number + 1, error)
        else:
            raise error

    def _search(self, draft: Draft) -> bytes:
        """Find the first transaction that crashes block building, by bisection. Return its hash, or empty bytes if there is none."""
        context = draft.context
        slow = draft.context.slow_work
        senders = dict([*draft.block.offered, *(slow.candidates + slow.repeats if slow else ())])
        included = [(raw, senders[raw]) for raw in draft.block.transactions]
        slow = slow and replace(slow, candidates=(), repeats=(), reserved_gas=0, retries_all_left_out=True, detects_endless_loops=False)
        context = replace(context, work_ms_max=None, slow_work=slow, code_gas_max=None)

        def crashes(count: int) -> bool:
            self._builder.discard()
            try:
                self._builder.build(draft.parent.hash, context, included[:count], math.inf)
            except _NOT_A_BUG:
                raise
            except Exception:
                self._crashes.set_running(b"")
                return True
            return False

        count = bisect_left(range(len(included) + 1), True, key=crashes)
        return keccak256(included[count - 1][0]) if 0 < count <= len(included) else b""

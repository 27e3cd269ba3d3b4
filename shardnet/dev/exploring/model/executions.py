"""Records the blocks and calls of a shard, so that `shardnet.dev.exploring.clock` can run them again on another kind of state."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from shard.engine.fast.state import FastState
from shard.engine.interface import BlockContext
from shard.engine.state.accounts import Accounts
from shardnet.dev.exploring.model.engine import ModelEngine

EXECUTION_BYTES = 1000
"""Memory of an `Execution` with its request and result."""
NewState = Callable[..., FastState]
"""A function that takes the arguments of `FastState`, and returns a state."""


class Execution(NamedTuple):
    """A block, call or gas estimate that has run."""

    run: Callable[[], object]
    """A function that runs it again, from the same state."""
    result: object
    reads_time: bool
    storages: tuple[bytes, ...]
    """The accounts whose storage it has used."""
    is_mined: bool = False
    returns_receipt: bool = False
    """Whether a step or check gets its receipt."""
    overrides_time: bool = False


@dataclass(slots=True)
class Recorder:
    """Collects the facts about the current execution. An engine shares it with its copies."""

    reads_time: bool = False
    states: list[Accounts] = field(default_factory=list)
    new_state: NewState | None = None
    """Replaces the model's own states while an execution runs again."""

    def reset(self) -> None:
        self.reads_time = False
        self.states = []

    def execution(self, run: Callable[[], object], result: object) -> Execution:
        """Return the record of everything that has run since `reset`."""
        storages = {address for accounts in self.states for address in accounts.used_storages}
        return Execution(run, result, self.reads_time, tuple(storages))


class RecordingEngine(ModelEngine):
    """Reports each state that it creates to `recorder`."""

    recorder: Recorder

    def _guarded(self, accounts: Accounts, context: BlockContext) -> FastState:
        if self.recorder.new_state is not None:
            return self.recorder.new_state(accounts, context, self._config, self._replay, self.counts)
        self.recorder.states.append(accounts)
        return super()._guarded(accounts, context)

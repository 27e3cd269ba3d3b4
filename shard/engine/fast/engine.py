"""The fast engine: the reference's rules and state, with contracts' hot code translated to Python (decision 0016)."""

from __future__ import annotations

from primitives.parameters import Parameters
from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.block import FastBlock
from shard.engine.fast.programs import Programs
from shard.engine.fast.state import FastState
from shard.engine.interface import BlockContext, Meter, NodeReader, ReplayFunction
from shard.engine.reference import ReferenceEngine
from shard.engine.reference.accesses import SimulatedAccounts
from shard.engine.reference.accounts import Accounts
from shard.engine.reference.calls import simulate
from shard.views import AccessOutcome, CallOutcome, CallRequest


class FastEngine(ReferenceEngine):
    """Implements `shard.engine.interface.Engine`. Traces, simulations and access lists run as in the reference: they look into frames."""

    def __init__(self, parameters: Parameters, shard: int, reader: NodeReader, replay: ReplayFunction) -> None:
        """An engine of chain `shard` that reads state from `reader`."""
        super().__init__(parameters, shard, reader, replay)
        # Calls come in another thread than blocks, and what clients ask for must not push out what blocks run.
        self.programs, self.call_programs = Programs(), Programs()
        self._evictions = 0

    def begin(self, parent_state_root: bytes, context: BlockContext) -> FastBlock:
        """See `Engine.begin`."""
        accounts = FastAccounts(self._reader, parent_state_root)
        state = FastState(accounts, context, self._chain_id, self._replay, self.programs)
        return FastBlock(state, accounts, self._parameters, self._shard)

    def call(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> CallOutcome:
        """See `Engine.call`."""
        accounts = SimulatedAccounts(self._reader, state_root)
        return simulate(FastState(accounts, context, self._chain_id, self._replay, self.call_programs), request, meter)

    def take_evictions(self) -> int:
        """See `Engine.take_forgotten`."""
        before, self._evictions = self._evictions, self.programs.evictions + self.call_programs.evictions
        return self._evictions - before

    def access_list(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> AccessOutcome:
        """See `Engine.access_list`; what frames that fail accessed belongs to it, so they must fail just where the reference's do."""
        reference = ReferenceEngine(self._parameters, self._shard, self._reader, self._replay)
        return reference.access_list(state_root, context, request, meter)

    def _state(self, root: bytes, context: BlockContext) -> FastState:
        return FastState(Accounts(self._reader, root), context, self._chain_id, self._replay, self.programs)

"""The state class used for tracing."""

from __future__ import annotations

from primitives.forks import ChainConfig
from shard.engine.interface import BlockContext, Meter, ReplayFunction
from shard.engine.reference.computation import MeteredComputation, MeteredInboundComputation
from shard.engine.reference.state import ShardState
from shard.engine.reference.tracing.prestate import TouchedAccounts
from shard.engine.reference.tracing.tracer import Tracer


class TracedState(ShardState):
    """A `ShardState` that reports execution to an optional tracer. Its execution can always be interrupted."""

    def __init__(self, accounts: TracedAccounts, context: BlockContext, config: ChainConfig, replay: ReplayFunction, meter: Meter) -> None:
        self.query_meter = meter
        self.tracer: Tracer | None = None
        self.touched_accounts = accounts
        self.touched_accounts.state = self
        super().__init__(self.touched_accounts, context, config, replay)

    def set_tracer(self, tracer: Tracer | None) -> None:
        """Attach `tracer`, so that all further execution is reported to it. None stops the reporting."""
        self.tracer = tracer
        self.use_meter(self.query_meter)

    def use_meter(self, meter: Meter | None) -> None:
        """Prepare to run a user transaction. `meter` is ignored: traces always use the meter that was passed to the constructor."""
        super().use_meter(self.query_meter)
        self.computation_class = MeteredComputation if self.tracer is None else self.tracer.user_class

    def use_inbound_prices(self, meter: Meter | None) -> None:
        """Switch to the prices of incoming cross-shard calls. Ignore `meter`, and keep this state's own."""
        super().use_inbound_prices(self.query_meter)
        self.computation_class = MeteredInboundComputation if self.tracer is None else self.tracer.inbound_class


class TracedAccounts(TouchedAccounts):
    """Account state that notifies the tracer at the end of a transaction, before the undo log is cleared."""

    state: TracedState

    def end_transaction(self) -> None:
        tracer = self.state.tracer
        if tracer is not None:
            tracer.end_transaction()
        super().end_transaction()
        self.touched.clear()

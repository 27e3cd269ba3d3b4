"""Runs a search over states within its limits, and starts it again whenever something reads more than the keys had.

If the plan asks for every time of arrival, the search also starts again once `arrivals` finds that immediate arrivals do not cover them.
That watch needs merged states. So a plan without merging gets a merged search first, only to decide whether arrivals must be moves.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import trio

from node.rpc.context import Context, Method
from primitives.errors import ShardnetError
from primitives.receipts import CrossShardReceipt
from shardnet.dev.exploring.blind_spots import BlindSpots
from shardnet.dev.exploring.clock.proof import depends_on_time
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.merging.jobs import JobChange
from shardnet.dev.exploring.model.keys import Observed
from shardnet.dev.exploring.model.network import ModelNetwork, origins_of, require_supported
from shardnet.dev.exploring.states.arrivals import ArrivalWatch
from shardnet.dev.exploring.states.closures import AskKit, Closures
from shardnet.dev.exploring.states.deliveries import Deliveries
from shardnet.dev.exploring.states.effects import KeyGrew, Stage
from shardnet.dev.exploring.states.jobs import Jobs
from shardnet.dev.exploring.states.moves import Moves
from shardnet.dev.exploring.states.records import Plan, State, World
from shardnet.dev.exploring.states.serving import ModelServer
from shardnet.dev.exploring.states.walk import Ending, Walk
from shardnet.dev.network import DevNetwork

OVERTIME_SECONDS_MAX = 60.0
"""Time that a running closure gets after the time limit. If it were cut off, its remaining requests would reach the real chains."""


class StateSearch:
    """A search from the present state of the real chains, which must not change while it runs."""

    def __init__(
        self, plan: Plan, network: DevNetwork, methods: Mapping[str, Method], context: Context, spots: BlindSpots, ask_kit: AskKit
    ) -> None:
        """`methods` are a shard's handlers without any waits for the real chains. `context` is that of any shard."""
        self.plan = plan
        self._methods = methods
        self._context = context
        self._spots = spots
        self._ask_kit = ask_kit
        self._impersonated = network.backend.controls.impersonated
        self._origins = origins_of(network)
        self.observed = [Observed() for _ in self._origins]
        self.forgetting = Forgetting()
        self.has_browser_read = False
        """Whether a browser has read the real chains while a closure ran."""
        self.delayed_because: str | None = None
        """Why arrivals are moves, if they are. It completes "because"."""
        self._watches_arrivals = plan.delay_arrivals and bool(plan.adapters)
        if self._watches_arrivals and plan.advance_clock:
            self._stop_watching("each block takes a second")
        self._prepare()

    @property
    def delays_arrivals(self) -> bool:
        """Whether the moves of the reported paths include the arrivals of adapters' messages."""
        return self.delayed_because is not None

    async def run(self, held: Sequence[CrossShardReceipt]) -> Ending:
        """Search, with the messages that were `held` before. Raise Unsupported or NotRepeatable."""
        for receipt in held:
            require_supported(receipt, len(self._origins))
        has_failed = False
        deadline = trio.current_time() + self.plan.seconds_max
        with trio.move_on_at(deadline + OVERTIME_SECONDS_MAX):
            while True:
                try:
                    ending = await self.walk.run(*await self._start(held), deadline)
                except (Unsupported, ShardnetError) as error:
                    if self.walk.failures:
                        return "failure"
                    refusal = error if isinstance(error, Unsupported) else Unsupported(str(error))
                    refusal.follows_failure = has_failed
                    raise refusal from None
                except KeyGrew:
                    has_failed |= bool(self.walk.failures)
                    if self._stage.arrivals is not None and self._stage.arrivals.reason is not None:
                        self._stop_watching(self._stage.arrivals.reason)
                else:
                    if ending != "complete" or self.plan.merge_adapter_states or not self._watches_arrivals:
                        return ending
                    self._stop_watching(None)
                self._prepare()
        return "time"

    async def depends_on_time(self) -> bool:
        """Return whether one second per block could change a result. Call this after `run` has completed with a frozen clock."""
        return await depends_on_time(self._stage.network.shards, self.closures.methods)

    def _stop_watching(self, reason: str | None) -> None:
        """Make arrivals moves for `reason`. None says that a complete search has found no reason."""
        self._watches_arrivals = False
        self.delayed_because = reason
        if not self.plan.merge_adapter_states:
            self.forgetting = Forgetting()

    def _prepare(self) -> None:
        """Forget all states and effects."""
        network = ModelNetwork(self._origins, self.observed, self._spots, self._impersonated, advances_clock=self.plan.advance_clock)
        if self._watches_arrivals or (self.plan.merge_adapter_states and self.plan.adapters):
            self.forgetting.remember_observed(self.observed)
            network.forget_history(self.plan.adapters, self.forgetting)
        if self._watches_arrivals and self.forgetting.reason is not None:
            self._stop_watching(self.forgetting.reason)
            self._prepare()
            return
        self._stage = Stage(network, self.forgetting, ArrivalWatch(network, self.forgetting) if self._watches_arrivals else None)
        self.server = ModelServer(network, self._methods, self._context)
        self.closures = Closures(self._stage, self.server, self._ask_kit)
        self.deliveries = Deliveries(self._stage, self.plan, delays_arrivals=self.delays_arrivals)
        self.moves = Moves(self.plan, self.closures, self.deliveries, Jobs(self._stage, self.plan))
        self.walk = Walk(self.plan, self._stage, self.closures, self.moves)

    async def _start(self, held: Sequence[CrossShardReceipt]) -> tuple[State, tuple[JobChange, ...]]:
        network = self._stage.network
        pending = network.job_changes()
        world = World(tuple(shard.settled() for shard in network.shards), network.clock, tuple(map(self._stage.message, held)))
        world, arrivals = await self.deliveries.after_immediate(world)
        return State(world, (0,) * (len(self.plan.steps) + 1), 0), pending + arrivals

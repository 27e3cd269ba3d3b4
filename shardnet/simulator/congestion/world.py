"""A simulated network on real executors, whose blocks and requests for receipts are checked for the effects of a backlog."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from p2p.messages import BundleByNonce, Request
from primitives.genesis import Genesis, GenesisAccount
from primitives.parameters import Parameters
from shard.engines import DEFAULT_ENGINE
from shard.executor.building.body import Candidates, Checked
from shard.results import BuildContext, BuiltBlock, FillProgress, FinalizedBlock
from shardnet.simulator.congestion.checks import BlockChecks, RoundTrips
from shardnet.simulator.congestion.loads import DESTINATION, RECIPIENT, RECIPIENT_CODE, REPEATER, REPEATER_CODE, SPENDER, SPENDER_CODE
from shardnet.simulator.congestion.plan import CongestionPlan
from shardnet.simulator.congestion.senders import SENDERS
from shardnet.simulator.executors import Disk
from shardnet.simulator.executors.reference import ReferenceDisk, ReferenceExecutor
from shardnet.simulator.transitions import TransitionCache
from shardnet.simulator.upgrades import WALLETS
from shardnet.simulator.world import World


class CongestedWorld(World):
    """The network of a `CongestionPlan`, without its loads and obstacles."""

    counts_blocks = True

    def __init__(self, seed: int, plan: CongestionPlan, faults: str) -> None:
        drawn = plan.network
        self._contracts = {RECIPIENT: RECIPIENT_CODE, REPEATER: REPEATER_CODE}
        if plan.has_spending_calls:
            self._contracts[SPENDER] = SPENDER_CODE
        super().__init__(
            seed,
            plan.nodes,
            plan.shards,
            faults,
            executors=DEFAULT_ENGINE,
            parameters=plan.parameters(),
            second_epoch=drawn.second_epoch,
            personas=drawn.personas,
            observers=[range(plan.shards)] * drawn.has_observer(plan.nodes),
            wallets=SENDERS + (0 if drawn.upgrades is None else WALLETS),
        )
        self.transition = TransitionCache()
        self.network.distance_ms = plan.distance_ms
        self.round_trips: RoundTrips | None = None
        """Set once the nodes may fetch the backlog."""
        for node in self.nodes[: plan.nodes]:
            node.settings.follows_seats = drawn.is_sampled

    def _make_genesis(self, parameters: Parameters, key_seeds: Sequence[bytes]) -> Genesis:
        genesis = super()._make_genesis(parameters, key_seeds)
        contracts = [GenesisAccount(address=address, nonce=1, code=code) for address, code in self._contracts.items()]
        return genesis.model_copy(update={"accounts": (*genesis.accounts, *contracts)})

    def new_disk(self, shard: int, node: int = 0) -> Disk:
        return _CheckedDisk(self.genesis, shard, BlockChecks(self.checks.report, self.genesis.parameters))

    def send_request(self, source: int, target: int, request_id: int, request: Request) -> None:
        trips = self.round_trips
        if trips is None or not isinstance(request, BundleByNonce) or not trips.counts(request):
            super().send_request(source, target, request_id, request)
            return
        # A node that opens the shard again has a new chain, and fetches the backlog again.
        client = self.nodes[source].core.shards.get(DESTINATION)
        round_trip = trips.on_request(client)

        def on_response(response: Any) -> None:
            if response is not None and not self.personas.keys() & {source, target}:
                trips.on_page(client, round_trip)
            self._queue_response(source, request_id, response)

        self.exchange(source, target, request, on_response, request_id)


class _CheckedDisk(ReferenceDisk):
    def __init__(self, genesis: Genesis, shard: int, checks: BlockChecks) -> None:
        super().__init__(genesis, shard)
        self._checks = checks

    def open(self) -> ReferenceExecutor:
        return _CheckedExecutor(self, self._genesis, self._shard, self._checks)


class _CheckedExecutor(ReferenceExecutor):
    def __init__(self, disk: ReferenceDisk, genesis: Genesis, shard: int, checks: BlockChecks) -> None:
        super().__init__(disk, genesis, shard, DEFAULT_ENGINE)
        self._checks = checks

    def fill(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> FillProgress:
        self._checks.on_build(self.shard, context)
        return super().fill(parent_hash, context, candidates, budget_ms, checked)

    def build(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> BuiltBlock:
        self._checks.on_build(self.shard, context)
        return super().build(parent_hash, context, candidates, budget_ms, checked)

    def finalize(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        blocks = super().finalize(block_hash)
        for block in blocks:
            self._checks.on_final(self.shard, block, self.store.transactions(block.hash))
        return blocks

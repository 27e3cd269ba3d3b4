"""Finds and runs the jobs of adapters in the model, as `shardnet.dev.exploring.chains.jobs` does on the real chains."""

from __future__ import annotations

from typing import NamedTuple

from node.backend.controls_interface import UnsignedTransaction
from node.controls.controls import FEE_MULTIPLE
from node.executors.requests.calls import Call, EstimateGas
from node.executors.requests.reads import Code
from node.rpc.methods.eth.execution import TIP_DEFAULT_WEI
from primitives.dev_accounts import JOB_RUNNER
from shard.operations import Operation, OperationKind
from shard.views import CallRequest, ReceiptView, big
from shardnet.client.adapters.directory import adapter_interface
from shardnet.client.adapters.jobs import JobRecord, default_gas, execute_data
from shardnet.client.adapters.pending import function_of
from shardnet.client.adapters.scheduling import PARKED, starving_code, sufficient_gas
from shardnet.dev.adapters.shard import read_pending_jobs
from shardnet.dev.exploring.asserts import FAILED_ASSERT
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.jobs import JobLabel
from shardnet.dev.exploring.merging.ledger import Digest
from shardnet.dev.exploring.states.effects import Stage
from shardnet.dev.exploring.states.records import Effect, Plan, Verdict, World
from shardnet.dev.failing import uses_gas

JOB_BYTES = 700
"""Memory of one job in a list of ready ones."""


class ShardJobs(NamedTuple):
    """The jobs of one shard that have not succeeded."""

    ready: tuple[JobRecord, ...]
    has_blocked: bool


class Jobs:
    """Computes the ready jobs and their effects. Both depend only on their shard's version and the clock."""

    def __init__(self, stage: Stage, plan: Plan) -> None:
        self._stage = stage
        self._network = stage.network
        self._plan = plan
        self._pending: dict[object, ShardJobs] = {}
        self._effects: dict[object, Effect | None] = {}

    async def pending(self, world: World, shard: int) -> ShardJobs:
        digest = world.shards[shard].digest
        if digest is not None and not digest.jobs:
            return ShardJobs((), False)
        key = (world.shards[shard], world.clock)
        if key not in self._pending:
            self._stage.enter(world, is_scheduling=True)
            jobs = [job for adapter in sorted(self._plan.adapters) for job in await read_pending_jobs(self._network.shard(shard), adapter)]
            ready = tuple([job for job in _distinct(jobs, digest) if await self._may_run(shard, job)])
            if self._stage.arrivals is not None:
                await self._stage.arrivals.note_jobs(shard, jobs)
            self._stage.require_same_keys()
            self._pending[key] = ShardJobs(ready, any(job.is_blocked for job in jobs))
            self._stage.count_memo(JOB_BYTES * len(ready))
        return self._pending[key]

    def require_order(self, world: World, shard: int) -> None:
        """Raise KeyGrew if the keys have forgotten which of a shard's ready jobs is the oldest. Call `pending` first."""
        if world.shards[shard].digest is not None and len(self._pending[world.shards[shard], world.clock].ready) > 1:
            self._stage.forgetting.remember_identities("the recovery runs several jobs in their order of arrival")
            self._stage.require_same_keys()

    async def effect(self, world: World, shard: int, job: JobRecord, failure: str | None = None) -> Effect | None:
        """Return the effect of a job's attempt, or None if it cannot be forced to run out of gas."""
        key = (job.adapter, job.id, failure, world.shards[shard], world.clock)
        if key not in self._effects:
            self._stage.enter(world, is_scheduling=True)
            receipt = await (self._run(shard, job) if failure is None else self._run_without_gas(shard, job))
            self._effects[key] = None if receipt is None else self._stage.effect(_verdict(receipt))
        return self._effects[key]

    async def _may_run(self, shard: int, job: JobRecord) -> bool:
        """Return whether a job is a move. A retry that fails changes nothing, so it is none."""
        if job.is_blocked or not job.failures:
            return not job.is_blocked
        if not self._plan.retries:
            return False
        backend = self._network.shard(shard)
        outcome = await backend.request(Call("pending", self._call(shard, job), backend.next_block()))
        return outcome.success and int.from_bytes(outcome.output) == 1

    async def _run_without_gas(self, shard: int, job: JobRecord) -> ReceiptView | None:
        app = bytes.fromhex(job.app[2:])
        # A native drop pays coins, and calls no application.
        if function_of(job) == "nativeDrop" or not await uses_gas(self._network.shard(shard), app):
            return None
        code = await self._network.shard(shard).request(Code("latest", app)) or b""
        await self._set_code(shard, bytes.fromhex(PARKED[2:]), code)
        await self._set_code(shard, app, bytes.fromhex(starving_code(job.selector)[2:]))
        receipt = await self._run(shard, job)
        await self._set_code(shard, app, code)
        return receipt

    async def _run(self, shard: int, job: JobRecord) -> ReceiptView:
        backend = self._network.shard(shard)
        call = self._call(shard, job)
        limit = sufficient_gas(self._gas_of(shard, job), self._network.shards[shard].version.header.gas_limit)
        if limit is not None and (receipt := await self._send(shard, call, limit)).status:
            return receipt
        if self._network.shards[shard].ledger is not None and self._network.shards[shard].observed.emitters:
            self._stage.forgetting.remember_all("a step or check reads logs, and the hash of a job's transaction depends on a gas estimate")
        estimate = await backend.request(EstimateGas("pending", call, backend.next_block()))
        if estimate.gas is None:
            raise Unsupported(f"a job on shard {shard} needs more gas than a block holds")
        return await self._send(shard, call, estimate.gas)

    async def _send(self, shard: int, call: CallRequest, gas: int) -> ReceiptView:
        backend = self._network.shard(shard)
        fee = FEE_MULTIPLE * backend.heads().next_base_fee + TIP_DEFAULT_WEI
        wanted = UnsignedTransaction(
            sender=JOB_RUNNER, to=call.to, value=0, data=call.data, gas=gas, fee=fee, tip=TIP_DEFAULT_WEI, nonce=None, access_list=()
        )
        receipt = await backend.receipt(await self._network.send(shard, wanted, impersonates=True))
        assert receipt is not None, "the model mines at once"
        return receipt

    async def _set_code(self, shard: int, address: bytes, code: bytes) -> None:
        await self._network.operate(shard, Operation(OperationKind.CODE, address, code=code))

    def _call(self, shard: int, job: JobRecord) -> CallRequest:
        return CallRequest(JOB_RUNNER, bytes.fromhex(job.adapter[2:]), None, big(0), big(0), execute_data(job.id, self._gas_of(shard, job)))

    def _gas_of(self, shard: int, job: JobRecord) -> int:
        header = self._network.shards[shard].version.header
        fork = self._network.genesis.parameters.chain_config(shard).fork_at(header.timestamp, header.version)
        return default_gas(job, is_amsterdam=fork.prices.has_state_gas)


def _distinct(jobs: list[JobRecord], digest: Digest | None) -> list[JobRecord]:
    """Return the first of each group of jobs that behave the same."""
    if digest is None:
        return jobs
    firsts: dict[JobLabel, JobRecord] = {}
    for job in jobs:
        firsts.setdefault(digest.jobs[bytes.fromhex(job.adapter[2:]), int(job.id, 16)].label, job)
    return list(firsts.values())


def _verdict(receipt: ReceiptView) -> Verdict:
    """Return the outcome of a job's attempt, which the adapter logs last."""
    interface = adapter_interface()
    if receipt.logs and receipt.logs[-1].topics[:1] == (interface.topics["JobFailed"],):
        return Verdict(reverted=True, asserted=interface.decode_event("JobFailed", receipt.logs[-1].data)[0] == FAILED_ASSERT)
    return Verdict(reverted=not receipt.logs)

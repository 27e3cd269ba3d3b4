"""Reads the adapters of one shard of `dev`, and sends the transactions that run their jobs."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import trio
from eth_abi.exceptions import DecodingError

from node.backend.controls_interface import UnsignedTransaction
from node.backend.interface import ShardBackend
from node.controls.accounts import latest_account
from node.controls.controls import FEE_MULTIPLE
from node.executors.requests.calls import Call, EstimateGas
from node.executors.requests.reads import Code, Storage
from primitives.types import Address
from shard.contracts.artefacts import Artefact
from shard.operations import Operation, OperationKind
from shard.views import CallRequest, big, small
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import DIRECTORY_NAME, kit_contract
from shardnet.client.adapters.deploying import describe_adapter
from shardnet.client.adapters.directory import HOLD_SLOT, READ_GAS, adapter_interface, directory_address, with_defaults
from shardnet.client.adapters.jobs import JOBS_LISTED_MAX, PAGE_JOBS, RUNNER, RUNNER_WEI, JobRecord, decode_job, default_gas, execute_data
from shardnet.client.adapters.placements import Placement
from shardnet.client.adapters.placing import SiteAccount, address_of, build_of, edits_for, site_slots
from shardnet.dev.network import DevNetwork

_RUNNER = Address(bytes.fromhex(RUNNER[2:]))
_BUNDLED = Abis()


class AdapterShard:
    """One shard's adapters, as of its latest block."""

    def __init__(self, network: DevNetwork, shard: int) -> None:
        backend = network.backend.shard(shard)
        assert backend is not None, "dev hosts every shard"
        self._network = network
        self._shard = shard
        self._backend = backend

    async def plan(self, placement: Placement) -> list[Operation]:
        """Return the edits that place an adapter here. Raise BadPlacement if that is impossible."""
        placement.check_shards(len(self._network.executors))
        return edits_for(placement, {address: await self._account(address, slots) for address, slots in site_slots(placement).items()})

    async def has_adapter(self, placement: Placement) -> bool:
        """Return whether this shard already has an adapter of the placement's kind, with its address and ids."""
        ids = list(placement.ids or ())
        account = await self._account(address_of(placement), range(len(ids)))
        return account.code == build_of(placement).contract.runtime_code and account.words == ids

    async def edit(self, edits: Sequence[Operation]) -> None:
        for edit in edits:
            await self._network.backend.controls.operate(self._shard, edit)

    async def describe(self, placement: Placement) -> dict[str, Any]:
        """Return the JSON description of a placed adapter."""
        address = address_of(placement)
        ids = [await read_contract(self._backend, adapter_interface(), address, "idOf", shard) for shard in self._network.executors]
        return describe_adapter(build_of(placement), address, ids)

    async def has_pooled_jobs(self) -> bool:
        """Return whether a transaction for a job waits to be mined."""
        nonce = (await latest_account(self._backend, _RUNNER)).nonce
        return self._network.core.pools[self._shard].pending_nonce(_RUNNER, nonce) != nonce

    async def run_waiting_jobs(self, abis: Callable[[], Abis]) -> None:
        """Send a transaction for each job that may run and has had no attempt. With automine, wait for them and their messages.

        Anybody can register a contract, so only those with an adapter's code count. `abis` loads the project's own builds.
        """
        if await self._word(directory_address(), HOLD_SLOT):
            return
        listed = await read_contract(self._backend, kit_contract(DIRECTORY_NAME).artefact(), directory_address(), "list") or ()
        for adapter in with_defaults(listed):
            for job in await self._waiting(adapter) if await self._is_adapter(adapter, abis) else ():
                if not self._network.driver.is_paused:
                    await self._execute(job)

    async def _is_adapter(self, address: str, abis: Callable[[], Abis]) -> bool:
        code = await self._backend.request(Code("latest", bytes.fromhex(address[2:])))
        return bool(code) and (code in _BUNDLED.adapters or await trio.to_thread.run_sync(lambda: code in abis().adapters))

    async def _waiting(self, adapter: str) -> list[JobRecord]:
        jobs = await read_pending_jobs(self._backend, adapter)
        if len(jobs) == JOBS_LISTED_MAX:
            self._network.metrics.limit_hit("jobs_listed_max")
        return [job for job in jobs if job.state == "waiting"]

    async def _execute(self, job: JobRecord) -> None:
        to = bytes.fromhex(job.adapter[2:])
        data = execute_data(job.id, default_gas(job, self._network.hardfork.prices.has_state_gas))
        estimate = await self._backend.request(EstimateGas("latest", CallRequest(_RUNNER, to, None, big(0), big(0), data)))
        if estimate.gas is None:  # Somebody else has run it, or a block cannot hold it.
            return
        gas = estimate.gas
        fee = FEE_MULTIPLE * self._backend.heads().next_base_fee
        if small((await latest_account(self._backend, _RUNNER)).balance) < RUNNER_WEI // 2 + gas * fee:
            await self.edit([Operation(OperationKind.BALANCE, _RUNNER, RUNNER_WEI + gas * fee)])
        wanted = UnsignedTransaction(sender=_RUNNER, to=to, value=0, data=data, gas=gas, fee=fee, tip=0, nonce=None, access_list=())
        await self._network.backend.controls.send(self._shard, wanted, impersonates=True)

    async def _account(self, address: str, slots: Sequence[int]) -> SiteAccount:
        account = bytes.fromhex(address[2:])
        code = await self._backend.request(Code("latest", account)) or b""
        state = await latest_account(self._backend, account)
        return SiteAccount(code, state.nonce, small(state.balance), [await self._word(address, slot) for slot in slots])

    async def _word(self, address: str, slot: int) -> int:
        word = await self._backend.request(Storage("latest", bytes.fromhex(address[2:]), big(slot)))
        return int.from_bytes(word or b"", "big")


async def read_pending_jobs(shard: ShardBackend, adapter: str) -> list[JobRecord]:
    """Return up to `JOBS_LISTED_MAX` jobs of an adapter that have not succeeded, oldest first."""
    jobs: list[JobRecord] = []
    for start in range(0, JOBS_LISTED_MAX, PAGE_JOBS):
        page = await read_contract(shard, adapter_interface(), adapter, "pendingJobs", start) or ()
        jobs += [decode_job(adapter, fields) for fields in page[:PAGE_JOBS]]
        if len(page) < PAGE_JOBS:
            break
    return sorted(jobs, key=lambda job: job.number)


async def read_contract(shard: ShardBackend, interface: Artefact, address: str, function: str, *arguments: object) -> Any:
    """Return a function's decoded result, or None if the contract does not respond as expected."""
    request = CallRequest(_RUNNER, bytes.fromhex(address[2:]), READ_GAS, big(0), big(0), interface.call(function, arguments))
    outcome = await shard.request(Call("latest", request))
    try:
        return interface.decode_result(function, len(arguments), outcome.output) if outcome.success else None
    except (DecodingError, OverflowError):
        return None

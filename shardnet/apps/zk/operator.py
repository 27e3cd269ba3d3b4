"""The operator behind `shardnet zk start`: takes users' operations, proves batches and posts them to the shard."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import trio

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shard.contracts.artefacts import created_address
from shard.database import LevelDatabase
from shardnet.apps.http import Server
from shardnet.apps.settling import NoRollup, Progress, without_repeats
from shardnet.apps.zk.api import AccountQuery, Submission
from shardnet.apps.zk.contract import NAME, PROTECTING_NAME, ZkContract, creation_code
from shardnet.apps.zk.pool import Pool
from shardnet.apps.zk.proving.key_file import UnusableKey, key_path, read_key
from shardnet.apps.zk.proving.prover import Prover, ProverLost
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.rules.batch import Batch
from shardnet.apps.zk.rules.operations import DEPOSIT, EMPTY, Operation
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION, VOIDED_NONCES
from shardnet.apps.zk.status import KEEPS_SIGNATURES
from shardnet.client.format import counted
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import load_account

LIMITS = (
    "limits: coins only, about one operation per second, no privacy, no ordinary wallets, no audit",
    "trust: the operator makes the setup, and could steal everything by keeping its secrets",
)
POLL_SECONDS = 0.5
"""Pause of an idle operator."""
RETRY_SECONDS = 2.0
"""Pause of an operator whose last step has failed."""
PROGRESS_SECONDS = 2.0
LIE_WEI = 1000 * COIN
"""Amount that the false batch of `--lie-at` creates."""
LIE_GAS = 1_000_000
"""Gas limit of the false batch of `--lie-at`. It is fixed because a failing call cannot be estimated."""


class RollupFrozen(UserError):
    """Raised when users have frozen the rollup, so that it accepts no more batches."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The options of a zk rollup's operator. `folder` holds the proving keys and one subfolder per rollup."""

    folder: Path
    key: str
    shard: int
    slots: int
    exit_seconds: int
    host: str
    port: int
    lie_at: int | None = None
    protects_aliases: bool = True


class Deployed(NamedTuple):
    """A rollup that exists on its shard, with the version of its circuit."""

    contract: ZkContract
    version: int


async def run(client: Client, settings: Settings, report: Callable[[str], None], started: Callable[[str, str], None]) -> None:
    """Run an operator until it is cancelled. When users can connect, call `started(operator URL, contract address)`.

    Raise UnusableKey if the proving key is damaged, NoRollup after a shard reset, and RollupFrozen if users have ended the rollup.
    """
    report = without_repeats(report)
    progress = Progress(PROGRESS_SECONDS)

    def show_progress(task: str, share: float) -> None:
        if progress.is_due(task) and share > 0:
            report(f"{task}: {share:.0%}")

    await trio.to_thread.run_sync(ShardClient(client, settings.shard).call, "eth_chainId")  # A wrong shard fails before the setup.
    for line in LIMITS:
        report(line)
    deployed = await trio.to_thread.run_sync(find_deployed, client, settings)
    version = CIRCUIT_VERSION if deployed is None else deployed.version
    if not VOIDED_NONCES[version]:
        report(f"warning: {KEEPS_SIGNATURES}")
    if not (path := key_path(settings.folder, settings.slots, version)).exists():
        report(f"creating the proving key {path} for a new rollup: keep that file, because the rollup ends without it")
    async with Prover(settings.folder, settings.slots, show_progress, version) as prover:
        try:
            verifying_key = await prover.setup()
        except ProverLost as error:
            raise UserError(str(error)) from error
        contract = await trio.to_thread.run_sync(_deploy, client, settings, verifying_key, version, report)
        folder = settings.folder / contract.address
        contract.journal = folder / "pending.json"
        contract.report = report
        with closing(LevelDatabase(folder, "move it aside, which loses the transfers that are not posted yet")) as database:
            replica = await trio.to_thread.run_sync(Replica, contract)
            pool = Pool(database, replica.state.domain, settings.slots, settings.exit_seconds)
            operator = _Operator(contract, replica, pool, prover, settings)
            await trio.to_thread.run_sync(operator.follow)
            with _serving(pool, settings) as url:
                started(url, contract.address)
                await operator.run()


def find_deployed(client: Client, settings: Settings) -> Deployed | None:
    """Return the rollup that has these settings and one of the folder's proving keys, or None. Raise UnusableKey for a damaged key.

    Each version of the circuit can have such a rollup. Prefer one that is not frozen, then one with coins, then the newest version.
    """
    found = []
    for version in VOIDED_NONCES:
        if key_path(settings.folder, settings.slots, version).exists():
            contract, _ = _plan(client, settings, read_key(settings.folder, settings.slots, version).verifying, version)
            if contract.rpc.call("eth_getCode", contract.address, "latest") != "0x":
                found.append(Deployed(contract, version))
    return min(found, key=lambda each: (each.contract.state().is_frozen, not each.contract.coins()), default=None)


def _plan(client: Client, settings: Settings, verifying_key: list[bytes], version: int) -> tuple[ZkContract, bytes]:
    """Return the contract that these settings and this key lead to, and its creation code."""
    name = PROTECTING_NAME if settings.protects_aliases else NAME
    creation = creation_code(load_account(settings.key).address, settings.slots, settings.exit_seconds, verifying_key, version, name)
    return ZkContract(client, settings.shard, created_address(settings.shard.to_bytes(32), creation)), creation


def _deploy(client: Client, settings: Settings, verifying_key: list[bytes], version: int, report: Callable[[str], None]) -> ZkContract:
    """Return the zk rollup's contract, deploying it first unless one with the same keys and settings exists."""
    contract, creation = _plan(client, settings, verifying_key, version)
    for step in contract.create(settings.key, settings.shard.to_bytes(32), creation):
        report(f"creating the contract: {step.sentence}")
    return contract


@contextmanager
def _serving(pool: Pool, settings: Settings) -> Iterator[str]:
    """Serve users in background threads, and yield the URL."""
    with Server(settings.host, settings.port, {"nonce": (AccountQuery, pool.next_nonce), "submit": (Submission, pool.add)}) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.url
        finally:
            server.shutdown()


class _Operator:
    """Proves and posts one batch at a time. Each round starts from the shard's current state, so failures need no special recovery."""

    def __init__(self, contract: ZkContract, replica: Replica, pool: Pool, prover: Prover, settings: Settings) -> None:
        self._contract = contract
        self._replica = replica
        self._pool = pool
        self._prover = prover
        self._settings = settings
        self._report = contract.report
        self._domain = replica.state.domain
        self._lie_at = settings.lie_at
        self._proven: tuple[Batch, bytes] | None = None
        """The last proof, which is used again while its post is stuck or refused."""

    async def run(self) -> None:
        while True:
            try:
                batch = await trio.to_thread.run_sync(self._next_batch)
                if batch is None:
                    await trio.sleep(POLL_SECONDS)
                else:
                    await self._post(batch)
            except (NoRollup, RollupFrozen, UnusableKey):
                raise
            except (UserError, ProverLost) as error:
                self._report(f"cannot post now: {error}")
                await trio.sleep(RETRY_SECONDS)

    def follow(self) -> None:
        """Update the operator's copy of the rollup's state, and its transaction pool, from the shard."""
        contract = self._contract
        replica = self._replica
        try:
            state = replica.sync()
        except NoRollup:
            contract.require_synced()
            raise
        if state.domain != self._domain:
            raise NoRollup(f"the chain was reset, and {contract.address} is now a different rollup: run `zk start` again")
        if state.is_frozen:
            raise RollupFrozen(f"rollup {contract.address} is frozen: start a new one with another --from (users withdraw with `zk exit`)")
        self._pool.rebase(replica.ledger, replica.owners, list(contract.requests(state.taken, state.queued)), state.batches)
        if self._pool.can_drop:
            contract.require_synced()
            for submission, reason in self._pool.drop_invalid().items():
                self._report(f"dropped an operation of account {submission.operation.sender}, because {reason.partition(': ')[0]}")

    def _next_batch(self) -> Batch | None:
        self.follow()
        state = self._replica.state
        operations = self._pool.next_batch(self._contract.now() if state.taken < state.queued else 0)  # Only requests have deadlines.
        return self._replica.ledger.copy().batch(operations, self._settings.slots) if operations else None

    async def _post(self, batch: Batch) -> None:
        number = self._replica.state.batches + 1
        if number == self._lie_at:
            self._lie_at = None
            await self._post_lie(number, batch)
            return
        operations = counted(sum(step.operation.kind != EMPTY for step in batch.steps), "operations")
        if self._proven is None or self._proven[0] != batch:
            self._report(f"proving batch {number} with {operations}")
            self._proven = batch, await self._prover.prove(batch)
        receipt = await trio.to_thread.run_sync(post_batch, self._contract, self._settings.key, *self._proven)
        self._report(f"posted batch {number} with {operations} for {int(receipt['gasUsed'], 16):,} gas")

    async def _post_lie(self, number: int, batch: Batch) -> None:
        """Demonstrate that the contract rejects fraud: post a batch that creates extra coins and has an invalid proof."""
        contract = self._contract
        key = self._settings.key
        ledger = self._replica.ledger.copy()
        for step in batch.steps:
            ledger.replay(step.operation)
        ledger.replay(Operation(DEPOSIT, receiver=1, amount=LIE_WEI, key=ledger.account(1).key))
        self._report(f"proving a false batch {number}, which gives account 1 another {LIE_WEI // COIN:,} coins")
        lie = batch._replace(after=await trio.to_thread.run_sync(lambda: ledger.root))
        arguments = _arguments(lie, await self._prover.prove(lie, is_lie=True))
        reason = await trio.to_thread.run_sync(contract.revert_reason, load_account(key).address, "post", *arguments)
        receipt = await trio.to_thread.run_sync(partial(contract.mine, key, "post", *arguments, gas=LIE_GAS))
        assert int(receipt["status"], 16) == 0, "the contract has accepted a false batch"
        self._report(f"the contract rejected the false batch {number} ({reason}): {receipt['transactionHash']}")


def post_batch(contract: ZkContract, key: str, batch: Batch, proof: bytes) -> dict[str, Any]:
    """Post a batch and its proof to the contract, wait until the transaction is mined, and return the receipt."""
    return contract.submit(key, "post", *_arguments(batch, proof), payouts=len(batch.steps))


def _arguments(batch: Batch, proof: bytes) -> tuple[int, list[int], int, bytes]:
    return batch.after, batch.words, batch.inputs().digest, proof

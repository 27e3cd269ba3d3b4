"""Takes and restores snapshots of a running development chain (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field
from pathlib import Path

import trio

from node.backend.call_gate import CallGate
from node.controls.snapshots import GENESIS_ID, Snapshots
from node.core.records import INCARNATION_KEY
from node.driver.loop import CoreLoop
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests.work import Settle
from node.hosting.names import STORE
from primitives.errors import Busy, ControlReason, ExecutorLost, InvalidControl, StorageFailed, Unavailable
from primitives.support.disks import disk_remedy
from primitives.support.log_events import LogEvent
from shard.database import LevelDatabase
from shard.results import HeadInfo

_LOG = logging.getLogger("shardnet.node")
_INCARNATION_BYTES = 8


@dataclass(slots=True)
class _SnapshotRequest:
    """A pending request to take or restore a snapshot, and its outcome."""

    revert_to: int | None
    """Id of the snapshot to restore, or None to take a new one."""
    done: trio.Event = field(default_factory=trio.Event)
    outcome: int | InvalidControl | Busy | None = None
    """None if the service stopped before it finished the request."""


class SnapshotService:
    """Takes and restores snapshots of a development chain.

    The work runs in a separate task, so it completes even if the caller is cancelled. If a restore fails midway, the node stops.
    """

    def __init__(
        self,
        snapshots: Snapshots,
        store: NodeStore,
        links: Mapping[int, Executor],
        loop: CoreLoop,
        call_gate: CallGate,
        on_restore: Callable[[Mapping[int, HeadInfo]], None],
        incarnation: Callable[[], int],
    ) -> None:
        """Create the snapshot service. It calls `on_restore` after each revert."""
        self._snapshots = snapshots
        self._store = store
        self._links = links
        self._loop = loop
        self._call_gate = call_gate
        self._on_restore = on_restore
        self._incarnation = incarnation
        self._send, self._receive = trio.open_memory_channel[_SnapshotRequest](0)

    async def run(self) -> None:
        async for request in self._receive:
            try:
                request.outcome = await (self._take() if request.revert_to is None else self._revert(request.revert_to))
            except (InvalidControl, Busy) as error:
                request.outcome = error
            finally:
                request.done.set()

    async def take(self) -> int:
        """Snapshot all chains and return the snapshot's id.

        Raises:
            InvalidControl: TOO_MANY_SNAPSHOTS, SNAPSHOTS_TOO_LARGE.
            Busy: earlier calls did not finish in time.
        """
        return await self._submit_request(_SnapshotRequest(None))

    async def revert(self, id: int) -> bool:
        """Restore a snapshot, then delete it and all later ones. Return False for an unknown id. Raise Busy if RPC calls run too long."""
        return id != GENESIS_ID and bool(await self._submit_request(_SnapshotRequest(id)))

    async def reset(self) -> None:
        """Reset all chains to genesis and delete all snapshots. Raise Busy if running JSON-RPC calls do not finish in time."""
        await self._submit_request(_SnapshotRequest(GENESIS_ID))

    async def _submit_request(self, request: _SnapshotRequest) -> int:
        await self._send.send(request)
        # The work cannot be cancelled, so the caller must learn its outcome.
        with trio.CancelScope(shield=True):
            await request.done.wait()
        if request.outcome is None:
            raise Unavailable("the node stopped before the request was finished")
        if isinstance(request.outcome, InvalidControl | Busy):
            raise request.outcome
        return request.outcome

    async def _take(self) -> int:
        await trio.to_thread.run_sync(self._snapshots.check_room)
        async with self._call_gate.closed(), self._loop.paused(restart=False):
            await self._close()
            try:
                id = await trio.to_thread.run_sync(self._snapshots.take)
            except OSError as error:
                why = f"the snapshot cannot be written ({error.strerror}): {disk_remedy(error, 'make room on the disk')}"
                raise InvalidControl(ControlReason.SNAPSHOTS_TOO_LARGE, why) from error
            finally:
                await self._open()
        _LOG.info(LogEvent("snapshot_taken", id=id))
        return id

    async def _revert(self, id: int) -> int:
        if id != GENESIS_ID and id not in await trio.to_thread.run_sync(self._snapshots.ids):
            return False
        await trio.to_thread.run_sync(self._snapshots.check_intact, id)
        incarnation = self._incarnation() + 1

        def prepare(folder: Path) -> None:
            with closing(LevelDatabase(folder / STORE)) as database:
                database.write_batch([(INCARNATION_KEY, incarnation.to_bytes(_INCARNATION_BYTES, "big"))], sync=True)

        async with self._call_gate.closed(), self._loop.paused(restart=True):
            await self._close()
            try:
                await trio.to_thread.run_sync(self._snapshots.revert, id, prepare)
            except OSError as error:
                remedy = disk_remedy(error, "make room on the disk and start the node again")
                raise StorageFailed(f"the snapshot {id} cannot be restored ({error.strerror}): {remedy}") from error
            self._on_restore(await self._open())
        _LOG.info(LogEvent("reverted", id=id, incarnation=incarnation))
        return True

    async def _close(self) -> None:
        await self._each(_close)
        await self._store.hold()

    async def _open(self) -> dict[int, HeadInfo]:
        await self._store.resume()
        heads: dict[int, HeadInfo] = {}

        async def resume(shard: int, link: Executor) -> None:
            heads[shard] = await link.resume()

        async with trio.open_nursery() as nursery:
            for shard, link in self._links.items():
                nursery.start_soon(resume, shard, link)
        return heads

    async def _each(self, work: Callable[[Executor], Awaitable[None]]) -> None:
        async with trio.open_nursery() as nursery:
            for link in self._links.values():
                nursery.start_soon(work, link)


async def _close(link: Executor) -> None:
    with suppress(ExecutorLost):
        await link.request(Settle())
    await link.hold()

"""A command whose caller is cancelled leaves nothing half done."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest
import trio
import trio.testing

from node.backend.controls_interface import Mining
from node.controls.snapshot_service import SnapshotService
from primitives.errors import Unavailable
from shardnet.dev.controls import DevControls
from tests.node.controls.test_controls import make_controls


async def cancel_while_blocked(command, *arguments, release=None):
    """Run `command` until it blocks, cancel it, and then set the event `release`."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(command, *arguments)
        await trio.testing.wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
        if release is not None:
            release.set()


def service_with(revert):
    service = SnapshotService(Mock(), Mock(), {}, Mock(), Mock(), Mock(), Mock())
    service._revert = revert
    return service


def restart(core):
    core.context = replace(core.context, incarnation=core.context.incarnation + 1)


async def test_reset_that_completes_after_its_caller_was_cancelled_changes_the_reset_id(nursery):
    controls, core, _, _ = make_controls()
    release = trio.Event()

    async def revert(id):
        await release.wait()
        restart(core)
        return True

    controls._snapshots = service_with(revert)
    nursery.start_soon(controls._snapshots.run)
    await cancel_while_blocked(controls.reset, release=release)
    assert controls.reset_id != b""


async def test_reset_that_is_cancelled_after_restoring_the_chains_changes_the_reset_id():
    controls, core, _, _ = make_controls()

    async def reset():
        restart(core)
        await trio.sleep_forever()

    controls._snapshots = Mock(reset=reset)
    await cancel_while_blocked(controls.reset)
    assert controls.reset_id != b""


async def test_pending_snapshot_request_fails_when_the_service_stops():
    async def reset():
        with pytest.raises(Unavailable):
            await service.reset()

    async def revert(id):
        await trio.sleep_forever()

    service = service_with(revert)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(reset)
        await cancel_while_blocked(service.run)


async def test_cancelled_change_of_the_mining_mode_wakes_the_senders_that_wait_for_a_block(autojump_clock):
    controls, _, _, _ = make_controls()
    controls.runner.started_height = lambda chain: controls.runner.height(chain) + 1
    moved = controls.runner.moved
    await cancel_while_blocked(controls.set_mining, Mining.HELD)
    assert moved.is_set()


async def test_cancelled_revert_still_restores_the_saved_pools():
    _, core, _, clock = make_controls()
    release = trio.Event()
    submitted = []

    async def submit_many(raws):
        await release.wait()
        submitted.extend(raws)

    shard = Mock(submit_many=submit_many)
    controls = DevControls(core, clock, Mock(), Mock(), {}, lambda number: shard, AsyncMock(), None, Mock())
    controls._saved_pools[1] = {0: [b"pooled"]}
    await cancel_while_blocked(controls.revert, 1, release=release)
    assert submitted == [b"pooled"]

"""Starts a node's components in order, runs them, and shuts them down (docs/contributing/architecture.md#processes)."""

from __future__ import annotations

import logging
import os
import signal
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager

import trio

from node import wiring
from node.admission import restart
from node.components.assembly import create_components
from node.components.base import create_base
from node.config import NodeConfig
from node.controls.offer import warn_if_unavailable
from node.core.core import Core
from node.core.records import CLOCK_KEY
from node.driver.clock import Clock
from node.executors.executor import Links
from node.executors.inline import UNFINISHED
from node.executors.launcher import Launcher
from node.executors.lifecycle import start_all, stopping_all
from node.explorer.site import AbiSource
from node.monitoring.logs import QueuedLines, logging_to
from primitives.errors import StartupRefused, StorageFailed, UserError
from primitives.support.disks import describe_disk_fault, disk_remedy, is_disk_full
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger("shardnet.node")


def run(config: NodeConfig, abis: AbiSource | None = None, launcher: Launcher | None = None) -> None:
    """Run a node until SIGTERM or SIGINT. Raise UserError, with a remedy, if it cannot start.

    `abis` supplies contract ABIs to the block explorer. `launcher` spawns the initial executor processes.
    """
    with ExitStack() as stack:
        try:
            log = stack.enter_context(
                logging_to(config.log_level, config.log_format, config.log_file, config.log_file_bytes_max, config.log_files_max)
            )
        except OSError as error:
            if is_disk_full(error):
                raise
            remedy = disk_remedy(error, "choose another log_file")
            raise StartupRefused(f"the log file {config.log_file} cannot be written: {error.strerror}; {remedy}") from error
        try:
            trio.run(_main, config, log, abis, launcher)
        except BaseExceptionGroup as group:
            refused, rest = group.split(UserError)
            if refused is not None and rest is None:
                reason = _first(refused)
            elif rest is not None and (fault := describe_disk_fault(rest)) is not None:
                reason = StorageFailed(fault)
            else:
                raise
            _LOG.critical(LogEvent("ended", "ended {reason}", reason=reason))
            raise reason from None
    if UNFINISHED:
        # A thread cannot be killed. The database applies a block's changes atomically, so only the work is lost.
        os._exit(0)


def _first(group: BaseExceptionGroup[UserError]) -> UserError:
    error: BaseException = group
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    assert isinstance(error, UserError)
    return error


async def _main(config: NodeConfig, log: QueuedLines, abis: AbiSource | None, launcher: Launcher | None) -> None:
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as nursery:
            serving = trio.CancelScope()
            nursery.start_soon(_stop_on_signal, signals, serving)
            await _run_node(config, log, abis, launcher, serving)
            nursery.cancel_scope.cancel()


async def _stop_on_signal(signals: AsyncIterator[int], scope: trio.CancelScope) -> None:
    async for number in signals:
        _LOG.info(LogEvent("stopping", signal=signal.Signals(number).name))
        scope.cancel()
        return


async def _run_node(
    config: NodeConfig, log: QueuedLines, abis: AbiSource | None, launcher: Launcher | None, serving: trio.CancelScope
) -> None:
    """Open the stores, start the executors and the core, and run the node until `serving` is cancelled."""
    identity = wiring.load_identity(config)
    warn_if_unavailable(identity.genesis, config.dev_controls)
    persona_type = wiring.persona_type(config, identity)
    snapshots = wiring.recover_snapshots(config, identity)
    losses = wiring.make_losses(config, identity)
    wants_compact = config.storage == "compact" and not identity.genesis.parameters.developer_controls
    store = losses.open_store(is_compact=wants_compact, is_pruned=config.keep is not None)
    if "storage" in config.model_fields_set and store.is_compact != (config.storage == "compact"):
        reason = "the databases are compact, which is permanent" if store.is_compact else "a development chain keeps the full format"
        _LOG.warning(LogEvent("storage_ignored", storage=config.storage, reason=reason))
    if store.is_compact:  # The folder stays compact, also in the shard databases that it gets later.
        config = config.model_copy(update={"storage": "compact"})
    shards = wiring.shards_at_start(config, identity, store)
    links = Links({shard: wiring.make_link(config, identity, shard) for shard in sorted(shards)})
    core: Core | None = None  # The node may be stopped before the core exists.
    try:
        # The executors outlive all their callers and shut down cleanly.
        async with trio.open_nursery() as executors, stopping_all(links), _nursery_within(serving) as nursery:
            heads = await start_all(links, launcher, executors, with_spares=wiring.may_replace_shards(identity, store))
            losses.check_shards(store, heads)
            clock = Clock(store.read(CLOCK_KEY))
            core = wiring.make_core(config, identity, heads, store, clock(), has_lost_votes=losses.has_lost_votes)
            base = create_base(config, identity, store, links, core, clock)
            log.on_drop = base.metrics.limit_hit
            components = create_components(base, persona_type, snapshots, nursery=nursery, executors=executors)
            await components.start(nursery, abis)
        if core is not None:
            await trio.to_thread.run_sync(restart.save, config.data_dir, identity.genesis.root, core.pools)
    finally:
        store.close()
    _LOG.info(LogEvent("stopped"))


@asynccontextmanager
async def _nursery_within(scope: trio.CancelScope) -> AsyncIterator[trio.Nursery]:
    with scope:
        async with trio.open_nursery() as nursery:
            yield nursery

"""Keeps a `dev` network in its state file."""

from __future__ import annotations

import logging

import trio

from primitives.errors import StorageFailed
from primitives.log_events import LogEvent
from shardnet.dev.network import DevNetwork
from shardnet.dev.state_file import SavedState, StateFile

SAVE_INTERVAL_SECONDS = 30.0
"""Time between two saves of chains that have changed. A process that is killed loses at most this much."""
_LOG = logging.getLogger("shardnet.dev")


class Saver:
    """Saves a network whenever it has changed."""

    def __init__(self, network: DevNetwork, file: StateFile, accounts: int) -> None:
        self._network, self._file, self._accounts = network, file, accounts
        self._saved: SavedState | None = None

    async def save(self) -> None:
        """Save all chains and pools now, unless they are unchanged. Raise StorageFailed if the file cannot be written."""
        network = self._network
        await network.wait_for_rest()
        state = SavedState(
            network.genesis.to_json(), self._accounts, [database.copy() for database in network.databases],
            [[pooled.transaction.raw for pooled in pool.by_arrival()] for pool in network.core.pools.values()],
        )  # fmt: skip
        if state != self._saved:
            await trio.to_thread.run_sync(self._file.save, state)
            self._saved = state

    async def run(self) -> None:
        """Save at intervals until cancelled. A failure is logged, and the chains keep running."""
        while True:
            await trio.sleep(SAVE_INTERVAL_SECONDS)
            try:
                await self.save()
            except StorageFailed as error:
                _LOG.warning(LogEvent("state_not_saved", "{reason}", reason=error))

"""The verifier behind `shardnet rollup watch`."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from primitives.errors import UserError
from shardnet.apps.rollup.contract import Settlement
from shardnet.apps.rollup.follower import Follower, follow
from shardnet.apps.rollup.storage import Storage, open_storage
from shardnet.apps.settling import without_repeats
from shardnet.client.binding import OtherChain

POLL_SECONDS = 0.5


def watch(settlement: Settlement, folder: Path, key: str, report: Callable[[str], None]) -> None:
    """Verify a rollup for ever. If the shard is reset, wait until the rollup exists again, and verify it from its first block."""
    report = without_repeats(report)
    settlement.require_genuine(allows_any_chain_id=True)
    storage = open_storage(settlement, folder, report)
    while True:
        with closing(storage.database):
            report(f"watching rollup {settlement.address} on shard {settlement.shard}")
            _verify(settlement, storage, key, report)
        storage = _reopen(settlement, folder, report)


def _verify(settlement: Settlement, storage: Storage, key: str, report: Callable[[str], None]) -> None:
    """Verify the rollup's batches in a loop. Return if the shard is reverted to before the rollup was deployed."""
    follower = Follower(settlement, storage.ledger, key)
    safe = 0
    while True:
        try:
            storage.binding.check()
            follow(follower, storage.ledger, report)
            is_busy = follower.is_behind or follower.is_paying
        except OtherChain:
            return
        except UserError as error:
            report(f"cannot follow the rollup now: {error}")
            is_busy = False
        if follower.safe > safe:
            report(f"all blocks up to {follower.safe} are valid")
        safe = follower.safe
        if not is_busy:
            time.sleep(POLL_SECONDS)


def _reopen(settlement: Settlement, folder: Path, report: Callable[[str], None]) -> Storage:
    while True:
        try:
            return open_storage(settlement, folder, report)
        except UserError as error:
            report(f"cannot follow the rollup now: {error}")
        time.sleep(POLL_SECONDS)

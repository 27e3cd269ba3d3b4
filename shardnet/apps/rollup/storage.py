"""Opens the data folder of a sequencer or verifier, and checks that the stored blocks belong to the connected network."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import msgspec

from primitives.errors import StorageFailed
from primitives.hashing import keccak256
from shard.database import Database, LevelDatabase
from shard.executor.store.schema import FINALIZED_KEY
from shardnet.apps.rollup.contract import Settlement
from shardnet.apps.rollup.ledger import Ledger
from shardnet.client.api.parameters import get_genesis_root
from shardnet.client.binding import ChainBinding, Mark, OtherChain
from shardnet.client.blocks import block_at
from shardnet.client.logs import start_block

CHAIN_KEY = b"Mrollup-chain"
"""Database key of the chain that the stored blocks belong to. Folders of earlier releases lack it."""
REMEDY = "move it aside, and the posted blocks are downloaded again"
SET_ASIDE_MAX = 8
"""Maximum number of archived folders, from other networks, that are kept per rollup. The oldest is deleted first."""


class Storage(NamedTuple):
    """The open data folder of a rollup's sequencer or verifier."""

    database: Database
    ledger: Ledger
    binding: ChainBinding


def open_storage(settlement: Settlement, folder: Path, report: Callable[[str], None]) -> Storage:
    """Open a rollup's folder. Discard or archive data left by a different chain. Raise NoRollup if the rollup does not exist."""
    settlement.reset()
    settlement.journal = folder / "pending.json"
    settlement.report = report
    terms = settlement.terms
    database = LevelDatabase(folder, REMEDY)
    try:
        try:
            binding = _bind(settlement, database, folder)
        except OtherChain:
            settlement.require_synced()
            stored = msgspec.json.decode(database.get(CHAIN_KEY) or b"", type=Mark).genesis
            present = get_genesis_root(settlement.rpc)
            database.close()
            _replace(folder, stored, present)
            report(f"the blocks in {folder} belonged to a chain that was reset or replaced: starting without them")
            return open_storage(settlement, folder, report)
        # The executor undoes no finalized block, but the shard may have undone what finalized it. The follower sets the tag again.
        database.write_batch([(FINALIZED_KEY, None)], sync=False)
        ledger = Ledger(database, terms.chain_id, settlement.gas_limit, has_fee_floor=settlement.rules.has_rollup_fee_floor)
    except BaseException:
        database.close()
        raise
    return Storage(database, ledger, binding)


def _bind(settlement: Settlement, database: Database, folder: Path) -> ChainBinding:
    """Tie the rollup's database to the chain that it settles on. Raise OtherChain if the database belongs to another chain."""

    def save(mark: bytes) -> None:
        database.write_batch([(CHAIN_KEY, mark)], sync=True)

    binding = ChainBinding(settlement.rpc, database.get(CHAIN_KEY), save, subject=f"the rollup's folder {folder}", remedy=REMEDY)
    binding.check()
    if not binding.is_bound and (created := block_at(settlement.rpc, start_block(settlement.rpc, settlement.address))) is not None:
        binding.remember(created)
    return binding


def _replace(folder: Path, stored: str, present: str) -> None:
    """Remove outdated rollup data from `folder`. `stored` and `present` are the genesis roots of the old and the current network.

    If the network is the same, delete the folder. Otherwise archive it, and restore the current network's archive if there is one.
    """
    others = folder.with_name(f"{folder.name}-other-networks")
    aside, back = (others / keccak256(genesis.encode())[:8].hex() for genesis in (stored, present))
    try:
        if stored == present:
            shutil.rmtree(folder)
            return
        others.mkdir(exist_ok=True)
        shutil.rmtree(aside, ignore_errors=True)
        folder.rename(aside)
        if back.exists():
            back.rename(folder)
        for old in sorted(others.iterdir(), key=lambda path: path.stat().st_mtime)[:-SET_ASIDE_MAX]:
            shutil.rmtree(old)
    except OSError as error:
        raise StorageFailed(f"cannot empty {folder} ({error.strerror}): {REMEDY}") from error

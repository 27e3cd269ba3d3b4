"""Saves the transaction pool to a file at a clean shutdown. The next start restores the pool and deletes the file.

The file includes transactions received from peers, which `node.admission.journal` does not record.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path

import msgspec

from primitives.support.log_events import LogEvent
from primitives.support.stored_values import from_msgpack
from primitives.types import Root
from shard.pool import Pool

FILE = "waiting-transactions"
_LOG = logging.getLogger("shardnet.node")


class SavedPools(msgspec.Struct, frozen=True, array_like=True):
    """The format of the file in which a node saves its transaction pools at shutdown."""

    genesis_root: bytes
    transactions: dict[int, tuple[bytes, ...]]
    """Raw signed transactions by shard, in arrival order."""


def save(folder: Path, genesis_root: Root, pools: Mapping[int, Pool]) -> None:
    """Write all pooled transactions to a file in `folder`. The pools' limits bound its size."""
    transactions = {shard: tuple(pooled.transaction.raw for pooled in pool.by_arrival()) for shard, pool in pools.items()}
    count = sum(map(len, transactions.values()))
    if not count:
        return
    draft = folder / f"{FILE}.new"
    try:
        draft.write_bytes(msgspec.msgpack.encode(SavedPools(genesis_root, transactions)))
        draft.replace(folder / FILE)
    except OSError as error:
        _LOG.warning(LogEvent("waiting_transactions_lost", count=count, error=error))


def take(folder: Path, genesis_root: Root) -> dict[int, tuple[bytes, ...]]:
    """Load and delete the saved transaction pools, by shard. Ignore a file that is missing, damaged or from another network."""
    path = folder / FILE
    try:
        data = path.read_bytes()
        path.unlink()
        saved = from_msgpack(data, SavedPools)
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        _LOG.warning(LogEvent("waiting_transactions_unreadable", file=path, error=error))
        return {}
    return saved.transactions if saved.genesis_root == genesis_root else {}

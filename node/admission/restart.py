"""Transactions that wait in the pools when a node is stopped, kept in a file until it starts again.

Only an orderly stop writes the file, and the next start removes it before it looks at what was in it. So a transaction that ends the node
cannot end it again.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path

import msgspec

from primitives.log_events import LogEvent
from primitives.types import Root
from shard.pool import Pool

FILE = "waiting-transactions"
_LOG = logging.getLogger("shardnet.node")


class SavedPools(msgspec.Struct, frozen=True, array_like=True):
    """What the file holds."""

    genesis_root: bytes
    transactions: dict[int, tuple[bytes, ...]]
    """Signed bytes by shard, in the order of their arrival."""


def save(folder: Path, genesis_root: Root, pools: Mapping[int, Pool]) -> None:
    """Writes all transactions of the pools, which bound the size of the file."""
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
    """Reads and removes the file. Returns its transactions; none if there is no file, or it is damaged or of another network."""
    path = folder / FILE
    try:
        data = path.read_bytes()
        path.unlink()
        saved = msgspec.msgpack.decode(data, type=SavedPools)
    except FileNotFoundError:
        return {}
    except (OSError, msgspec.DecodeError) as error:
        _LOG.warning(LogEvent("waiting_transactions_unreadable", file=path, error=error))
        return {}
    return saved.transactions if saved.genesis_root == genesis_root else {}

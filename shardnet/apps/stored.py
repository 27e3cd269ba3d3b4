"""Finds the rollups that have run from a data folder.

The folder supplies only their addresses. Their options come from their contracts, so the folders of every release work.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

from primitives.errors import UserError
from shardnet.apps.settling import NoRollup
from shardnet.client.api.network import get_shard_count
from shardnet.client.rpc import CallRefused, Client, ShardClient

_ENTRY = re.compile(r"(0x[0-9a-f]{40})(\.url)?")
"""The name of a rollup's database, or of its URL file, which remains if the database is moved aside."""


class Edition(Enum):
    """The contract and the rules of a rollup. The same options lead to another address for each edition."""

    REFUNDING = auto()
    """Like `PROTECTED`, and the rollup refunds a call to a missing contract. Only optimistic rollups have it, from protocol version 5."""
    PROTECTED = auto()
    """The contract holds payouts to aliases."""
    UNPROTECTED = auto()
    """The contract pays aliases. Such a rollup is only resumed."""


class StoredRollup(NamedTuple):
    """A rollup of the data folder, as its contract describes it."""

    address: str
    poster: str
    """The address of its operator or sequencer, in lower case."""
    options: Mapping[str, Any]
    """The other options that determine its address, by parameter name of its `start` command."""
    edition: Edition
    coins: int
    """The contract's balance in wei."""
    has_run: bool
    """True if `poster` is known to have posted a batch. Anybody can deploy and fund a rollup in its name, but cannot post for it."""
    is_frozen: bool = False


def find_stored(client: Client, folder: Path, read: Callable[[int, str], StoredRollup]) -> tuple[list[StoredRollup], list[str]]:
    """Return the rollups of one kind in `folder`, and the addresses in `folder` that the node may have missed.

    The node misses none if it has synced all shards. An address without a contract is then from before a reset, or of another network.
    `read(shard, address)` describes a rollup. Contracts that revert its calls are of the other kind, and are skipped.
    """
    addresses = sorted({match[1] for path in folder.glob("0x*") if (match := _ENTRY.fullmatch(path.name))})
    shards: dict[str, int] = {}
    unsure = set(range(get_shard_count(client) if addresses else 0))
    for shard in sorted(unsure):
        with suppress(UserError):  # Trouble on one shard must not stop the rollups of the others.
            rpc = ShardClient(client, shard)
            is_syncing = rpc.call("eth_syncing")
            codes = rpc.batch([("eth_getCode", (address, "latest")) for address in addresses])
            shards |= {address: shard for address, code in zip(addresses, codes, strict=True) if code != "0x"}
            if not is_syncing:
                unsure.remove(shard)
    found = []
    for address, shard in shards.items():
        try:
            found.append(read(shard, address))
        except NoRollup:
            continue
        except CallRefused as error:
            if not error.is_revert:
                raise
    return found, [address for address in addresses if unsure and address not in shards]

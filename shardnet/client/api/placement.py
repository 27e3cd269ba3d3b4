"""Readers for the methods that report the load of shards, locate contracts and move them."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.api.load import RecordedLoadPage
from primitives.api.moves import ContractUsers, MovePlan, MoveStatus
from primitives.api.placement import ContractLocation, ContractPair, PlacementAdvice
from shardnet.client.api.reading import Caller, read, read_optional


def get_recorded_load(rpc: Caller, first: int) -> RecordedLoadPage:
    """Return a page of the load measurements of `rpc`'s shard, starting at block `first`."""
    return read(rpc, "shard_getRecordedLoad", RecordedLoadPage, hex(first))


def get_affinity(rpc: Caller, contract: str) -> list[ContractPair]:
    """Return the pairs that a contract belongs to, most expensive first."""
    return read(rpc, "shard_getAffinity", list[ContractPair], contract)


def advise_placement(rpc: Caller) -> PlacementAdvice:
    """Return the moves that the node suggests."""
    return read(rpc, "shard_advisePlacement", PlacementAdvice)


def locate(rpc: Caller, contract: str) -> list[ContractLocation]:
    """Return the shards that a contract is or was on."""
    return read(rpc, "shard_locate", list[ContractLocation], contract)


def build_move(rpc: Caller, group: Sequence[str], assets: Sequence[str], target: int) -> MovePlan:
    """Return the unsigned transactions that move `group` to shard `target`, with its balances of the tokens in `assets`."""
    return read(rpc, "shard_buildMove", MovePlan, list(group), list(assets), hex(target))


def get_move(rpc: Caller, move_id: str) -> MoveStatus | None:
    """Return the progress of a move, or None if the node does not know it."""
    return read_optional(rpc, "shard_getMove", MoveStatus, move_id)


def find_users(rpc: Caller, group: Sequence[str], after: str | None) -> ContractUsers:
    """Return a page of the search for contracts on `rpc`'s shard that depend on `group`. `after` is the previous page's cursor."""
    return read(rpc, "shard_findUsers", ContractUsers, list(group), after)

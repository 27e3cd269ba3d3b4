"""Reads what the databases of a stopped node hold, without writing a record (docs/contributing/decisions/recovery.md)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from node.core.history.checkpoints import final_state
from node.core.local_validators import runs_all_validators
from node.core.records import GENESIS_KEY
from node.driver.losses import MISSING, OLDER, final_height, shard_problem, store_problem
from node.driver.store import NodeStore
from node.driver.write_count import CountingDatabase, recorded_writes
from node.hosting.folders import download_of
from node.hosting.names import STORE, store_of
from primitives.errors import StartupRefused, StorageFailed
from primitives.genesis import Genesis
from shard.database import LevelDatabase
from shard.database.files import holds_database
from shard.database.level import damage_in
from shard.executor.store import schema


@dataclass(slots=True)
class Inventory:
    """The state of one node's databases. Heights are by shard, and problems by the name of the database."""

    folder: Path
    has_store: bool = False
    is_compact: bool = False
    """True if the store has compact records, so that the node writes that format whatever its setting says."""
    has_later_validators: bool = False
    """True if validators that joined after the genesis vote, according to the store."""
    refusal: str | None = None
    """The error of a database that cannot be read for another reason than damage, such as a lock."""
    damaged: dict[str, str] = field(default_factory=dict)
    behind: dict[str, str] = field(default_factory=dict)
    """Databases that are missing or older. A node with peers starts with these."""
    heights: dict[int, int] = field(default_factory=dict)
    """Where each undamaged shard database ends."""
    reached: dict[int, int] = field(default_factory=dict)
    """The height that each shard database had reached, according to the store."""
    crosslinked: dict[int, int] = field(default_factory=dict)

    def problem(self, name: str) -> str | None:
        """Return what is wrong with a database, as the rest of a sentence that starts with its folder."""
        return f"is damaged: {self.damaged[name]}" if name in self.damaged else self.behind.get(name)


def take_inventory(folder: Path, genesis: Genesis) -> Inventory:
    """Inspect a node's data folder. This creates no database, and opens none whose files are damaged."""
    found = Inventory(folder)
    shards = range(genesis.parameters.shard_count)
    if holds_database(folder / STORE):
        with _noting_errors(found, STORE):
            _read_store(found, genesis)
    elif any(recorded_writes(folder / STORE, genesis.root)) or any(holds_database(folder / store_of(shard)) for shard in shards):
        found.behind[STORE] = MISSING
    for shard in shards:
        with _noting_errors(found, store_of(shard)):
            _read_shard(found, shard)
    return found


@contextmanager
def _noting_errors(found: Inventory, name: str) -> Iterator[None]:
    try:
        yield
    except (StartupRefused, StorageFailed) as error:
        if (reason := damage_in(error)) is None:
            found.refusal = str(error)
        else:
            found.damaged[name] = reason


def _read_store(found: Inventory, genesis: Genesis) -> None:
    with closing(CountingDatabase(found.folder / STORE, "", genesis.root)) as database:
        if problem := store_problem(database, genesis):
            found.behind[STORE] = problem
        if database.get(GENESIS_KEY) is None:
            return
        store = NodeStore(database, genesis.root, str(found.folder / STORE))
        state = final_state(store, genesis.parameters)
        found.has_store = True
        found.is_compact = store.is_compact
        found.has_later_validators = not runs_all_validators(range(len(genesis.validators)), genesis, state)
        for shard in range(genesis.parameters.shard_count):
            found.reached[shard] = final_height(store, state, shard)
            found.crosslinked[shard] = 0 if state is None else state.shards[shard].height


def _read_shard(found: Inventory, shard: int) -> None:
    name = store_of(shard)
    path = found.folder / name
    if not path.exists():
        path = download_of(path)  # The node finishes an interrupted switch when it starts.
    reached = found.reached.get(shard, 0)
    if not holds_database(path):
        if reached:
            found.behind[name] = MISSING
        return
    with closing(LevelDatabase(path)) as database:
        newest = next(database.iterate(schema.height_key(0), schema.height_key(2**64 - 1), reverse=True), None)
        marked = int.from_bytes(database.get(schema.FINALIZED_KEY) or b"", "big")
    found.heights[shard] = 0 if newest is None else int.from_bytes(newest[0][-8:], "big")
    if problem := shard_problem(found.heights[shard], reached):
        found.behind[name] = problem
    # This reveals an older store even if its record of synced writes is as old.
    if marked > found.crosslinked.get(shard, marked):
        found.behind.setdefault(STORE, OLDER)

"""Opens a stopped node's folder in this process, with the daemon's own steps, and reports the outcome."""

from __future__ import annotations

import logging.handlers
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import trio

from node import wiring
from node.admission import journal_file, restart
from node.config import NodeConfig, load_config
from node.driver.clock import Clock
from node.executors.executor import Links
from node.executors.lifecycle import start_all, stopping_all
from p2p.node_key import load_or_create_identity
from primitives.errors import UserError
from shard.database import LevelDatabase
from shard.executor.store.schema import RECENT_STATES_KEY

DATABASES = ("node", "shard-0")


@dataclass
class Opened:
    """The outcome of opening a folder."""

    refusal: str = ""
    """The error, if the start or a later read fails."""
    has_lost_votes: bool = False
    warnings: list[str] = field(default_factory=list)
    contents: dict[str, dict[bytes, bytes]] = field(default_factory=dict)
    """All records of each database."""


def open_folder(folder: Path) -> Opened:
    """Do all that a node does with its folder before it opens its ports, and then read every record."""
    opened = Opened()
    try:
        with _collecting(opened.warnings):
            config = load_config(folder / "node.toml", {}, {"executor": "inline"})
            remedy = trio.run(_start, config, opened)
        for name in DATABASES:
            with closing(LevelDatabase(folder / name, remedy)) as database:
                opened.contents[name] = _records(database)
    except* UserError as group:
        error: BaseException = group
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        opened.refusal = str(error)
    return opened


def _records(database: LevelDatabase) -> dict[bytes, bytes]:
    """Return all records but the cache of recent states. When a start rebuilds that, it may include nodes that are also stored."""
    return {key: value for key, value in database.iterate(b"", b"\xff") if key != RECENT_STATES_KEY}


async def _start(config: NodeConfig, opened: Opened) -> str:
    identity = wiring.load_identity(config)
    wiring.recover_snapshots(config, identity)
    losses = wiring.make_losses(config, identity)
    with closing(losses.open_store()) as store:
        opened.has_lost_votes = losses.has_lost_votes
        shards = wiring.shards_at_start(config, identity, store)
        links = Links({shard: wiring.make_link(config, identity, shard) for shard in shards})
        async with trio.open_nursery() as executors, stopping_all(links):
            heads = await start_all(links, None, executors)
            losses.check_shards(store, heads)
            wiring.make_core(config, identity, heads, store, Clock(None)(), has_lost_votes=losses.has_lost_votes).start()
    load_or_create_identity(config.node_key)
    restart.take(config.data_dir, identity.genesis.root)
    journal_file.read(config.data_dir / journal_file.FILE, identity.genesis.root + bytes(8))
    return losses.remedy


@contextmanager
def _collecting(warnings: list[str]) -> Iterator[None]:
    handler = logging.handlers.BufferingHandler(capacity=1000)
    logger = logging.getLogger("shardnet.node")
    logger.addHandler(handler)
    try:
        yield
    finally:
        logger.removeHandler(handler)
        warnings += [record.getMessage() for record in handler.buffer]

"""Writes the folders of an old network and of its young copy."""

from __future__ import annotations

import json
import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path

from benchmarks.age.producer import producing
from benchmarks.age.traffic import ROUND_BLOCKS, Traffic
from benchmarks.soak.network import copy_folder
from primitives.errors import InvalidConfig
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options

YOUNG = "young"
OLD = "old"
PROGRESS_BLOCKS = 2_000
AWAY_BLOCKS = 400
"""Number of blocks that `extend` adds."""


def write_history(folder: Path, blocks: int, report: Callable[[str], None]) -> None:
    """Write a network with `blocks` blocks per chain into `folder / OLD`, and its first tenth into `folder / YOUNG`.

    It has one validator, which signs fastest. The two folders appear only when both are complete.
    """
    if used := [name for name in (YOUNG, OLD) if (folder / name).exists()]:
        raise InvalidConfig("--folder", f"{folder / used[0]} exists without the other network: remove it, or name another folder")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        unfinished = Path(tempfile.mkdtemp(prefix="unfinished-", dir=folder))
    except OSError as error:
        raise InvalidConfig("--folder", f"{folder} cannot be written ({error.strerror}): name another folder") from error
    try:
        _write_both(unfinished, blocks, report)
        for name in (YOUNG, OLD):
            (unfinished / name).rename(folder / name)
    finally:
        shutil.rmtree(unfinished)


def _write_both(folder: Path, blocks: int, report: Callable[[str], None]) -> None:
    layout = Layout(folder / OLD)
    _create(layout, blocks + AWAY_BLOCKS + 2 * ROUND_BLOCKS)
    with producing(layout.config(0)) as producer:
        traffic = Traffic(producer)
        _grow(traffic, blocks // 10, report)
    copy_folder(layout.folder, folder / YOUNG)
    with producing(layout.config(0)) as traffic.producer:
        _grow(traffic, blocks, report)


def _create(layout: Layout, blocks: int) -> None:
    """Write a network without developer controls, which started so long ago that an idle chain has `blocks` blocks by now."""
    options = Options(nodes=1)
    write_network(layout.folder, options)
    genesis = json.loads(layout.genesis.read_text())
    genesis["parameters"]["developer_controls"] = False
    genesis["timestamp"] -= blocks * options.idle_block_time_ms // 1000
    layout.genesis.write_text(json.dumps(genesis, indent=2))


def _grow(traffic: Traffic, blocks: int, report: Callable[[str], None]) -> None:
    for height in range(traffic.producer.blocks + ROUND_BLOCKS, blocks + ROUND_BLOCKS, ROUND_BLOCKS):
        traffic.send_round()
        traffic.producer.run_until(height)
        if height % PROGRESS_BLOCKS < ROUND_BLOCKS:
            report(f"{height:,} blocks written")


def extend(layout: Layout) -> None:
    """Add `AWAY_BLOCKS` blocks with transfers to a copy of a written network. No real node may have run in it."""
    with producing(layout.config(0)) as producer:
        traffic = Traffic(producer)
        for _ in range(AWAY_BLOCKS // ROUND_BLOCKS):
            traffic.send_transfers()
            producer.run_until(producer.blocks + ROUND_BLOCKS)

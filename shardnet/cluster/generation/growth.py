"""Estimates how fast the databases of an idle network grow (docs/guide/sizing.md#disk).

The sizes are fitted to `benchmarks/offline/idle_disk.py`, for 1 to 32 shards. They hold once the ring buffers of EIP-4788 and EIP-2935 are
full. The hard fork and the rules change them by about 1%, so the estimate ignores both.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from primitives.settings.config_text import parse_config
from primitives.settings.retention import KEEP_ALL, is_unlimited, kept_blocks, parse_keep
from primitives.support.texts import read_text
from shardnet.cluster.generation.forgery import DAY_MS
from shardnet.cluster.generation.storage import COMPACT, is_development_chain
from shardnet.cluster.layout import Layout, Options


class Sizes(NamedTuple):
    """The bytes on disk of one storage format."""

    store: tuple[float, ...]
    """Per beacon block in a node's store: fixed, per shard, and per pair of shards. They include the certificates of all chains."""
    shard: tuple[float, ...]
    """Per empty shard block: fixed, and per shard of the network."""
    pruned_shard: tuple[float, ...]
    """The same on a pruning node, which stamps its trie nodes and does not compress its shards."""
    timestamp_share: float
    """Share of a shard block's bytes that a block saves if it repeats its parent's timestamp."""
    shard_epoch: int = 0
    """Further bytes per epoch in a shard, whose state then changes outside the ring buffers."""
    ring_log: int = 0
    """The entries of a shard's ring log that pruning keeps beyond `keep`."""


FULL_SIZES = Sizes(store=(560, 570, 4.5), shard=(6800, 12), pruned_shard=(9100, 145), timestamp_share=0.3)
COMPACT_SIZES = Sizes(
    store=(610, 280, 5.1), shard=(660, 12), pruned_shard=(1530, 145), timestamp_share=0.15, shard_epoch=2300, ring_log=7_000_000
)
EPOCH_BYTES = 700
"""Further bytes per epoch in a node's store."""
KEPT_PERIODS_MAX = 1.2
"""History just before a round of pruning, in multiples of `keep`."""
ARCHIVE_NODES = 2
"""Number of nodes that run every shard although committees rotate. Only they have old blocks, and one can repair the other."""


class NodeStorage(NamedTuple):
    """The settings that decide how much one node stores."""

    shards: int
    """Number of shards that the node hosts permanently. The others are deleted whenever its validators leave their committees."""
    keep: str
    is_compact: bool = False
    is_development: bool = False
    """Whether the node runs a development chain, which always has the full format."""

    @property
    def sizes(self) -> Sizes:
        return COMPACT_SIZES if self.is_compact else FULL_SIZES


def bytes_per_day(options: Options, node: NodeStorage) -> float:
    """Return the bytes that an idle day adds to a node's databases, before any pruning."""
    sizes = node.sizes
    store, shard = (
        sum(size * options.shards**power for power, size in enumerate(terms))
        for terms in (sizes.store, sizes.shard if is_unlimited(node.keep) else sizes.pruned_shard)
    )
    store += EPOCH_BYTES / (options.epoch_length + 1)
    shard += sizes.shard_epoch / (options.epoch_length + 1)
    repeating = max(0, 1 - options.idle_block_time_ms / 1000)
    # The end of an epoch costs about one more block.
    blocks = DAY_MS / options.idle_block_time_ms * (1 + 1 / options.epoch_length)
    return float(blocks * (store + node.shards * shard * (1 - sizes.timestamp_share * repeating)))


def new_nodes(options: Options) -> list[NodeStorage]:
    """Return the settings of a new network's nodes. The first `ARCHIVE_NODES` host all shards."""
    archive = _node_storage(options.shards, options.keep, options.storage, options.nodes == 1)
    other = archive._replace(shards=_lasting_seats(options))
    return [archive if node < ARCHIVE_NODES else other for node in range(options.nodes)]


def _node_storage(shards: int, keep: str, storage: object, is_development: bool) -> NodeStorage:
    return NodeStorage(shards, keep, storage == COMPACT and not is_development, is_development)


def configured_nodes(layout: Layout, options: Options) -> list[NodeStorage]:
    """Return the settings of the nodes in a folder. Omit a node whose configuration is invalid, because it will not start."""
    nodes = []
    seats = _lasting_seats(options)
    is_development = is_development_chain(layout)
    for node in options.here:
        with suppress(OSError, ValueError, TypeError):
            config = parse_config(read_text(layout.config(node)))
            keep = str(config.get("keep", KEEP_ALL))
            if not is_unlimited(keep):
                parse_keep(keep)
            nodes.append(_node_storage(max(seats, len(config.get("shards", ()))), keep, config.get("storage"), is_development))
    return nodes


def _lasting_seats(options: Options) -> int:
    """Return the number of shards on whose committees a node can expect a seat in every epoch of an idle day."""
    if not options.is_sampled:
        return options.shards
    from consensus.beacon.seats import sizes

    epochs = max(1, DAY_MS / options.idle_block_time_ms / options.epoch_length)
    others = options.validators - options.validators_per_node
    committees = sizes(options.validators, options.shards, is_wide=options.is_wide)
    return sum(math.comb(others, size) / math.comb(options.validators, size) * epochs < 1 for size in committees)


def describe_growth(options: Options, nodes: Sequence[NodeStorage]) -> list[str]:
    """Return a line on the nodes that keep all history, and one on those that prune. Omit a line that applies to no node."""
    growing = [node for node in nodes if is_unlimited(node.keep)]
    bounded = [node for node in nodes if not is_unlimited(node.keep)]
    lines = []
    if growing:
        total = _total([bytes_per_day(options, node) for node in growing], " of disk per day")
        lines.append(f"without --keep, idle chains add about {total}: add --keep 24h, {_other_remedies(growing)}")
    if bounded:
        total = _total([_kept_bytes(options, node) for node in bounded], " of disk")
        lines.append(f"with --keep, idle history levels off at about {total}: for less, lower --keep, {_other_remedies(bounded)}")
    return lines


def _other_remedies(nodes: Sequence[NodeStorage]) -> str:
    may_compact = not all(node.is_compact or node.is_development for node in nodes)
    return f"use --storage {COMPACT}, " * may_compact + "or create the network with a longer --idle-block-time"


def _kept_bytes(options: Options, node: NodeStorage) -> float:
    kept_ms = max(KEPT_PERIODS_MAX * 1000 * parse_keep(node.keep), kept_blocks(options) * options.idle_block_time_ms)
    return bytes_per_day(options, node) * kept_ms / DAY_MS + node.shards * node.sizes.ring_log


def _total(sizes: Sequence[float], suffix: str) -> str:
    each = f" ({len(sizes)} nodes, up to {_rounded(max(sizes))} each)" if len(sizes) > 1 else ""
    return _rounded(sum(sizes)) + suffix + each


def _rounded(size_bytes: float) -> str:
    """Format a size with two significant digits."""
    size = float(f"{size_bytes:.2g}")
    return f"{size / 1e9:,.12g} GB" if size >= 1e9 else f"{size / 1e6:g} MB"

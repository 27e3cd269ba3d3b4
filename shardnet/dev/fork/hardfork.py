"""Tells from a forked block whether its chain follows Amsterdam.

Blocks of Prague and Osaka have the same fields, and `eth_config` describes only a chain's newest block. So all earlier forks get Osaka.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Mapping
from typing import Any

from primitives.forks import Fork
from primitives.support.log_events import LogEvent
from shardnet.dev.fork.remote import Remote

_SLOT_FIELDS = ("slotNumber", "evmSlotNumber")
"""The field of an Amsterdam block with the result of SLOTNUM, on Ethereum (EIP-7843) and on shardnet."""
_LOG = logging.getLogger("shardnet.dev")


def slot_of(block: Mapping[str, Any]) -> int | None:
    """Return the slot number of a block, given as JSON. Return None if it has no valid one, as before Amsterdam."""
    for name in _SLOT_FIELDS:
        if isinstance(value := block.get(name), str) and re.fullmatch("0x0*[0-9a-fA-F]{1,16}", value):
            return int(value, 16)
    return None


def slot_offsets(remotes: Mapping[int, Remote]) -> dict[int, int]:
    """Return the slot number minus the block number for each shard whose forked block follows Amsterdam."""
    return {shard: slot - remote.pin.number for shard, remote in remotes.items() if (slot := slot_of(remote.block)) is not None}


def warn_of_other_forks(remotes: Mapping[int, Remote], running: Fork, *, is_chosen: bool, is_resumed: bool) -> None:
    """Log a warning for each forked block whose gas prices differ from those of the fork `running`.

    `is_chosen` is True if the user gave `--hardfork`, and `is_resumed` if the chains continue from a state file.
    """
    remedy = "leave out --hardfork" if is_chosen else "all shards share one hard fork, which --hardfork selects"
    if is_resumed:
        remedy = "a state file keeps its hard fork, so name a new file with --state"
    for shard, remote in sorted(remotes.items()):
        is_amsterdam = slot_of(remote.block) is not None
        if is_amsterdam != running.prices.has_state_gas:
            _LOG.warning(
                LogEvent(
                    "fork_hardfork_differs",
                    "shard {shard} runs {hardfork}, but its forked block {block} {relation} Amsterdam, so gas costs differ: {remedy}",
                    shard=shard,
                    hardfork=running.name.capitalize(),
                    block=remote.pin.number,
                    relation="follows" if is_amsterdam else "is from before",
                    remedy=remedy,
                )
            )

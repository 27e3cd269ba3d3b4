"""An undo log for recent blocks. Rolling back a shard also undoes the blocks of other chains that depend on it."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

from node.core.records import GENESIS_KEY, is_of_chain, marked_version
from shardnet.dev.database import Earlier, UndoDatabase

ROLLBACK_STEPS_MAX = 256
"""Maximum length of the undo log for rollbacks. Each block of any chain, and each snapshot, takes one entry."""


class Step(NamedTuple):
    """One entry of the undo log. It covers the writes to all chains from the start of one block to the start of the next."""

    chain: int | None
    """The chain whose block starts this step, or None if the step starts at a snapshot or a rollback."""
    height: int
    earlier: Sequence[Earlier]
    """The overwritten values of each database."""


class Journal:
    """An undo log of recent database writes, grouped by block.

    Undoing may leave a block half written. The node's normal crash recovery repairs that.
    """

    def __init__(self, databases: Sequence[UndoDatabase]) -> None:
        """Create a journal over `databases`: first each shard's database in order, and last the node's own store."""
        self._databases = databases
        self._beacon = len(databases) - 1
        self._steps: deque[Step] = deque(maxlen=ROLLBACK_STEPS_MAX + 1)  # A rollback begins with a snapshot of its own.

    def begin(self, chain: int | None = None, height: int = 0) -> None:
        """Start a new undo log entry before block `height` of `chain` is written. Pass no arguments at a snapshot or a rollback."""
        if chain is None or not self._steps or self._steps[-1][:2] != (chain, height):
            self._steps.append(Step(chain, height, [database.record() for database in self._databases]))

    def save(self) -> list[Step]:
        """Return a copy of the undo log, which a snapshot can later pass to `restore`."""
        steps = list(self._steps)
        self.begin()  # Only the newest step changes, so the snapshot can share the earlier ones.
        return steps

    def restore(self, steps: Sequence[Step]) -> None:
        """Replace the undo log with `steps`. The databases must already match the state after the last step."""
        self._steps = deque(steps, self._steps.maxlen)
        self.begin()

    def lowest_height(self, shard: int) -> int | None:
        """Return the lowest height to which a shard can be rolled back, or None if the undo log has none of its blocks.

        Call this before the rollback's own snapshot, which may push out the oldest entry.
        """
        kept = list(self._steps)[-ROLLBACK_STEPS_MAX:]
        return next((step.height - 1 for step in kept if step.chain == shard), None)

    def can_undo_upgrade(self, shard: int, height: int, version: int) -> bool:
        """Return whether the upgrade from block version `version` can be undone, without any of a shard's blocks up to `height`."""
        kept = list(self._steps)[-ROLLBACK_STEPS_MAX:]
        start = self._upgrade_start(kept, version)
        return start is not None and not any(step.chain == shard and step.height <= height for step in kept[start:])

    def _upgrade_start(self, steps: Sequence[Step], version: int) -> int | None:
        """Return the index of the step that starts the beacon block which has ended block version `version`, or None."""
        start = None
        for index, step in enumerate(steps):
            if step.chain == self._beacon:
                start = index
            if (marker := step.earlier[-1].get(GENESIS_KEY)) is not None and marked_version(marker) == version:
                return start
        return None

    def undo(self, shard: int, height: int, old_version: int | None = None) -> None:
        """Undo a shard's blocks above `height`. Existing snapshots stay valid.

        Later beacon blocks may refer to the undone blocks. So also undo the first such beacon block, and all later blocks on every chain.
        If the block at `height` precedes an upgrade, pass its version as `old_version`. The upgrade is then undone in the same way,
        although its beacon block is older than the undone blocks. Otherwise the shard would mine a block of the new version at once.
        """
        steps = list(self._steps)
        first = next(index for index, step in enumerate(steps) if step[:2] == (shard, height + 1))
        shared = next((index for index in range(first, len(steps)) if steps[index].chain == self._beacon), len(steps))
        if old_version is not None and (upgrade := self._upgrade_start(steps, old_version)) is not None:
            shared = min(shared, upgrade)
            first = min(first, upgrade)
        self.begin()  # This step takes the following writes, and is then discarded.
        for step in reversed(steps[shared:]):
            for database, earlier in zip(self._databases, step.earlier, strict=True):
                database.put_back(earlier)
        steps[first:] = reversed([self._undo_own(shard, step) for step in reversed(steps[first:shared])])
        self.restore([step for step in steps if step.chain is not None or any(step.earlier)])

    def _undo_own(self, shard: int, step: Step) -> Step:
        """Undo the writes that one shard made in a step of the undo log. Return that step without those writes."""
        rest = list(step.earlier)
        stored = step.earlier[-1]
        self._databases[shard].put_back(rest[shard])
        self._databases[-1].put_back({key: value for key, value in stored.items() if is_of_chain(key, shard)})
        rest[shard] = {}
        rest[-1] = {key: value for key, value in stored.items() if not is_of_chain(key, shard)}
        return Step(None if step.chain == shard else step.chain, step.height, rest)

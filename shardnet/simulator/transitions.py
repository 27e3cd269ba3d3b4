"""A cache of beacon state transitions that all simulated nodes share. The transition is pure, so they would all get the same result."""

from __future__ import annotations

from collections import OrderedDict
from typing import Any

from consensus.beacon import transition
from consensus.beacon.state import BeaconState
from primitives.blocks import BeaconBlock
from primitives.errors import InvalidBlock
from primitives.types import Root

TRANSITION_CACHE_SIZE = 256
"""Number of beacon transitions cached. The oldest is evicted first."""


class TransitionCache:
    """Caches beacon state transitions by state and block root. All simulated nodes share it, since they would compute equal results."""

    def __init__(self) -> None:
        self._known: OrderedDict[tuple[bytes, bytes], BeaconState | InvalidBlock] = OrderedDict()

    def __call__(self, state: BeaconState, block: BeaconBlock, *, parent_root: Root, **network: Any) -> BeaconState:
        """Return the cached result of `consensus.beacon.transition.process_block`. A cached `InvalidBlock` error is raised again."""
        key = state.hash_tree_root() + parent_root, block.hash_tree_root()
        known = self._known.get(key)
        if known is None:
            try:
                known = transition.process_block(state, block, parent_root=parent_root, **network)
            except InvalidBlock as error:
                known = error
            self._known[key] = known
            if len(self._known) > TRANSITION_CACHE_SIZE:
                self._known.popitem(last=False)
        if isinstance(known, InvalidBlock):
            raise InvalidBlock(known.reason, known.message)
        return known

"""Runs `shardnet` with room for few unfinalized blocks. Its validators cast no finalize vote while the file `FAULT_FILE` exists."""

import os
import runpy

from consensus.simplex import pacing, voting
from node.core.chains import long_branch, tree

BLOCKS_HELD_MAX = 4

normal_finalize = voting.finalize


def finalize_unless_faulty(state, turn, notarization):
    if not os.path.exists(os.environ["FAULT_FILE"]):
        normal_finalize(state, turn, notarization)


if __name__ == "__main__":
    tree.BLOCKS_HELD_MAX = BLOCKS_HELD_MAX
    long_branch.LONG_BRANCH_BLOCK_MS = 1000
    long_branch.WALK_WAIT_MS = 3000
    pacing.DELTA_MAX_MS = 1000
    voting.finalize = finalize_unless_faulty
    runpy.run_module("shardnet", run_name="__main__")

"""Builds the blocks that this node proposes. `shard.executor.building.open_block` explains how a block chooses its transactions."""

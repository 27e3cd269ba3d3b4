"""Builds the blocks that this node proposes.

The entry point is `shard.executor.building.builder.BlockBuilder`. It starts a block with its cross-shard receipts, and seals it.
`shard.executor.building.open_block` explains how a block chooses its transactions in between.
"""

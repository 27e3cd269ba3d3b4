"""A shard's executor: builds, validates and executes blocks, stores the chain and serves reads.

The entry point is `shard.executor.executor.ShardExecutor`. A proposer calls `fill` and `build`, and other nodes call `execute`. Both paths
store the block under its hash. Once consensus has decided, `finalize` makes it canonical.

`building` creates a block, `blocks` imports one, and `canonical` tracks the head. `store` has the tables.
`queries` serves JSON-RPC from the canonical chain.

Invariants:

- One thread does all block work. Any thread may read.
- Each block is written in one batch, and `finalize` syncs, so a crash never leaves half a block.
- Only `truncate` undoes canonical blocks, and it never undoes a crosslinked one.
"""

"""Optimistic rollups that settle on a shard (docs/apps/rollup.md).

Entry points are `sequencer.run`, which builds blocks and serves wallets, and `verifier.watch`, which verifies a rollup. The sequencer
receives transactions (`backend`), checks their size and price (`admission`) and builds blocks (`chain`). It posts them in batches, with a
bond (`poster`), to `shard/contracts/kit/rollup.vy` (`contract`). Each block is posted with its output, the hash of its execution result.
`follower` decodes each batch (`posted`), re-executes it (`ledger`) and challenges any false output. It also pays out a batch's withdrawals
once the challenge window has passed.

The sequencer executes blocks exactly as the shard's Replay contract does in a challenge, so no challenge can overturn an honest block.
Blocks are stored before any client sees them. `latest` is the newest block, `safe` is posted, and `finalized` can no longer be challenged.

Deposits are credited once their shard block is finalized. If the shard reverts a deposit anyway, the rollup is rebuilt from the block that
credited it. If the shard is reset, `storage` discards the rollup's blocks.
"""

"""Optimistic rollups that settle on a shard (docs/apps/rollup.md).

Entry points are `sequencer.run`, which builds blocks and serves wallets, and `follower.follow`, which verifies a rollup. The sequencer
takes transactions through `backend`, builds blocks in `chain` and posts them in batches, with a bond, to `shard/contracts/kit/rollup.vy`
(`contract`). A follower decodes each batch (`posted`), executes it again (`ledger`) and challenges a false output. Once a batch's challenge
window has passed, the follower pays its withdrawals.

Every block is executed as the shard's Replay contract would, and is stored in the ledger before any client sees it. So an honest
sequencer never promises a block that a challenge could overturn. `latest` is promised, `safe` is posted, `finalized` is past its window.
"""

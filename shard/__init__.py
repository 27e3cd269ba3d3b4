"""Shard execution: the EVM, system contracts, cross-shard receipts, the transaction pool and the state database.

The entry point is `shard.executor.executor.ShardExecutor`, one per shard. A block flows through the package like this:

1. `shard.transactions` decodes and checks signed transactions, and `shard.pool` queues them.
2. `shard.inbound` determines which cross-shard receipts the block delivers, and in which order.
3. `shard.engine` delivers the receipts and runs the transactions. `shard.system` encodes its calls to the system contracts.
4. `shard.executor` builds or validates the header and stores the block in a `shard.database`.

The node receives the outcome as `shard.results`, and reads the chain as `shard.views`.

Invariants: execution is deterministic, delivering a receipt never invalidates a block, and no execution creates wei beyond what inbound
receipts carry. This package knows nothing of consensus or networking. The rules are in docs/reference/protocol/shards.md#shard-blocks.
"""

import os

from primitives.support.arm_features import hide_unusable_sve2

hide_unusable_sve2(os.environ)

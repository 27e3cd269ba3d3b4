"""The transaction pool of one shard.

`Pool` is the entry point. `Pool.add` admits a validated transaction, `Pool.draw` yields transactions for a block by effective tip, and
`Pool.on_block` removes those that a final block has used or made unaffordable. `Pool.why_dropped` returns the reason why a
transaction left the pool without being mined.

Invariants:
- The pool is bounded in transactions and bytes. A rejected addition evicts nothing.
- Transactions behind a nonce gap are evicted before executable ones.
- The code is pure: time and account state are arguments, and the same calls give the same order.
"""

from shard.pool.draw import Draw
from shard.pool.dropped import Dropped
from shard.pool.model import Added, DropReason, PoolContent, PoolLimits, PoolTransaction
from shard.pool.pool import Pool

__all__ = ["Added", "Draw", "DropReason", "Dropped", "Pool", "PoolContent", "PoolLimits", "PoolTransaction"]

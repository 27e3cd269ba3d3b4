"""The transaction pool of one shard.

`Pool` is the entry point. `Pool.add` admits a validated transaction, `Pool.draw` yields transactions for a block by effective tip, and
`Pool.on_block` removes those that a final block has used or made unaffordable.

Invariants:
- The pool is bounded in transactions and bytes. A rejected addition evicts nothing.
- Transactions behind a nonce gap are evicted before executable ones.
- The code is pure: time and account state are arguments, and the same calls give the same order.
"""

from shard.pool.draw import Draw
from shard.pool.model import Added, DropReason, PoolContent, PoolLimits, PoolTransaction
from shard.pool.pool import Pool

__all__ = ["Added", "Draw", "DropReason", "Pool", "PoolContent", "PoolLimits", "PoolTransaction"]

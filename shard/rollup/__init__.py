"""Optimistic rollups: chains that post their blocks to a shard, which re-executes a block if it is challenged.

Deposits and withdrawals are implemented as cross-shard receipts. For that, the rollup and its settlement contract
(shard/contracts/kit/rollup.vy) are treated as two shards of a separate network. `rules` defines a rollup's parameters and formats, and
`replay` executes a challenged block. The protocol is in docs/reference/protocol/receipts.md#replay.
"""

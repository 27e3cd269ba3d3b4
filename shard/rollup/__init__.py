"""Optimistic rollups: chains that post their blocks to a shard, which re-executes a block if it is challenged.

A rollup is chain 1 of a network of its own. Chain 0 stands for the contract shard/contracts/kit/rollup.vy, which sends deposits as receipts
and receives withdrawals. `rules` defines a rollup's parameters, blocks and outputs, and `replay` executes a block on a witness. The
protocol is in docs/reference/protocol/receipts.md#replay.
"""

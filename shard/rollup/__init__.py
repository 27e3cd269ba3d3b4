"""Optimistic rollups: chains that post their blocks to a shard, which re-executes a block if it is challenged.

A rollup reuses cross-shard receipts for deposits and withdrawals. It is modelled as a separate network of two chains: chain 1 is the
rollup, and chain 0 stands for its settlement contract, shard/contracts/kit/rollup.vy. `rules` defines a rollup's parameters and formats,
and `replay` executes a block from the state that a challenger supplies. The protocol is in docs/reference/protocol/receipts.md#replay.
"""

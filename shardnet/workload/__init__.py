"""Measures a user's own application, for `shardnet bench workload.py` (docs/reference/workloads.md).

`study` is the entry point, and returns the records of `results`. For each network, `file` loads the workload, `wallets` funds its users and
signs for them, and `driver` runs its actions on one of the `engines`. `joining` finds the receipts that belong to each action.

`costs` predicts the rate that fills the blocks, and `loads` offers it. `meter` counts what ends, `bottleneck` names what limits the rate,
and `break_even` searches for the share of cross-shard actions at which more shards stop paying.
"""

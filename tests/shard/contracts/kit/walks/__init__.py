"""Seeded random walks that check that the library's contracts lose no funds (docs/reference/contracts.md).

A walk deploys one contract on the real EVM, takes random steps as several users, and then lets everybody leave. Meanwhile it keeps its own
ledger of who should have gained or lost how much. In the end, the real balances must match that ledger, and the contract must be empty
except for the rounding that the walk states and the donations that the contract never promised to accept.

`driver` defines a walk, `catalog` lists them, and each contract has a file of its own. To run longer walks or replay a seed, see
`python -m tests.shard.contracts.kit.walks --help`.
"""

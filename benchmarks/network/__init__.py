"""`shardnet bench network`: the cost and latency of the default network, optionally paired with another installation.

The entry point is `benchmarks.network.command.network`. It signs the `transactions` of the chosen `loads` once. For each side of each pair,
it starts a fresh network, and `measure` sends it one load after the other. The `effects` of a load decide which transactions succeeded.
Funding, metrics and receipts stay outside the measured time. The `report` compares the sides pair by pair.
"""

"""Replays transfers on a simulated network, and measures them (docs/guide/measuring-sharding.md).

`trace` reads the transfers from the `columns` of a file, or `generated` draws them.
`homes` places their accounts on shards, and `plan` describes one run.
`replay.replay` performs it: `wallets` send to the nodes of a `world`, whose `executor`s report their blocks to the `ledger`.
Afterwards, `results` derives each transfer's times, `audit` compares them with the chains, and `bottleneck` names what limited the run.
`busy_accounts` finds the accounts behind that limit. Before a run, `forecast` predicts its blocks, and `cost` its time and memory.
"""

"""Simulates networks that get more cross-shard messages than their blocks can hold (docs/contributing/long-runs.md#congestion).

`script.run_congested` simulates one seed. `plan` draws the network, its loads and the obstacles that cause a backlog. `loads` creates the
transactions, and `senders` submits them. `world` runs real executors, whose blocks and requests it passes to `checks`.
`upgrade` lets the rules change during the backlog.
"""

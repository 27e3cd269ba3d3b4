"""The network's economy: staking, rewards, fees, voting weights and governance (docs/reference/protocol/economy.md#staking).

All rules change a mutable `ledger.Ledger`, which the beacon transition copies from its state and writes back. `years` runs the same rules
without a chain, for `shardnet economy simulate`.

During an epoch, `messages` processes receipts from the shards' Staking contracts, and `owners` and `decisions` process validators' signed
requests ("instructions"). Changes of stake are queued. `epoch.end_epoch` then pays rewards, applies the queue (`staking`), updates the
`weights`, and sends each shard's Staking contract the results (a "settlement").

Wei move only along the transfers listed in `flows`, so each epoch's books balance exactly. A shard with a dishonest committee can neither
withdraw more stake than was delegated from it, with its rewards, nor make an active validator leave.
"""

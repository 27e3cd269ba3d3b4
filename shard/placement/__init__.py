"""Contract placement: measures which contracts use each other, and advises on which shard they should live (docs/guide/placement.md).

`record` defines the gas and call statistics stored with each block, and `measure` averages them per epoch. From that, `advice` suggests
contract moves, `choice` picks a shard for a new contract, and `figures` summarizes each shard. `replay` estimates what past traffic would
cost with contracts on other shards. `crossings` predicts the share of crossings after a move, from the sets of contracts that `routes`
counts. `following` traces calls through the contracts that are on all shards, from the call paths that `paths` counts. All costs are in gas
(`prices`). Nothing here affects consensus.
"""

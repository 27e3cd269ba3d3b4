"""Contract placement: measures which contracts use each other, and advises on which shard they should live (docs/guide/placement.md).

The executor stores a bounded `record` with each block, and `measure` sums the final ones into load per epoch. From that, `advice` suggests
moves, `choice` picks a shard for a new contract, and `figures` summarizes each shard. `replay` prices recorded traffic under another
placement. All costs are in gas (`prices`). Nothing here affects consensus.
"""

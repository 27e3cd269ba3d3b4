"""Consensus rules: the Simplex engine, the beacon state transition and the staking economy.

- `simplex` runs agreement on one chain. Its entry point is `consensus.simplex.engine.Simplex`.
- `beacon` validates and applies beacon blocks. Its entry point is `consensus.beacon.transition.process_block`.
- `economy` computes stakes, rewards and voting weights. The beacon transition calls it.
- `committee`, `shuffling`, `signatures` and `evidence` serve all three.

The beacon state determines each chain's committee. An engine finalizes blocks with that committee, and final beacon blocks advance the
state. `node.core` connects the two.

Nothing here does I/O or reads a clock, so equal inputs give equal results on every node and in the simulator.
"""

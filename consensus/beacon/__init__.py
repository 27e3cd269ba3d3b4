"""The beacon chain's rules, as pure functions from a state and a block to the next state (docs/reference/protocol/beacon.md#beacon-blocks).

`transition.process_block` is the entry point. It checks the block's position, then applies `slashing`, the operations and `crosslinks`,
closes or reopens channels, and applies `epochs` at the end of an epoch. It verifies signatures last.

`state` and `staked` define the state, `genesis` creates it, and `building` is the proposer's side. `committees` answers
queries about it. `lineage` and `receipt_proof` let clients verify receipts with only the genesis file.

States are immutable. Every block preserves the supply invariant to the wei (`supply`). No shard can send more than the beacon chain has
recorded for it, even with a corrupted committee.
"""

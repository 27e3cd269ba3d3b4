"""The parts of contract moves between shards that live outside the EVM (docs/reference/protocol/receipts.md#contract-moves).

Once a move is requested, nodes of the target shard download the contract's code and storage (shard/sync/storage.py), as listed by
`records.required_storage`. A transaction then *opens* the contract, which makes it callable on the target shard. Until the download is
complete, a block with that transaction fails with STORAGE_MISSING and is retried later, and a proposer leaves the transaction in the pool.
"""

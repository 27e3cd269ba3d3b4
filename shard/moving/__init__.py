"""The parts of contract moves between shards that live outside the EVM (docs/reference/protocol/receipts.md#contract-moves).

From the request on, nodes of the target shard copy code and storage by hash (shard/sync/storage.py). `records.required_storage` lists what
they need. A block that opens a moved contract can be executed only once all of it is stored. Until then `execute` raises STORAGE_MISSING
and the node retries later, and a proposer leaves the transaction in the pool.
"""

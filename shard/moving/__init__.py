"""Node-side support for moving contracts between shards (docs/reference/protocol/receipts.md#contract-moves).

Once a move is requested, nodes of the target shard download the contract's code and storage (shard/sync/storage.py). A transaction then
*opens* the contract, which makes it callable there. A node that is still downloading cannot execute that transaction. As a proposer, it
leaves the transaction in the pool. As a validator, it gets STORAGE_MISSING and retries the block later.
"""

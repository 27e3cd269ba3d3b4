"""Removes a shard's old blocks and states from its database, in small steps between blocks (docs/contributing/decisions/storage.md).

The entry point is `shard.pruning.pruner.Pruner`. Each pruning round picks the newest block to remove, called the *pruning base*. The
`states` module deletes the trie nodes that only states before that block need. The `blocks` module deletes the old blocks.

Invariants:
- The pruning base is crosslinked, so no rollback goes below it.
- The new oldest height is stored before anything is deleted. Each step is atomic, so a crash only leaves garbage for the next round.
- Afterwards the database is like that of a node that joined by state sync at that block. Genesis and undelivered receipts stay.
"""

"""Pruning of the node's own store, and checkpoints for peers that lack the removed blocks (docs/decisions/0031-pruning.md).

- `bounds` reads where the stored beacon history begins, and which beacon blocks the shards still need.
- `pruning` lists the records to delete. `node.driver.pruning` writes its batches.
- `checkpoints` saves, recomputes and serves a beacon state. `node.core.checkpoint_sync` is the receiving side.
- `joiners` holds pruning back while a peer downloads a shard's state.

Invariant: the last block of every beacon committee stays for ever, with its finalization and the proof of its successors. Receipt proofs,
bridges and new nodes follow the committees from genesis through these.
"""

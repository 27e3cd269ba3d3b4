"""State sync from untrusted peers, verifying each trie node by its hash (docs/reference/protocol/beacon.md#sync-and-restart).

`serving` reads nodes for a peer. `joining` starts a shard at a recent block, using `state`. `moving` copies the storage of moving
contracts, using `storage`. Nothing here touches the network: each step takes a response and returns the next requests.
"""

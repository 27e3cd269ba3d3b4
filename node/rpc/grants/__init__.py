"""The payments of the faucet: their transactions, and the wait that makes them certain on a network of several nodes.

`access` defines what the faucet needs of a shard. `local` supplies it from this node's copy, and `remote` from peers.
"""

"""A shard on a node.

`chain` follows, finalizes and rolls back. `validation` checks the blocks of peers, and `proposer` builds this node's own. Both use the
shard's executor. `forks` keeps the chain on the crosslinked branch.
"""

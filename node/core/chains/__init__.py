"""The chains that a node follows, from proposal to finality.

`Chain` connects an `Engine` to a `BlockStore` (unfinalized blocks) and a `policy` (when to build). `BeaconChain` executes its blocks in
the core. `ShardChain` sends them to an executor through `ShardValidation`, and adds a `ForkHandler`.

A block is stored, executed on its executed parent, voted on, and committed once a finalization covers it. Only one commit or rollback per
chain is in progress at a time. Beacon blocks are never rolled back. A shard's final blocks can be, until they are crosslinked.
"""

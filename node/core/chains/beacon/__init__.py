"""The beacon chain on a node. `chain` follows it and executes its blocks in the core, and `proposer` fills this node's blocks."""

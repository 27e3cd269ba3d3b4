"""The EVM engines, which execute a shard's blocks and simulate calls.

`shard.engine.interface.Engine` is the interface, and `shard.engines.make_engine` creates an implementation. The reference engine is
py-evm's Prague EVM on our own accounts, trie and precompiles. The fast engine extends it and runs contract code in a native interpreter.

To execute a block, call `Engine.begin`, then `deliver` for each inbound receipt, `apply` for each transaction, and `finish`.

Invariants:

- All engines give the same bytes for the same input, so each node may choose its own.
- An engine never writes to the database. It returns the new trie nodes and code for the caller to store.
- A transaction that is rejected or interrupted leaves the block unchanged.
"""

import shard.engine.library  # noqa: F401  (before anything imports the EVM library)

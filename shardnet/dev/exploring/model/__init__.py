"""Chains that can switch between many states at once, for the search over states.

Each shard is a real `ShardExecutor` with the real EVM, on a `database` that branches from the real one and never writes to it. There is no
core, pool or beacon chain, and each block holds one transaction or one delivery. Base fees are constant, and no real time passes.

Orders merge only if they reach equal states. So `engine` keeps the hashes of blocks and channels out of the state root, and `keys` adds to
that root what steps and checks read besides. `backend` and `network` let the ordinary JSON-RPC handlers work on these chains.
"""

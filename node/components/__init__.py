"""Creates the parts of a node around its core, connects them, and starts their tasks.

The entry point is `node.components.assembly.create_components`. Each `create_*` function takes the parts that it needs as arguments, and
returns finished ones.

- `base`: the stores, the core, its inbox and the metrics.
- `peering`: the network, the greeter and the penalties of peers.
- `chains`: admission, state sync, the core's loop and shard hosting.
- `holders`: the survey of the history that peers hold.
- `serving`: the backend of JSON-RPC with the developer controls, and the servers for clients and peers.

The network and the core's loop call parts that are created after them. Those callbacks are arguments of their `run` methods.
"""

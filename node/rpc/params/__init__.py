"""The `node.rpc.params` package."""

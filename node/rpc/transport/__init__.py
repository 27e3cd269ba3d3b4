"""The `node.rpc.transport` package."""

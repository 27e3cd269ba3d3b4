"""The `node.core.operation_pool` package."""

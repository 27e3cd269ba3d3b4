"""The `node.core.chains` package."""

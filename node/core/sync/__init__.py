"""The `node.core.sync` package."""

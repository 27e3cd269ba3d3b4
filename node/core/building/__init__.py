"""The `node.core.building` package."""

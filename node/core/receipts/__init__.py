"""The `node.core.receipts` package."""

"""The `shardnet` package."""

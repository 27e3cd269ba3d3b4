"""The `shardnet.client` package."""

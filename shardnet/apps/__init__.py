"""The `shardnet.apps` package."""

"""Tests of `shardnet.testing`, and of `shardnet deploy`, which shares its deployment."""

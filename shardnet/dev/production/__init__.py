"""The production policy of `shardnet dev` (docs/contributing/decisions/dev.md). The entry point is `DevProduction` in `production`.

It extends the developer's policy in `node.core.production.developer`. With no peer to follow or to convince, it leaves out what a network
needs and a test does not: votes, idle blocks, and crosslinks that nobody has asked for.
"""

"""Generates the reference pages of commands, settings, metrics, JSON-RPC methods, `shardnet.testing` and the npm kit from the code.

`make references` writes them, and `make check` fails if one is stale. Each page has a module, whose function `render` returns it.
"""

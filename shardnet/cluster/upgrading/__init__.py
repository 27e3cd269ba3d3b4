"""Moves a running network to new rules or a new hard fork, for `shardnet upgrade` (docs/guide/upgrading.md).

`nodes` talks to the nodes, `checks` decides whether they can follow, `consequences` describes what would break, and `steps` runs the
upgrade. The server side is node/rpc/operator.py.
"""

"""Controls of a development chain: mining, time, account edits and snapshots (docs/decisions/0015-developer-controls.md).

The controls work only if genesis enables them and one node holds all validators. The module `controls` runs commands one at a time.
`snapshot_service` pauses the node for a snapshot or revert, and `snapshots` copies the databases.
"""

"""Controls of a development chain: mining, time, account edits and snapshots (docs/contributing/decisions/development-controls.md).

The controls work only if genesis enables them and one node holds all validators. The module `controls` implements the commands.
`runner` runs them one at a time, mines blocks and moves the clock.
`snapshot_service` pauses the node for a snapshot or revert, and `snapshots` copies the databases.
"""

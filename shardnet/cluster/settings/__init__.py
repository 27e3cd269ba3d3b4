"""The settings that all nodes of a folder share (docs/guide/running.md#change-a-setting).

One rule applies to them: variables override the saved settings, flags override both, and the result is saved. `changes` reads the variables
and flags. `saved` writes the result into each `node.toml`, which is the only way in which a setting reaches a node. `closed` keeps access
closed where settings go back to older values.
"""

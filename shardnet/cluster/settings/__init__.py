"""The node settings that `up` takes for one start (docs/guide/configuration.md#saved-settings).

`names` classifies and spells them, and `values` reads them. `saved` stores them with the network. `last_start` records them at each
start, so that the next one can name those that it lacks.
"""

"""The steps of `python -m tools.build_adapters`.

`table` names the contracts of each strict adapter, and `strict` builds them. `compiler` runs solc, and `files` formats its results.
"""

"""The search behind the kits' `explore`. Start with `explore.py`, which explains it.

`methods` serves JSON-RPC, and a `session` lasts for one call of `explore`. `conversation` and `kit` ask the test to run its steps and
checks, which are called closures. `readers` and `unrelayed` watch the chains for what a search cannot cover.

`searches` chooses the orders, `chains` runs one on the real chains, and `report` writes the result. `states` walks through all orders on
the chains of `model`, and `merging` lets that model ignore the history of adapters.
"""

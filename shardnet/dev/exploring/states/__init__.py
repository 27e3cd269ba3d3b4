"""The search over states. `search` visits each state once, `moves` finds its successors, and `summary` says what a pass means.

A move's effect depends only on the shards that it uses, and on the clock. So `closures`, `deliveries` and `jobs` remember their effects,
and most moves run no code. `arrivals` decides whether the arrivals of adapters' messages must be moves.
"""

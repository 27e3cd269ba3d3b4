"""The part of the kits' `explore` that runs in `dev` (docs/decisions/explore.md).

`methods` serves JSON-RPC, and a `session` lasts for one call of `explore`. During every search, `readers` and `unrelayed` watch the chains
for what the search cannot cover.

The search over states exists only here. `states` walks through all orders, on the chains of `model`. Steps and checks are functions of the
test, called closures, so `conversation` asks the kit to run them. Their requests are then served from the model. On request, `merging`
lets the model ignore the history of adapters.
"""

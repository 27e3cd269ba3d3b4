"""The three ways to choose orders.

`states` runs the search over states in the model, and replays its failures on the real chains. `sampling` has the two searches on the
real chains: "random" draws from `tree`, and "delays" tries likely bugs first with `delays` and `varied`.
"""

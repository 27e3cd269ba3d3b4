"""Differential test of `dev` against anvil and Hardhat's node (docs/contributing/long-runs.md#against-anvil-and-hardhat).

`steps` draws a sequence of requests from a seed. `session` runs it on one node of `nodes`, and replaces hashes, ids and times with names.
`comparison` compares the transcripts and shrinks a failure. `intended` lists the differences that are allowed.
`hardhat_2` repeats the comparison with Hardhat 2's node. `methods` finds the peers' methods, which `dev` must serve or list.
"""

"""Tracks which peers hold the old blocks of each chain (docs/contributing/decisions/forwarding.md#absent-history).

A peer cannot be asked about its history once it has gone, so `survey` asks all peers in advance, and `register` stores their responses.
`guard` turns "pruned" into an error that says to retry while a holder of the requested blocks is away. `only_copies` lists the blocks
that only this node has, for `/health`.

Any peer can claim a long history. So only the absence of a configured peer or of a validator causes errors, and `validators` checks
that a peer has a validator's key. `periods` limits the time for which each of them is awaited.
"""

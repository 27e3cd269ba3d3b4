"""The contract library: Vyper contracts for users to deploy, each with its compiled JSON artefact (docs/apps/contracts.md).

The demo scenarios and the bridge, payment and rollup applications use them. Load one with `shard.contracts.artefacts.artefact`.
`shard.contracts.library` lists the plain names of those that users deploy themselves.
"""

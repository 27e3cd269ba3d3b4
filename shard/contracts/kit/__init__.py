"""Single-purpose Vyper contracts for users to deploy, each with its compiled JSON artefact (docs/apps/kit.md).

The scenarios, the bridge, payments and the rollup are built from them. Load one with `shard.contracts.artefacts.artefact`.
"""

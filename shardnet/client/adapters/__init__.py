"""Deploys the adapters for LayerZero, Hyperlane and ERC-7786, and reads and runs their jobs (docs/contributing/decisions/adapters.md).

A standard's message crosses shards as Outbox calls from an adapter to its twin, which `carriers` recognizes. Its arrival creates a *job*,
the call of the application. `jobs` reads jobs from an adapter's state, and `lost` finds the parts of messages that never arrived.
`pending` lists both for a whole network, and runs or resends them.

`directory` finds the adapters of a shard. `deploying` deploys one with transactions, and `placing` with development controls.
"""

"""Fault injection for development networks (docs/guide/fault-injection.md).

`chaos` receives commands that partition or slow a node. `bundle_faults` and `bundle_gate` tamper with cross-shard receipts, and
`personas` make validators misbehave. All of them act outside the core, which stays honest and unaware.
"""

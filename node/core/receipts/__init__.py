"""Cross-shard receipts awaiting delivery.

`Inbound` collects them, from peers through `Downloads`. `InboundChannel` verifies them against the beacon state. `Omissions` keeps those
that other validators lack out of this node's blocks. `Outgoing` stores receipts sent by the beacon chain.
"""

"""Cross-shard receipts awaiting delivery.

`Inbound` fetches them, `InboundChannel` proves them against the beacon chain's records, and `Outgoing` stores those the beacon chain sends.
"""

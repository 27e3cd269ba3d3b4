"""Cross-shard receipts awaiting delivery.

`Inbound` fetches them, and `InboundChannel` verifies them against the beacon state. `Outgoing` stores those that the beacon chain sends.
"""

"""Bridges that carry messages, coins and tokens between a shard and an EVM chain outside its network (docs/apps/bridge.md).

Entry points are `transfer.send_transfer` for users and `relay.Route` for relayers. Each chain (`chain.BridgedChain`) has three contracts.
The gateway numbers and hashes messages, and the lockbox holds the funds (both in `side`). The `witness` confirms which messages the other
chain has sent. If that chain is a shard, the witness is a light client of its beacon chain (`light`). Otherwise it trusts a list of
accounts. A relayer gets the witness to confirm new messages, then delivers them in order.

Contract addresses are derived from the bridge's settings, and all progress is stored on the two chains. So relayers may stop at any time,
and several may run at once. A witness is used only if its address proves that it runs the expected code.
"""

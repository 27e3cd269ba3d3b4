"""Bridges that carry messages, coins and tokens between a shard and an EVM chain outside its network (docs/apps/bridge.md).

Entry points are `transfer.send_transfer` for users and `relay.Route` for relayers. Each chain (`chain.Chain`) has a `side.Side`: a gateway
contract that numbers and hashes messages, and a lockbox that holds the funds. A relayer has the source gateway's hash vouched for on the
destination (`witness`), then delivers the messages in order. The witness is a light client of the beacon chain (`light`), or a set of
named accounts if the source is not a shardnet network.

Contract addresses follow from the bridge's settings, and all progress is on the two chains. So relayers are stateless: they may stop at any
time, and several may run at once. A witness is used only if its address proves that it runs the expected code.
"""

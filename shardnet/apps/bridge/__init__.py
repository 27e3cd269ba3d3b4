"""Bridges that carry messages, coins and tokens between a shard and an EVM chain outside its network (docs/apps/bridge.md).

Entry points are `transfer.send_transfer` for users and `relay.Route` for relayers. Each chain (`chain.Chain`) has a `side.Side`: a gateway
contract that numbers and hashes messages, and a lockbox that holds the funds. A third contract, the `witness`, confirms on the destination
chain which messages the source chain has sent. It is a light client of the beacon chain (`light`), or it trusts a list of accounts if the
source is not a shardnet network. A relayer gets the witness to confirm new messages, then delivers them in order.

Contract addresses follow from the bridge's settings, and all progress is on the two chains. So relayers may stop at any time, and
several may run at once. A witness is used only if its address proves that it runs the expected code.
"""

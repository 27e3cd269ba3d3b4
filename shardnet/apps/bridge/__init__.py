"""Bridges between a shard and a chain outside its network: messages, coins and tokens.

| file | job |
|---|---|
| `answers.py` | the error for a node whose answers make no sense |
| `chain.py` | one EVM chain: reading contracts, sending transactions |
| `light.py` | final beacon blocks, as the light client `shard/contracts/kit/beacon_light.vy` takes them |
| `side.py` | the contracts of a bridge on one chain, whose addresses follow from its settings |
| `witness.py` | who vouches for one side on the other: a light client, or named accounts |
| `transfer.py` | a user's coins or tokens, followed to their arrival |
| `relay.py` | brings messages over, without a state of its own |
"""

"""The second story: staking, governance, placement, moves and failed messages, which give every `shard_*` and `beacon_*` result content.

An empty list or a null records no field. So each chapter first creates the state that a method reports, and then calls the method.
"""

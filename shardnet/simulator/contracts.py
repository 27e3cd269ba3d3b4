"""The two contracts that simulated users call. Both exist on every shard from genesis."""

FORWARDER = b"\xf0" * 20
"""Address of the contract that sends its call value on to the account named in its call data."""
REFUSER = b"\xf1" * 20
"""Address of the contract that reverts every call."""
CONTRACT_CODE = {FORWARDER: bytes.fromhex("5f5f5f5f345f355af100"), REFUSER: bytes.fromhex("5f5ffd")}

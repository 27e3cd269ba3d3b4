"""The contracts that simulated users call. They exist on every shard from genesis."""

FORWARDER = b"\xf0" * 20
"""Address of the contract that sends its call value on to the account named in its call data."""
REFUSER = b"\xf1" * 20
"""Address of the contract that reverts every call."""
CONTRACT_CODE = {FORWARDER: bytes.fromhex("5f5f5f5f345f355af100"), REFUSER: bytes.fromhex("5f5ffd")}
DEBTOR = b"\xf2" * 20
"""Address of a contract that pays its call value to the origin, which in a delivery is the caller's alias. It exists from rules 5."""
DEBTOR_CODE = bytes.fromhex("5f5f5f5f34325af100")
MISSING = b"\xf3" * 20
"""An address that has no code on any shard."""

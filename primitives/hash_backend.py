"""Selects the keccak implementation for `eth_hash`, without importing it."""

from importlib.util import find_spec

ETH_HASH_BACKEND = "pysha3" if find_spec("sha3") else "pycryptodome"
"""Keccak backend for `eth_hash`. pysha3 is preferred, being seven times as fast, but its safe-pysha3 package has wheels for Linux only."""

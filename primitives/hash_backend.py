"""Selects the keccak implementation for `eth_hash`, without importing it."""

from importlib.util import find_spec

ETH_HASH_BACKEND = "pysha3" if find_spec("sha3") else "pycryptodome"
"""Keccak library for `eth_hash` to use. We prefer pysha3, which is seven times as fast, but safe-pysha3 has wheels only for Linux."""

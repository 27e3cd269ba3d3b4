"""Selects the keccak implementation for `eth_hash`, without importing it."""

from importlib.util import find_spec

ETH_HASH_BACKEND = "pysha3" if find_spec("sha3") else "pycryptodome"
"""Value for the environment variable of this name. safe-pysha3 is seven times as fast, but has wheels for Linux only."""

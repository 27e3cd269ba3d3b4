"""Ethereum's precompiled contracts as pure functions of bytes, shared by all engines.

`BY_FORK` lists each fork's precompiles. Slow ones work in short steps, and between steps call a `meter` callback that can interrupt them.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from primitives.forks import AMSTERDAM, OSAKA, PRAGUE, Fork
from shard.engine.precompiles import bls12, bn254
from shard.engine.precompiles.blake2 import BLAKE2
from shard.engine.precompiles.contract import InvalidInput, Precompile
from shard.engine.precompiles.hashes import ECRECOVER, IDENTITY, RIPEMD160, SHA256
from shard.engine.precompiles.kzg import POINT_EVALUATION
from shard.engine.precompiles.modexp import MODEXP, OSAKA_MODEXP
from shard.engine.precompiles.p256 import P256_VERIFY

_IN_ORDER = (
    ECRECOVER, SHA256, RIPEMD160, IDENTITY, MODEXP, bn254.ADD, bn254.MULTIPLY, bn254.PAIRING, BLAKE2, POINT_EVALUATION,
    bls12.G1_ADD, bls12.G1_MSM, bls12.G2_ADD, bls12.G2_MSM, bls12.PAIRING, bls12.MAP_G1, bls12.MAP_G2,
)  # fmt: skip
PRECOMPILES: Mapping[int, Precompile] = MappingProxyType(dict(enumerate(_IN_ORDER, 1)))
"""Prague's precompiled contracts, keyed by their address as an integer."""
_OF_OSAKA = MappingProxyType({**PRECOMPILES, 0x05: OSAKA_MODEXP, 0x100: P256_VERIFY})
BY_FORK: Mapping[Fork, Mapping[int, Precompile]] = MappingProxyType({PRAGUE: PRECOMPILES, OSAKA: _OF_OSAKA, AMSTERDAM: _OF_OSAKA})
"""The precompiled contracts of each fork, keyed by their address as an integer."""

__all__ = ["BY_FORK", "PRECOMPILES", "InvalidInput", "Precompile"]

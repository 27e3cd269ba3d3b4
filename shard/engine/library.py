"""Saves each executor process the time in which the EVM library prepares contracts that no engine runs.

The library's own BLS12-381 contracts are pure Python. Importing them computes tables of the curve, which takes a third of all the time
that the library takes to import. The engines run `shard.engine.precompiles` instead. So this module, which is imported before the library,
puts functions in their place that import the originals on the first call.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module
from types import ModuleType
from typing import Any

REPLACED = "eth.precompiles.bls12_381"
CONTRACTS = (
    "bls12_g1_add", "bls12_g1_msm", "bls12_map_fp_to_g1", "bls12_g2_add", "bls12_g2_msm", "bls12_map_fp2_to_g2", "bls12_pairing_check",
)  # fmt: skip


class _LazyModule(ModuleType):
    """Stands for the module until one of its contracts runs."""


def _lazy_contract(name: str) -> Callable[[Any], Any]:
    def run(computation: Any) -> Any:
        if isinstance(sys.modules.get(REPLACED), _LazyModule):
            del sys.modules[REPLACED]
        return getattr(import_module(REPLACED), name)(computation)

    return run


if "eth.precompiles" not in sys.modules:
    sys.modules[REPLACED] = _LazyModule(REPLACED)
    for _name in CONTRACTS:
        setattr(sys.modules[REPLACED], _name, _lazy_contract(_name))

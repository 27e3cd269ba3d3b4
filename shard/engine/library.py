"""Speeds up the import of py-evm by deferring its BLS12-381 precompiles. The engines use `shard.engine.precompiles` instead.

The py-evm versions compute curve tables on import, which takes a third of py-evm's import time. This module must be imported before py-evm.
It installs stubs that load the originals on first use.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module
from types import ModuleType
from typing import Any

REPLACED = "eth.precompiles.bls12_381"
CONTRACTS = (
    "bls12_g1_add",
    "bls12_g1_msm",
    "bls12_map_fp_to_g1",
    "bls12_g2_add",
    "bls12_g2_msm",
    "bls12_map_fp2_to_g2",
    "bls12_pairing_check",
)


class _LazyModule(ModuleType):
    """Placeholder for py-evm's BLS12-381 module until one of its precompiles is called."""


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

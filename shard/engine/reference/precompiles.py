"""Adapters that plug our precompiles into py-evm.

There are four tables of precompiles. The two `METERED` tables allow execution to be interrupted. The two `INBOUND` tables charge the
higher gas prices of cross-shard calls.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from eth.abc import ComputationAPI
from eth.exceptions import VMError

from shard.engine.precompiles import PRECOMPILES as CONTRACTS
from shard.engine.precompiles import InvalidInput, Precompile
from shard.inbound import PRECOMPILE_GAS_FACTORS

PrecompileFunction = Callable[[ComputationAPI], None]


def _never_stop() -> None:
    """Do nothing. This is the interrupt check for execution that must never be interrupted."""


def _contract(precompile: Precompile, factor: int, is_metered: bool) -> PrecompileFunction:
    def run(computation: ComputationAPI) -> None:
        meter = cast(Any, computation.state).meter if is_metered else _never_stop
        meter()
        data = bytes(computation.msg.data_as_bytes)
        computation.consume_gas(factor * precompile.gas(data), reason=precompile.name)
        try:
            computation.output = precompile.run(data, meter)
        except InvalidInput as error:
            raise VMError(f"{precompile.name}: {error}") from error

    return run


def _table(*, is_metered: bool, is_inbound: bool) -> dict[bytes, PrecompileFunction]:
    return {
        number.to_bytes(20, "big"): _contract(precompile, PRECOMPILE_GAS_FACTORS.get(number, 1) if is_inbound else 1, is_metered)
        for number, precompile in CONTRACTS.items()
    }


PRECOMPILES = _table(is_metered=False, is_inbound=False)
"""Precompiles by address, for user transactions that cannot be interrupted."""
METERED_PRECOMPILES = _table(is_metered=True, is_inbound=False)
"""Interruptible precompiles by address, for user transactions that run under a time limit, as while a block is being built."""
INBOUND_PRECOMPILES = _table(is_metered=False, is_inbound=True)
"""Precompiles by address, at the higher gas prices of cross-shard calls."""
METERED_INBOUND_PRECOMPILES = _table(is_metered=True, is_inbound=True)
"""Precompiles by address, at the higher gas prices of cross-shard calls, for execution that can be interrupted."""

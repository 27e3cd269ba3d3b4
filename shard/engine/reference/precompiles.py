"""Adapters that plug our precompiles into py-evm."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from eth.exceptions import VMError

from primitives.forks import FORKS, Fork
from shard.engine.precompiles import BY_FORK, InvalidInput, Precompile

PrecompileFunction = Callable[[Any], None]
"""A function that runs a precompile in a call frame: it charges the gas and sets the output."""


def _never_stop() -> None:
    """Do nothing. This is the interrupt check for execution that must never be interrupted."""


def _adapter(precompile: Precompile, inbound_factor: int) -> PrecompileFunction:
    def run(computation: Any) -> None:
        meter = computation.state.meter or _never_stop
        meter()
        data = bytes(computation.msg.data_as_bytes)
        factor = inbound_factor if computation.is_mandatory else 1
        computation.consume_gas(factor * precompile.gas(data), reason=precompile.name)
        try:
            computation.output = computation.state.run_precompile(precompile, data, meter)
        except InvalidInput as error:
            raise VMError(f"{precompile.name}: {error}") from error

    return run


PRECOMPILES: Mapping[Fork, Mapping[bytes, PrecompileFunction]] = {
    fork: {address: _adapter(BY_FORK[fork][spec.address], spec.inbound_factor) for address, spec in fork.precompiles.items()}
    for fork in FORKS
}
"""The precompiles of each fork, by address. In cross-shard calls, slow precompiles charge a multiple of their price."""

"""The instructions whose prices or effects Amsterdam changes (docs/reference/protocol/amsterdam.md). py-evm ends at Prague."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from eth.abc import OpcodeAPI

from shard.engine.reference.amsterdam.access import ACCESS_INSTRUCTIONS
from shard.engine.reference.amsterdam.calls import CALL_INSTRUCTIONS


def with_amsterdam_prices(opcodes: Mapping[int, OpcodeAPI]) -> dict[int, OpcodeAPI]:
    """Return a copy of Prague's opcode table whose instructions switch to Amsterdam's at prices that have state gas."""
    changed = {code: _either(opcodes[code], repriced) for code, repriced in {**ACCESS_INSTRUCTIONS, **CALL_INSTRUCTIONS}.items()}
    return {**opcodes, **changed}


def _either(earlier: Any, repriced: Callable[[Any], None]) -> Any:
    def step(computation: Any) -> None:
        (repriced if computation.state.prices.has_state_gas else earlier)(computation)

    step.__dict__["mnemonic"] = getattr(earlier, "mnemonic", None) or earlier.__wrapped__.mnemonic
    return step

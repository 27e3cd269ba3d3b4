"""The environment variables that select an earlier release's behaviour (docs/reference/versions.md#earlier-behaviour).

Their names do not start with `SHARDNET_`, because released nodes refuse to start with an unknown variable of that form.
shardnet/kit/src/emulated.js reads them in the same way.
"""

from __future__ import annotations

from collections.abc import Mapping

VARIABLE = "EMULATE_SHARDNET"
WITH_HELPERS = "EMULATE_WITH_HELPERS"
"""Selects a release everywhere but in forge. The kit's Solidity does not read it, so helpers stay on."""


def emulation_variable(environment: Mapping[str, str]) -> str:
    """Return the name of the variable that selects the release. `VARIABLE` takes precedence, because forge always follows it."""
    if environment.get(WITH_HELPERS, "").strip() and not environment.get(VARIABLE, "").strip():
        return WITH_HELPERS
    return VARIABLE


def requested_release(environment: Mapping[str, str]) -> str:
    """Return the release that the user has asked to emulate, or an empty string. The value is not validated."""
    return environment.get(emulation_variable(environment), "").strip()

"""The options of `explore`, their defaults, and the validation of a scenario (docs/reference/explore.md#options)."""

from __future__ import annotations

import math
import sys
from typing import Annotated, Any, Literal

import msgspec

from primitives.errors import UserError
from shardnet.client.api.explore import Scenario
from shardnet.dev.exploring.errors import BadOption
from shardnet.dev.exploring.spelling import Spelling

UNCHECKABLE = "explore() cannot check what this test describes."
"""The first line of the error that lists the mistakes in a test."""
_Limit = Annotated[float, msgspec.Meta(gt=0, le=sys.float_info.max)]
_RULES = {
    "search": 'is unknown: use "states", "delays" or "random", not {value!r}',
    "failures_max": "must be a whole number from 0: give the most forced failures per order, such as 1",
    "orders_max": "is {value!r}, but must be at least 1",
    "states_max": "is {value!r}: give a whole number from 1",
    "seconds_max": "is {value!r}: give a finite number above 0",
    "megabytes_max": "is {value!r}: give a finite number above 0",
    "seed": "is {value!r}: give a number",
    "replay": "is {value!r}: copy the string from a failed explore()",
}


class Options(msgspec.Struct, frozen=True):
    """The options that are no functions. None leaves the choice to the search."""

    search: Literal["states", "delays", "random"] | None = None
    """None means "states", or a complete "delays" if the model cannot run the scenario."""
    failures_max: Annotated[int, msgspec.Meta(ge=0)] = 0
    replay: str | None = None
    fail_fast: bool = False
    shrink: bool = True
    keep: bool = False
    retries: bool = True
    delay_arrivals: bool | None = None
    advance_clock: bool | None = None
    merge_adapter_states: bool | None = None
    states_max: Annotated[int, msgspec.Meta(ge=1)] = 100_000
    megabytes_max: _Limit = 1000.0
    seconds_max: _Limit = math.inf
    """There is no default, because a busy machine must not change a verdict."""
    orders_max: Annotated[float, msgspec.Meta(ge=1)] = 100
    seed: int | float | str = 0

    @property
    def is_sample(self) -> bool:
        """Whether the test has asked for a search that may pass although it is incomplete."""
        return self.search in ("delays", "random")


def parse_options(given: dict[str, object], spelling: Spelling) -> Options:
    """Return the options of a scenario. Raise BadOption for an invalid value, and UserError for an unknown name."""
    fields = {spelling.name(field.name): field for field in msgspec.structs.fields(Options)}
    values: dict[str, Any] = {}
    for name, value in given.items():
        if name not in fields:
            raise UserError(f"{UNCHECKABLE}\nThe option {name} is unknown, and has no effect: use always, recover, {', '.join(fields)}.")
        if value is None:
            continue
        field = fields[name]
        try:
            values[field.name] = msgspec.convert(value, field.type, strict=False)
        except msgspec.ValidationError:
            rule = _RULES.get(field.name, "is {value!r}: give a boolean")
            raise BadOption(f"`{name}` {rule.format(value=value)}") from None
    options = Options(**values)
    for name in ("advance_clock", "merge_adapter_states"):
        if options.is_sample and values.get(name):
            states = spelling.option("search", "states")
            raise BadOption(f"`{spelling.name(name)}` works only with {states}: use that search, or remove the option")
    return options


def check_users(scenario: Scenario, shard_count: int) -> None:
    """Raise BadOption for a user's name that a replay string cannot hold, or for a step on an unknown shard."""
    for user in scenario.users:
        if not user.name or "," in user.name or ">" in user.name:
            raise BadOption(f"the user name {user.name!r} is empty or contains ',' or '>': choose another name")
        for step in user.steps:
            if step.shard not in (None, *range(shard_count)):
                raise BadOption(f'the step "{step.name}" of {user.name} names the unknown shard {step.shard!r}: use 0 to {shard_count - 1}')

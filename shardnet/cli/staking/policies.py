"""Reads the TOML file that lists the policies for `shardnet economy simulate` to compare."""

from __future__ import annotations

import tomllib
from itertools import pairwise
from pathlib import Path
from typing import Annotated, Any, Self

from pydantic import BeforeValidator, Field, ValidationError, model_validator

from consensus.economy.years import Scenario
from primitives.economy import BP, EconomyRules, Policy
from primitives.errors import InvalidConfig
from primitives.support.texts import read_text

OPTION = "--policy"
POLICIES_MAX = 8
FILE_BYTES_MAX = 65_536

Percent = Annotated[float, Field(ge=0, le=90)]
Point = tuple[Annotated[float, Field(ge=0, le=1000)], Percent]
"""A point (yield, share staked) of the staking curve, in percent. (5, 30) means that a 5 % yield gets 30 % of all coins staked."""


def _as_points(value: object) -> object:
    """Convert the staking curve's points from lists to tuples, because TOML has no tuples."""
    return [tuple(point) if isinstance(point, list) else point for point in value] if isinstance(value, list) else value


Curve = Annotated[list[Point], BeforeValidator(_as_points), Field(min_length=2, max_length=20)]


class Case(Policy):
    """One economic policy to simulate, read from a TOML table: governance parameters, and the assumed supply, fees and staking."""

    coins: Annotated[int, Field(ge=1_000_000, le=10**11)] = 100_000_000
    fees: Annotated[int, Field(ge=0, le=10**9)] = 5000
    staked: Percent | Curve = 30.0

    @model_validator(mode="after")
    def _rising(self) -> Self:
        if isinstance(self.staked, list) and any(low >= high for (low, _), (high, _) in pairwise(self.staked)):
            raise ValueError("the `staked` curve is not in ascending order: sort its [yield, percent staked] points by yield")
        return self

    def scenario(self) -> Scenario:
        policy = Policy(**{name: getattr(self, name) for name in Policy.model_fields})
        curve = tuple(self.staked) if isinstance(self.staked, list) else ()
        first = curve[0][1] if curve else float(self.staked)  # type: ignore[arg-type]
        return Scenario(EconomyRules(policy=policy), self.coins, self.fees, first, curve)


def read_policies(path: Path | None) -> dict[str, Scenario]:
    """Return a TOML file's policies, keyed by name, or the default if `path` is None. Raise `InvalidConfig` on a bad file."""
    if path is None:
        return {"default": Case().scenario()}
    if path.stat().st_size > FILE_BYTES_MAX:
        raise InvalidConfig(OPTION, f"{path} has over {FILE_BYTES_MAX} bytes: that is too large for a policy file, so check the path")
    try:
        tables = tomllib.loads(read_text(path))
    except (ValueError, RecursionError) as error:
        raise InvalidConfig(OPTION, f"{path} is not TOML: {error}") from error
    if not 1 <= len(tables) <= POLICIES_MAX:
        raise InvalidConfig(OPTION, f"{path} has {len(tables)} policies: define 1 to {POLICIES_MAX}, each as a TOML table like [default]")
    return {name: _scenario(path, name, values) for name, values in tables.items()}


def _scenario(path: Path, name: str, values: Any) -> Scenario:
    if not isinstance(values, dict):
        raise InvalidConfig(OPTION, f"{path}: the key {name} is outside a TOML table: write a header like [default] above it")
    try:
        return Case(**values).scenario()
    except ValidationError as error:
        first = error.errors(include_url=False, include_input=False)[0]
        place = ".".join(str(part) for part in first["loc"][:1])
        if first["type"] == "extra_forbidden":
            known = ", ".join(Case.model_fields)
            raise InvalidConfig(OPTION, f"{path}, [{name}]: {place} is unknown; the valid keys are {known}") from error
        text = str(first["msg"]).removeprefix("Value error, ")
        text = f"{place}: {text}" if place else text
        raise InvalidConfig(OPTION, f"{path}, [{name}]: {text} (keys ending in _bp take basis points: {BP} is 100 %)") from error

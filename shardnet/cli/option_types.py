"""Option types that several commands share. They reject `nan`, `inf` and malformed host names, which click's own types accept."""

from __future__ import annotations

import math
import re
from typing import Any

import click

from primitives.support.paths import typed_path

MAGNITUDE_MAX = 1e9
"""Bound of every real option. As seconds it is 31 years, which still converts to milliseconds and to a system timeout."""


class Host(click.types.StringParamType):
    """Option type for a host name or IP address. It rejects malformed names such as `a..b`, which would crash socket calls."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            str(value).encode("idna")
        except UnicodeError:
            self.fail(f"{value!r} is not a host name or address: write one like 127.0.0.1", param, ctx)
        return str(value)


class UserPath(click.Path):  # noqa: TID251
    """Option type for a path, which may start with `~`."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return super().convert(expand_home(str(value)), param, ctx)


def expand_home(text: str) -> str:
    """Expand the `~` in a value that is either a path or a name. Return a value without one as it is."""
    return str(typed_path(text)) if "~" in text else text


class Float(click.types.FloatParamType):
    """Option type for a finite number."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        number = float(super().convert(value, param, ctx))
        if math.isnan(number):
            self.fail(f"{value} is not a number: write one like 1.5", param, ctx)
        if abs(number) > MAGNITUDE_MAX:
            self.fail(f"{value} is out of range: write a number between 0 and {MAGNITUDE_MAX:.0f}", param, ctx)
        return number


class FloatRange(click.FloatRange):
    """Option type for a finite number within bounds."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        return Float().convert(super().convert(value, param, ctx), param, ctx)


class Percent(click.ParamType[int]):
    """Option type for a whole percentage such as 10%."""

    name = "percent"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        text = str(value).removesuffix("%")
        if not (text.isascii() and text.isdecimal() and int(text) <= 100):
            self.fail(f"{value!r} is not a share: write a whole number from 0% to 100%", param, ctx)
        return int(text)


class Percents(click.ParamType[tuple[int, ...]]):
    """Option type for a whole percentage, or several such as 10%,50%."""

    name = "percents"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[int, ...]:
        if re.search(r"\d,(\d%|0\d)", str(value)):
            self.fail(f"a comma in {value!r} may be part of a number: write whole shares, each with its sign, as in 2%,5%", param, ctx)
        return tuple(Percent().convert(word.strip(), param, ctx) for word in str(value).split(","))


class ShardCounts(click.ParamType[tuple[int, ...]]):
    """Option type for a number of shards, or several such as 1,2."""

    name = "numbers"

    def __init__(self, shards_max: int) -> None:
        self._shards_max = shards_max

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[int, ...]:
        words: list[Any] = str(value).split(",")
        counts = tuple(click.IntRange(1, self._shards_max).convert(word, param, ctx) for word in words)
        if len(set(counts)) < len(counts):
            self.fail(f"{value!r} repeats a number: name each once, as in 1,2", param, ctx)
        return counts

"""Stricter click option types. They reject `nan`, `inf` and malformed host names, which click's own types accept."""

from __future__ import annotations

import math
from typing import Any

import click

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

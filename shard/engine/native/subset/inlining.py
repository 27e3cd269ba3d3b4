"""Decorators that tell the compiler whether to inline a function. They change speed and code size, but no result."""

from collections.abc import Callable
from typing import TypeVar

Function = TypeVar("Function", bound=Callable[..., object])


def inline(function: Function) -> Function:
    """Have the function compiled into each of its callers. Return it unchanged."""
    return function


def never_inline(function: Function) -> Function:
    """Have the function compiled once, apart from its callers. Return it unchanged."""
    return function

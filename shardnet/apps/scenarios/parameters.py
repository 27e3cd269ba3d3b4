"""Scenario parameters: the constants of a scenario that users can change with `--set`, without editing its file.

A scenario declares a parameter by annotating one of its constants. The constant's value is the default:

    BURN_PERCENT: Annotated[int, Parameter("percent", 0, 100, "Share of its income that the arcade burns")] = 10

Only the annotated constant is replaced, so compute anything that depends on it inside a function.
"""

from __future__ import annotations

import difflib
import inspect
import re
from dataclasses import dataclass
from fractions import Fraction
from types import ModuleType
from typing import get_args, get_type_hints

from primitives.errors import UserError
from shardnet.apps.scenarios.places import place_of
from shardnet.apps.scenarios.report import COIN
from shardnet.client.format import plain_coins
from shardnet.client.hints import shell_word

AMOUNT_UNITS = ("coins", "tokens", "dollars")
"""Units with 18 decimals. A scenario's constant holds wei, while users read and write whole units, such as 2.5."""
LIST_ITEMS_MAX = 8
_NUMBER = re.compile(r"[0-9]{1,30}(\.[0-9]{1,18})?")

Value = int | float | tuple[int, ...]
"""The value of a parameter. Users write a tuple with slashes, such as 50/30/20."""


class InvalidParameter(UserError):
    """Raised for an unknown parameter, a value out of range, or values that do not fit together."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Parameter:
    """The unit, range and meaning of a scenario's constant. For a tuple, the range applies to each item."""

    unit: str
    lowest: int | float
    highest: int | float
    meaning: str


@dataclass(frozen=True, slots=True)
class Setting:
    """A declared parameter with its name, which is the constant's name in lower case, and its default value."""

    name: str
    parameter: Parameter
    default: Value

    def show(self, value: Value) -> str:
        """Format a value in the way that `parse` accepts it."""
        if isinstance(value, tuple):
            return "/".join(self.show(item) for item in value)
        if self.parameter.unit in AMOUNT_UNITS:
            return plain_coins(int(value))
        return str(value).removesuffix(".0")

    @property
    def range(self) -> str:
        """The range as text, such as "0 to 100"."""
        return f"{self.show(self.parameter.lowest)} to {self.show(self.parameter.highest)}"

    def parse(self, text: str) -> Value:
        """Convert a user's text to a value. Raise InvalidParameter if it is malformed or out of range."""
        if not isinstance(self.default, tuple):
            return self._parse_number(text, text)
        items = text.split("/")
        if len(items) > LIST_ITEMS_MAX:
            raise self._invalid(text)
        return tuple(int(self._parse_number(item, text)) for item in items)

    def _parse_number(self, item: str, text: str) -> int | float:
        if not _NUMBER.fullmatch(item.strip()):
            raise self._invalid(text)
        exact = Fraction(item) * (COIN if self.parameter.unit in AMOUNT_UNITS else 1)
        is_float = isinstance(self.default, float)
        number = float(exact) if is_float else int(exact)
        if (exact.denominator != 1 and not is_float) or not self.parameter.lowest <= number <= self.parameter.highest:
            raise self._invalid(text)
        return number

    def _invalid(self, text: str) -> InvalidParameter:
        kind = "number" if self.parameter.unit in AMOUNT_UNITS or isinstance(self.default, float) else "whole number"
        wanted = f"up to {LIST_ITEMS_MAX} {kind}s separated by slashes, each" if isinstance(self.default, tuple) else f"a {kind}"
        example = f"{self.name}={self.show(self.default)}"
        return InvalidParameter(f"{self.name} cannot be {text!r}: give {wanted} from {self.range} ({self.parameter.unit}), as in {example}")


def declared(pack: ModuleType) -> dict[str, Setting]:
    """Return the parameters that a scenario's module declares, by name, in the order of their declaration."""
    # Other annotations are not evaluated, because they may refer to names that exist only for a type checker.
    marked = {name: hint for name, hint in inspect.get_annotations(pack).items() if "Parameter(" in str(hint)}
    return {name.lower(): _read_declaration(pack, name, hint) for name, hint in marked.items()}


def _read_declaration(pack: ModuleType, name: str, hint: object) -> Setting:
    """Return the setting that an annotated constant declares. Raise InvalidParameter if `--set` could not handle it."""
    parts = get_args(_evaluated(pack, name, hint))
    default = getattr(pack, name, None)
    if len(parts) == 2 and isinstance(parts[1], Parameter) and _is_well_formed(parts[1]):
        kind, parameter = parts
        if kind is float and isinstance(default, int | float):
            return Setting(name.lower(), parameter, float(default))
        if kind is int and type(default) is int:
            return Setting(name.lower(), parameter, default)
        if kind == tuple[int, ...] and isinstance(default, tuple) and all(type(item) is int for item in default):
            return Setting(name.lower(), parameter, default)
    form = f"{name}: Annotated[TYPE, Parameter(UNIT, LOWEST, HIGHEST, MEANING)] = DEFAULT"
    limits = "with the type int, float or tuple[int, ...], a default of that type, and no negative values"
    raise InvalidParameter(f"{place_of(pack, name)}: {name} is declared in an unsupported way: write {form}, {limits}")


def _evaluated(pack: ModuleType, name: str, hint: object) -> object:
    """Return the value of an annotation, which is only text under `from __future__ import annotations`."""
    holder = ModuleType(pack.__name__)
    holder.__annotations__ = {name: hint}
    try:
        return get_type_hints(holder, vars(pack), include_extras=True)[name]
    except Exception as error:  # The annotation is the script's code, but no traceback shows its line.
        raise InvalidParameter(f"{place_of(pack, name)}: {type(error).__name__}: {error}") from error


def _is_well_formed(parameter: Parameter) -> bool:
    has_texts = all(isinstance(text, str) for text in (parameter.unit, parameter.meaning))
    has_numbers = all(isinstance(bound, int | float) for bound in (parameter.lowest, parameter.highest))
    return has_texts and has_numbers and 0 <= parameter.lowest <= parameter.highest


def find_setting(pack: ModuleType, scenario: str, name: str) -> Setting:
    """Return the parameter that a user means by `name`, in any case. Raise InvalidParameter if the scenario has none of that name."""
    settings = declared(pack)
    wanted = name.strip().lower().replace("-", "_")
    if wanted in settings:
        return settings[wanted]
    similar = "".join(f"try {each}, or " for each in difflib.get_close_matches(wanted, settings, n=1))
    command = f"shardnet scenario list {shell_word(scenario)}"
    raise InvalidParameter(f"scenario {scenario} has no parameter {name!r}: {similar}list them with {command}")

"""The rules and limits that a user chooses for a simulation."""

from __future__ import annotations

from typing import NamedTuple

from primitives.limits import limit_parameters
from primitives.parameters import Parameters
from primitives.rules import VERSIONS


class RulesChoice(NamedTuple):
    """The values of `--rules` and `--messages-per-block`. None stands for an option that was not given."""

    rules_version: int | None = None
    messages_per_block: int | None = None

    @property
    def options(self) -> str:
        """The given options, for the end of a replay command."""
        flags = zip(("--rules", "--messages-per-block"), self, strict=True)
        return "".join([f" {flag} {value}" for flag, value in flags if value is not None])

    def apply_to(self, parameters: Parameters) -> Parameters:
        """Return `parameters` with these rules, and with the limits that a new network gets under them."""
        version = self.rules_version or parameters.rules_version
        values = {name: getattr(parameters, name) for name in parameters.model_fields_set}
        values.update(limit_parameters(version, self.messages_per_block), rules_version=version, rules_draft=VERSIONS[version].draft)
        return Parameters(**values)


NO_CHOICE = RulesChoice()

"""A scenario's script, which is a built-in module or a user's file. Both kinds are checked, configured and run in the same way.

A script defines `SHARDS`, `cast(stage)` and `play(stage, cast)`, and optionally parameters, `check()` and `MEASURES_NETWORK`
(docs/apps/own-scenario.md).
"""

from __future__ import annotations

import importlib
import importlib.util
import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from types import ModuleType

from shardnet.apps.scenarios import packs
from shardnet.apps.scenarios.chain import NotPlayed
from shardnet.apps.scenarios.parameters import Value, declared
from shardnet.apps.scenarios.places import place_of
from shardnet.apps.scenarios.project import Project
from shardnet.apps.scenarios.report import Story
from shardnet.apps.scenarios.stage import Actor, Stage

_FUNCTIONS = {"cast": ("stage",), "play": ("stage", "cast"), "check": ()}
"""The arguments of each function of a script."""


@dataclass(frozen=True, slots=True)
class Script:
    """A loaded script. Creating it raises a UserError if the module lacks a name, or defines one in the wrong way."""

    name: str
    """The built-in scenario's name, or the file's path as the user gave it."""
    module: ModuleType
    load_copy: Callable[[], ModuleType]
    """Runs the script's source again, and returns the new module."""
    project: Project | None = None
    """The project whose contracts the script can deploy. A built-in script has none, so that it works the same in every folder."""

    def __post_init__(self) -> None:
        shards = getattr(self.module, "SHARDS", None)
        if type(shards) is not int or shards < 1:
            raise self._mistake("SHARDS", "SHARDS must be the number of shards that the scenario uses: write SHARDS = 1, or more")
        for name, arguments in _FUNCTIONS.items():
            if name == "check" and not (hasattr(self.module, name) and declared(self.module)):
                continue
            if not _accepts(getattr(self.module, name, None), arguments):
                raise self._mistake(name, f"the scenario needs a function {name}: write def {name}({', '.join(arguments)})")

    @property
    def shards(self) -> int:
        """The number of shards that the scenario is written for. On a smaller network it uses all the shards there are."""
        return int(self.module.SHARDS)

    @property
    def measures_network(self) -> bool:
        """Whether the scenario studies the network's own economy, so that other runs would distort it."""
        return bool(getattr(self.module, "MEASURES_NETWORK", False))

    def configured(self, values: Mapping[str, Value]) -> Script:
        """Return the script with `values` in place of its defaults. Raise InvalidParameter if its `check` function rejects them.

        The values go into a separate copy of the module, so they never affect another run.
        """
        module = self.load_copy() if values else self.module
        for constant in inspect.get_annotations(module):
            if constant.lower() in values:
                setattr(module, constant, values[constant.lower()])
        if declared(module) and hasattr(module, "check"):
            module.check()
        return replace(self, module=module)

    def cast(self, stage: Stage) -> dict[str, Actor]:
        """Create the scenario's actors, and return them by short name."""
        cast: dict[str, Actor] = self.module.cast(stage)
        if cast is None or not stage.actors:
            raise self._mistake("cast", 'cast must return the actors: end it as in return {"buyer": stage.actor("buyer")}')
        return cast

    def play(self, stage: Stage, cast: dict[str, Actor]) -> Story:
        """Run the scenario once, and return its report."""
        story = self.module.play(stage, cast)
        if not isinstance(story, Story):
            raise self._mistake("play", 'play must return the report: end it as in return Story([], "What the run shows.")')
        return story

    def _mistake(self, name: str, sentence: str) -> NotPlayed:
        return NotPlayed(f"{place_of(self.module, name)}: {sentence}")


def _accepts(function: object, arguments: tuple[str, ...]) -> bool:
    """Return whether `function` is a synchronous function that takes this many arguments."""
    if not callable(function) or inspect.iscoroutinefunction(function):
        return False
    try:
        inspect.signature(function).bind(*arguments)
    except (TypeError, ValueError):
        return False
    return True


def built_in(name: str) -> Script:
    """Return the script of the built-in scenario called `name`."""
    module = importlib.import_module(f"{packs.__name__}.{name}")
    return Script(name, module, partial(_copy_of, module))


def _copy_of(module: ModuleType) -> ModuleType:
    spec = module.__spec__
    assert spec is not None
    assert spec.loader is not None
    copy = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(copy)
    return copy

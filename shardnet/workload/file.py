"""Loads a workload file, and turns a call of one of its actions into a list of unsent transactions."""

from __future__ import annotations

import inspect
import math
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random
from types import FrameType, ModuleType
from typing import Any, NamedTuple, NoReturn, cast

from primitives.errors import UserError
from shardnet.testing.network import Network
from shardnet.testing.shards import Call, Session, Transaction
from shardnet.testing.user_files import UserFileError, blaming, load_file

STEPS_MAX = 100
"""Maximum number of transactions that one action may send."""
_PREFIX = "action_"
_SETUP_PARAMETERS = ("net", "users")
_ACTION_PARAMETERS = ("app", "user", "shard", "random")


class User(NamedTuple):
    """An account with coins on one shard."""

    address: str
    shard: int


class Step(NamedTuple):
    """A transaction of an action, and the line of the workload that sends it."""

    call: Call
    line: int


class _Unsent:
    """The result of a write within an action."""

    def __getattr__(self, name: str) -> NoReturn:
        self.__bytes__()

    def __bytes__(self) -> NoReturn:
        raise UserError("a transaction is sent only after its action has returned: do not use its result, and do not wait for it")


class Workload:
    """A workload file. Load it once for each network, so that its global variables belong to that network."""

    def __init__(self, path: Path) -> None:
        """Run the file. Raise UserFileError if it fails, or lacks a part."""
        self.path = path
        self._location = str(path.resolve())
        module = load_file(path)
        self._setup = self._function(module, "setup", _SETUP_PARAMETERS)
        names = [name for name, value in vars(module).items() if name.startswith(_PREFIX) and callable(value)]
        if not names:
            raise UserFileError(f"{path} has no action: define one, such as `action_swap({', '.join(_ACTION_PARAMETERS)})`")
        self._actions = {name.removeprefix(_PREFIX): self._function(module, name, _ACTION_PARAMETERS) for name in names}
        self.shares = self._shares(getattr(module, "WEIGHTS", dict.fromkeys(self._actions, 1)))
        """The share of each action in the load, by its name without the prefix. The shares are positive, and add up to 1."""
        self._app: object = None

    def set_up(self, network: Network, users: Sequence[User]) -> None:
        """Run `setup`, and keep its result for the actions."""
        with blaming(self.path):
            self._app = self._setup(network, list(users))

    def plan(self, name: str, session: Session, user: User, shard: int, random: Random) -> list[Step]:
        """Run an action, and return its transactions in their order. Their default sender is the user."""
        steps: list[Step] = []

        def queue(call: Call) -> Transaction:
            if len(steps) >= STEPS_MAX:
                raise UserError(f"an action may send at most {STEPS_MAX} transactions: let it do only what one user does at a time")
            steps.append(Step(call._replace(sender=call.sender or user.address), self._running_line()))
            return cast(Transaction, _Unsent())

        session.queue = queue
        try:
            with blaming(self.path):
                self._actions[name](self._app, user, shard, random)
        except UserFileError as error:
            if self._app is None and "NoneType" in str(error):
                raise UserFileError(f"{error}: setup has returned nothing, so let it return what the actions need") from error
            raise
        finally:
            session.queue = None
        if not steps:
            raise self._mistake_in(self._actions[name], "has returned without sending a transaction: let it send at least one each time")
        return steps

    def mistake_at(self, step: Step, problem: str) -> UserFileError:
        """Return the error for a problem with one of an action's transactions."""
        return UserFileError(f"{self.path}, line {step.line}: {problem}" if step.line else f"{self.path}: {problem}")

    def _running_line(self) -> int:
        """Return the innermost line of the file on the stack, or 0 if the action is imported from another file."""
        frame: FrameType | None = sys._getframe()
        while frame is not None and frame.f_code.co_filename != self._location:
            frame = frame.f_back
        return 0 if frame is None else frame.f_lineno

    def _function(self, module: ModuleType, name: str, parameters: Sequence[str]) -> Callable[..., object]:
        wanted = f"def {name}({', '.join(parameters)})"
        function: Callable[..., object] | None = getattr(module, name, None)
        if not callable(function):
            raise UserFileError(f"{self.path} has no function {name}: add `{wanted}`")
        if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function):
            raise self._mistake_in(function, f"must be a plain function: write `{wanted}`, without `async` or `yield`")
        try:
            inspect.signature(function).bind(*parameters)
        except TypeError:
            raise self._mistake_in(function, f"must take {len(parameters)} arguments: write `{wanted}`") from None
        return function

    def _mistake_in(self, function: Callable[..., object], problem: str) -> UserFileError:
        code = getattr(function, "__code__", None)
        line = f", line {code.co_firstlineno}" if code is not None and code.co_filename == self._location else ""
        return UserFileError(f"{self.path}{line}: {getattr(function, '__name__', 'a function')} {problem}")

    def _shares(self, weights: Any) -> dict[str, float]:
        example = "{" + ", ".join(f'"{name}": 1' for name in self._actions) + "}"
        is_complete = isinstance(weights, dict) and set(weights) == set(self._actions)
        if not is_complete or not all(isinstance(weight, int | float) and 0 <= weight < math.inf for weight in weights.values()):
            raise UserFileError(f"{self.path}: WEIGHTS must give each action a number that is not negative, as in {example}")
        total = sum(weights.values())
        if not total:
            raise UserFileError(f"{self.path}: all WEIGHTS are 0: give at least one action a positive weight")
        return {name: weights[name] / total for name in self._actions if weights[name]}

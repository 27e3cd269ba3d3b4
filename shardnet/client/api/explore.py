"""The records that a test kit and `shardnet dev` exchange during `explore` (docs/contributing/decisions/explore.md).

    dev_beginExploring(Scenario) -> the session's id
    dev_continueExploring(id, task number?, Answer?) -> Reply
    dev_guardExploring(id) -> whether the session lasts
    dev_endExploring(id) -> Result

A kit calls `dev_continueExploring` until a reply has a result. It calls `dev_endExploring` only to stop early.
"""

from __future__ import annotations

from typing import Literal

import msgspec

VERSION = 1
"""Raise this together with the kit's explore.js whenever a record changes. Projects hold their own copy of the kit."""
Mistake = Literal["not_awaited", "generator", "function", "false_entry", "zero", "no_asserts"]
"""Something that a step or check has returned or left undone, and through which the test checks less than it seems to."""


class Record(msgspec.Struct, frozen=True, rename="camel"):
    """The base of all records. JSON has their fields in camel case."""


class ListedStep(Record, frozen=True):
    """A step without its function."""

    name: str
    shard: object = None


class User(Record, frozen=True):
    """A user, whose steps run in their listed sequence."""

    name: str
    steps: tuple[ListedStep, ...]


class Scenario(Record, frozen=True):
    """A call of `explore`, without its functions."""

    version: int
    language: Literal["python", "javascript"]
    """Decides how a report spells the options."""
    users: tuple[User, ...]
    recover: tuple[ListedStep, ...]
    has_always: bool
    has_invariant: bool
    options: dict[str, object]
    """All other options, as the test has spelled them. `dev` validates them and knows their defaults."""
    explorer: str | None = None
    """The explorer's URL, for the report."""


class ClosureTask(Record, frozen=True, tag="closure", tag_field="type"):
    """Run a step or a check. The recovery counts as a further user."""

    kind: Literal["step", "always", "invariant"]
    user: int = 0
    step: int = 0
    keeps_error: bool = True
    """Whether the result may refer to this task's error. A kit always keeps an error that stops the search."""


class NameTask(Record, frozen=True, tag="name", tag_field="type"):
    """Describe a contract, its call data or its revert data. Only the test knows some ABIs."""

    kind: Literal["contract", "function", "error"]
    shard: int
    address: str
    data: str = "0x"


class TraceTask(Record, frozen=True, tag="trace", tag_field="type"):
    """Return the call tree of a transaction, message or job."""

    hash: str


Task = ClosureTask | NameTask | TraceTask


class Raised(Record, frozen=True):
    """An error of a step or check. The error itself stays in the kit, under the number of its task."""

    message: str
    """The error's type and its text."""
    assertion: int = 0
    """A number that is equal for errors of one type from the same line."""
    location: str | None = None
    """The file name and line in the test."""
    stops: bool = False
    """Whether the error ends the whole search, as a timeout does."""


class Answer(Record, frozen=True):
    """The result of a task. An empty one means that a closure has passed, or that the kit knows no name or tree."""

    raised: Raised | None = None
    revert: str | None = None
    """The reason, if a step has reverted."""
    mistake: Mistake | None = None
    has_waited: bool = True
    """False if an asynchronous step has returned without waiting for anything."""
    text: str | None = None
    """A name or a call tree."""


class Coverage(Record, frozen=True):
    """The fields of the kits' `Exploration`."""

    orders: int
    is_complete: bool
    summary: str
    orders_estimate: int | None = None
    delay_bound: int | None = None
    states: int | None = None
    outcomes: int | None = None


class FailedOrder(Record, frozen=True):
    """The fields of the kits' `OrderFailed`."""

    report: str
    lines: tuple[str, ...]
    left_out: tuple[str, ...]
    replay: str


class Result(Record, frozen=True):
    """The end of a session. The test passes if this has a coverage, but no failed order."""

    coverage: Coverage | None = None
    failed: FailedOrder | None = None
    problem: str | None = None
    """Why nothing is proven, although no order has failed."""
    is_bad_option: bool = False
    """Whether the problem is an invalid argument."""
    cause: int | None = None
    """The number of the task whose error has failed the order, or has stopped the search."""
    note: str = ""
    """The order during which an error has stopped the search."""
    cautions: tuple[str, ...] = ()


class Reply(Record, frozen=True):
    """Has the next task or the result, or neither if the search is still busy."""

    number: int = 0
    task: Task | None = None
    result: Result | None = None
    progress: str = ""

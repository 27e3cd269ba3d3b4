"""Loads the interpreter once per process."""

from __future__ import annotations

import threading
from contextlib import suppress
from dataclasses import dataclass
from functools import cache

from shard.engine.native.loading.cache import installed_folder, user_folder
from shard.engine.native.loading.compiling import compile_in_child
from shard.engine.native.loading.key import current_key
from shard.engine.native.loading.linking import Resume, check_system, link
from shard.engine.native.loading.problems import REINSTALL, NativeUnavailable, warn_once

_LOADING = threading.Lock()


@dataclass
class Compilation:
    """The state of this process's compilation of the interpreter, for messages to the user."""

    has_started: bool = False
    cache_problem: str | None = None
    """A sentence with a remedy, if the result could not be cached."""


COMPILATION = Compilation()


def load_interpreter() -> Resume | None:
    """Return the interpreter's entry point, or None if native code cannot run in this process.

    The first call may take seconds, and logs a warning if it fails. Other threads wait for it. Later calls are cheap.
    """
    with _LOADING:
        is_first = not _outcome.cache_info().currsize
        outcome = _outcome()
    if not isinstance(outcome, str):
        return outcome
    if is_first:
        warn_once(outcome)
    return None


def preload_interpreter() -> str | None:
    """Load the interpreter in advance. Return None, or the reason why it cannot run, which the caller must pass to `warn_once`."""
    with _LOADING:
        outcome = _outcome()
    return outcome if isinstance(outcome, str) else None


@cache
def _outcome() -> Resume | str:
    try:
        return _load()
    except NativeUnavailable as problem:
        return str(problem)
    except Exception as error:  # py-evm gives the same results, so no failure here should stop a node.
        return f"loading the interpreter failed ({error!r}): {REINSTALL}"


def _load() -> Resume:
    check_system()
    key = current_key()
    has_bad_entry = False
    for folder in (installed_folder(), user_folder()):
        if (code := folder.read(key)) is not None:
            with suppress(NativeUnavailable):
                return checked(code)
            has_bad_entry = True
    COMPILATION.has_started = True
    resume = checked(compile_in_child(ignores_cache=has_bad_entry))
    if user_folder().read(key) is None:
        COMPILATION.cache_problem = (
            f"every start compiles the EVM again, because {user_folder().path} cannot store it: "
            "make that a folder that only you can write to, or set XDG_CACHE_HOME to another absolute path"
        )
    return resume


def checked(code: bytes) -> Resume:
    """Link `code`, and return its entry point. Raise NativeUnavailable if it gives a wrong answer."""
    # Imported late: a node imports this module without py-evm, and the host imports this module.
    from shard.engine.native.loading.known_answers import check_answers

    resume = link(code)
    check_answers(resume)
    return resume

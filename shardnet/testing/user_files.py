"""Runs a Python file that a user gives to a command, and reports a mistake in it as one sentence with the file and line."""

from __future__ import annotations

import hashlib
import os
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType

from primitives.errors import UserError


class UserFileError(UserError):
    """Raised for a mistake in a user's file. The message starts with the file's path."""


def load_file(path: Path) -> ModuleType:
    """Run a Python file, and return it as a new module. Raise UserFileError if it cannot be read, or if its code fails.

    The file can import the modules beside it. Its folder goes last on `sys.path`, so that it hides no installed module.
    """
    try:
        source = path.read_bytes()
    except OSError as error:
        raise UserFileError(f"{path} cannot be read ({error.strerror}): give the path of a Python file") from error
    location = path.resolve()
    if str(location.parent) not in sys.path:
        sys.path.append(str(location.parent))
    # Dataclasses look their module up by name. A name made from the file's stem could replace an installed module.
    module = ModuleType(f"shardnet_user_file_{hashlib.sha256(os.fsencode(location)).hexdigest()[:16]}")
    module.__file__ = str(location)
    sys.modules[module.__name__] = module
    try:
        code = compile(source, location, "exec", dont_inherit=True)
    except (SyntaxError, ValueError) as error:
        line = getattr(error, "lineno", None)
        place = f"{path}, line {line}" if line else str(path)
        raise UserFileError(f"{place}: {type(error).__name__}: {error.args[0]}") from error
    with blaming(path):
        exec(code, vars(module))
    return module


@contextmanager
def blaming(path: Path) -> Iterator[None]:
    """Replace an exception that passed through the code of the file at `path` with a UserFileError that gives its innermost line there.

    Other exceptions pass unchanged, and so do Ctrl-C and a closed output. A UserError keeps its exit code. `sys.exit()` counts as a
    mistake, because the command would otherwise end without a result, and perhaps with exit code 0.
    """
    location = str(path.resolve())
    try:
        yield
    except (UserFileError, BrokenPipeError):
        raise
    except (Exception, SystemExit) as error:
        lines = [line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_code.co_filename == location]
        if not lines:
            raise
        blamed = UserFileError(f"{path}, line {lines[-1]}: {_describe(error)}")
        if isinstance(error, UserError):
            blamed.exit_code = error.exit_code
            blamed.has_lines = error.has_lines
        raise blamed from error


def _describe(error: BaseException) -> str:
    """Return the message of one of our own errors, or else the exception's type and message on one line."""
    if isinstance(error, UserError):
        return str(error)
    message = " ".join(str(error).split())
    return f"{type(error).__name__}: {message}" if message else type(error).__name__

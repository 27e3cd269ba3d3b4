"""Finds the operator's compilers, and checks that each works and that no source can make it read a file."""

from __future__ import annotations

import json
import os
import re
import tempfile
from collections.abc import Iterable
from pathlib import Path

from node.verification.limits import COMPILERS_MAX, MESSAGE_CHARACTERS_MAX, JobLimits
from node.verification.messages import VerificationError
from node.verification.running import Runner
from primitives.errors import InvalidConfig

_VERSION = re.compile(r"(\d+)\.(\d+)\.(\d+)(?:-[\w.]+)?\+commit\.[0-9a-f]{8}", re.ASCII)
_FIRST_WITH_CALLBACK_FLAG = (0, 8, 22)
"""Older versions lack `--no-import-callback`. They read at most their working folder, which is empty."""
_CHECK_LIMITS = JobLimits(wall_seconds_max=120)
_REMEDY = "name solc itself, or lib/shardnet-kit/solc.cjs of a project that has the npm package solc"


def find_compilers(paths: Iterable[Path]) -> dict[str, Path]:
    """Return the programs at `paths`, or in those folders, by version. Raise `InvalidConfig` if one is unsuitable."""
    programs: list[Path] = []
    for path in paths:
        found = programs_at(path.absolute())
        if not found:
            raise InvalidConfig("", f"the folder {path} has no compiler: add a program with solc in its name, or name another path")
        programs += found
    if len(programs) > COMPILERS_MAX:
        raise InvalidConfig("", f"there are over {COMPILERS_MAX} compilers: name only those that your users need")
    return {_check(program): program for program in programs}


def compile_command(program: str, version: str) -> list[str]:
    """Return the command that compiles standard JSON input without importing files."""
    parts = _VERSION.fullmatch(version)
    assert parts is not None
    has_flag = tuple(map(int, parts.groups())) >= _FIRST_WITH_CALLBACK_FLAG
    return [program, "--standard-json", *(["--no-import-callback"] if has_flag else [])]


def plain_line(text: str) -> str:
    """Return the start of a compiler's message as one line of printable ASCII."""
    return re.sub(r"[^ -~]+", " ", text[:MESSAGE_CHARACTERS_MAX]).strip(" .")


def programs_at(path: Path) -> list[Path]:
    """Return a file, or a folder's files with `solc` in their names. So naming a folder such as /usr/bin runs no other program."""
    try:
        if not path.is_dir():
            return [path]
        return sorted(file for file in path.iterdir() if "solc" in file.name and not file.name.startswith(".") and not file.is_dir())
    except OSError as error:
        raise _unsuitable(path, f"cannot be read ({error.strerror})", "let the node's user read it") from error


def _check(program: Path) -> str:
    """Return a suitable compiler's version."""
    if not os.path.exists(program):
        raise _unsuitable(program, "does not exist", "correct the path")
    if not os.access(program, os.X_OK):
        raise _unsuitable(program, "is not executable", "run chmod a+rx on it")
    runner = Runner(_CHECK_LIMITS)
    try:
        printed = runner.run([str(program), "--version"], with_errors=True).decode(errors="replace")
        version = _VERSION.search(printed)
        if version is None:
            raise _unsuitable(program, f'printed "{plain_line(printed)}" instead of a version of solc')
        _check_imports(runner, program, version[0])
    except OSError as error:
        raise _unsuitable(program, f"cannot be run ({error.strerror})", "use a build for this system and processor") from error
    except VerificationError as error:
        raise _unsuitable(program, "did not finish a trial run") from error
    return version[0]


def _check_imports(runner: Runner, program: Path, version: str) -> None:
    """Compile a source that imports a valid file from the disk, which must fail. Some wrappers of solc would read any file."""
    with tempfile.NamedTemporaryFile(suffix=".sol") as file:
        file.write(b"contract Outside {}")
        file.flush()
        request = {"language": "Solidity", "sources": {"Trial.sol": {"content": f"import {json.dumps(file.name)};"}}}
        output = runner.run(compile_command(str(program), version), json.dumps(request).encode())
    try:
        errors = [error["message"] for error in json.loads(output).get("errors", ()) if error["severity"] == "error"]
    except (ValueError, AttributeError, LookupError, TypeError) as error:
        raise _unsuitable(program, "does not work with --standard-json") from error
    if not any(Path(file.name).name in message for message in errors):
        raise _unsuitable(program, "imports files from the disk, so a submission could read the node's keys")


def _unsuitable(program: Path, problem: str, remedy: str = _REMEDY) -> InvalidConfig:
    return InvalidConfig("", f"the compiler {program} {problem}: {remedy}")

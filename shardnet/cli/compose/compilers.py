"""Selects the compilers that run in a container (docs/reference/compose-settings.md#compilers).

All nodes mount the same folder, so one unusable file would stop the whole network at its next restart. It only causes a warning.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from pathlib import Path

from node.verification.compilers import find_compilers, programs_at
from node.verification.limits import COMPILERS_MAX
from primitives.errors import UserError


def usable_compilers(paths: Iterable[Path], warn: Callable[[str], None]) -> tuple[Path, ...]:
    """Return the working compilers among `paths` and in its folders. Call `warn` for each of the others."""
    usable: list[Path] = []
    for path in dict.fromkeys(file for each in paths for file in _files(each, warn)):
        if problem := _problem(path) if len(usable) < COMPILERS_MAX else f"a node takes only {COMPILERS_MAX}: remove some":
            warn(f"the compiler {path} is ignored, because {problem}")
        else:
            usable.append(path)
    return tuple(usable)


def _files(path: Path, warn: Callable[[str], None]) -> list[Path]:
    try:
        return programs_at(path)
    except UserError:
        warn(f"the compilers in {path} cannot be read: see docs/reference/compose-settings.md#file-permissions")
        return []


def _problem(path: Path) -> str | None:
    """Return why a file cannot serve as a compiler, with the remedy, or None if it can."""
    if not os.path.isfile(path):
        return "the container has no such file: copy it into docker/compilers, or into your COMPOSE_COMPILERS_DIR"
    if not os.access(path, os.X_OK):
        return "the nodes may not run it: allow that with chmod a+rx"
    try:
        find_compilers([path])
    except UserError as error:
        # The error's own remedy may need Node.js, which the image lacks.
        cause = str(error).rpartition(": ")[0].replace(f"the compiler {path}", "it")
        return f"{cause}: download the static build for Linux on {os.uname().machine}"
    return None

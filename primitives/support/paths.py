"""Paths as users type them."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path


def typed_path(text: str | Path) -> Path:
    """Return a path with a leading `~` or `~user` expanded. No shell does that after `=` or `@`, in quotes, or in a settings file.

    As in a shell, `./~` and the name of an unknown user stay literal. They become absolute, so that no later reader expands them.
    """
    path = Path(text)
    if str(text).startswith("~"):
        with suppress(RuntimeError, ValueError):
            path = path.expanduser()
    return path.absolute() if str(path).startswith("~") else path


def setting_path(folder: Path, text: str) -> Path:
    """Return the path that a settings file in `folder` gives as `text`."""
    if text.startswith("~"):
        with suppress(RuntimeError, ValueError):
            return Path(text).expanduser()
    return folder / text

"""Paths as users type them."""

from __future__ import annotations

from pathlib import Path

from primitives.errors import InvalidConfig


def typed_path(text: str | Path) -> Path:
    """Return a path with a leading `~` or `~user` expanded. No shell does that after `=` or `@`, in quotes, or in a settings file.

    As in a shell, `./~` and the name of an unknown user stay literal. They become absolute, so that no later reader expands them.
    """
    path = setting_path(Path(), str(text))
    return path.absolute() if str(path).startswith("~") else path


def setting_path(folder: Path, text: str) -> Path:
    """Return the path that a settings file in `folder` gives as `text`.

    Raise `InvalidConfig` if the path also exists with a literal `~`, because expanding it would hide the data that is stored there.
    """
    literal = folder / text
    if not text.startswith("~"):
        return literal
    try:
        expanded = Path(text).expanduser()
    except (RuntimeError, ValueError):
        return literal
    if _is_other_file(literal, expanded):
        problem = f"{text} stands for {expanded}, but {literal.absolute()} exists and may hold your data"
        raise InvalidConfig("", f"{problem}: write the full path of the one that you mean")
    return expanded


def _is_other_file(path: Path, other: Path) -> bool:
    """Return whether `path` exists and differs from `other`. A path that cannot be examined counts as missing."""
    try:
        return path.exists() and path.resolve() != other.resolve()
    except (OSError, RuntimeError):
        return False

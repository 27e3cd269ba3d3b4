"""Explains an import that fails because a project has a module with the name of one of our packages. It imports none of those."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

PACKAGES = ("primitives", "consensus", "shard", "p2p", "node")


@contextmanager
def naming_hidden_packages(error_of: Callable[[str], BaseException]) -> Iterator[None]:
    """Replace an ImportError that a project's own module causes with `error_of(sentence)`.

    Such a module is no error in itself. Tests never import `node`, for example, so their project may have its own.
    """
    __tracebackhide__ = True
    try:
        yield
    except ImportError as error:
        package = (error.name or "").partition(".")[0]
        path = _foreign_path(package)
        if path is None:
            raise
        raise error_of(f"{path!r} hides shardnet's package {package}: rename it, or move it into a package of your own") from None


def _foreign_path(package: str) -> str | None:
    """Return the file or folder that was imported in place of one of our packages, if any."""
    module = sys.modules.get(package) if package in PACKAGES else None
    path: str | None = next(iter(getattr(module, "__path__", ())), getattr(module, "__file__", None))
    own = os.path.join(os.path.dirname(os.path.dirname(__file__)), package)
    return path if path and os.path.realpath(path) != os.path.realpath(own) else None

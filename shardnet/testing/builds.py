"""Warns a test that uses a contract whose build is out of date."""

from __future__ import annotations

import sys
import warnings
from types import FrameType

from shardnet.client import abis
from shardnet.client.abis.freshness import stale_warning


class StaleBuildWarning(UserWarning):
    """Issued when a source has changed since its contract was compiled.

    To make such tests fail, run `pytest -W error::shardnet.testing.StaleBuildWarning`.
    """


def warn_if_stale(*contracts: abis.Contract) -> None:
    """Issue a StaleBuildWarning for the first of `contracts` that is out of date. It points at the caller's line outside this package."""
    __tracebackhide__ = True
    warning = next(filter(None, map(stale_warning, contracts)), None)
    if warning is None:
        return
    frame: FrameType | None = sys._getframe()
    level = 1
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
        level += 1
    warnings.warn(warning, StaleBuildWarning, stacklevel=level)

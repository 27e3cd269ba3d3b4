"""Fails a test that uses a contract whose build is provably out of date, and warns if that is only suspected."""

from __future__ import annotations

import sys
import warnings
from pathlib import Path
from types import FrameType

from shardnet.client.abis import Contract, lookup
from shardnet.client.abis.freshness import Staleness, find_staleness


class StaleBuildWarning(UserWarning):
    """Issued when a build may be out of date, for example because a Vyper source is newer than its artifact.

    A build that is provably out of date raises UserError instead. To make a suspected one fail too, run
    `pytest -W error::shardnet.testing.StaleBuildWarning`.
    """


def read_artifact(artifact: str | Path, folder: Path = Path()) -> Contract:
    """Load a compiled contract from the project in `folder`. `artifact` is a contract name, a file path, or `FILE:NAME`.

    If the project has no contract of that name, the name may be that of a library contract, such as "split".
    Raise UserError if the build is provably out of date.
    """
    __tracebackhide__ = True
    contract = lookup.read_artifact(artifact, folder)
    _reject_proven(find_staleness(contract))
    return contract


def check_builds(*contracts: Contract) -> None:
    """Raise NotDeployable if one of `contracts` is provably out of date. Otherwise warn of the first that may be.

    The warning points at the caller's line outside this package.
    """
    __tracebackhide__ = True
    findings = list(filter(None, map(find_staleness, contracts)))
    if not findings:
        return
    for finding in findings:
        _reject_proven(finding)
    frame: FrameType | None = sys._getframe()
    level = 1
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
        level += 1
    warnings.warn(findings[0].sentence, StaleBuildWarning, stacklevel=level)


def _reject_proven(finding: Staleness | None) -> None:
    __tracebackhide__ = True
    if finding is not None and finding.is_proven:
        raise lookup.NotDeployable(finding.sentence)

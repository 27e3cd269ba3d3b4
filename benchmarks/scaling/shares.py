"""Limits groups of processes to a share of one CPU each, using Linux control groups (version 1 or 2)."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from primitives.errors import UserError

PERIOD_US = 20_000
"""Period of the CPU quota. A group that exhausts its quota waits for the next, so a short period resembles a slow CPU."""
SHARE_MIN = 0.05
"""Smallest possible CPU share, because the kernel accepts no quota below 1,000 us per period."""
WEIGHT_V1 = 262_144
"""The highest scheduling weight that cgroup version 1 accepts, so that other programs hardly delay the nodes."""
WEIGHT_V2 = 10_000
"""The highest scheduling weight that cgroup version 2 accepts, so that other programs hardly delay the nodes."""
DELEGATED = "systemd-run --user --scope -p Delegate=yes"
_MOVES_MAX = 10
_OWN_LEAF = "shardnet-bench"


@dataclass(frozen=True, slots=True)
class ControlGroup:
    """A control group in which child groups can be created."""

    folder: Path
    is_version_2: bool
    is_own: bool = False
    """Whether this process is in the group. Version 2 then requires moving it to a child group before limits can be set."""

    def make(self, name: str) -> Path:
        """Create and return the parent control group for one benchmark run."""
        if self.is_own and self.is_version_2:
            leaf = self.folder / _OWN_LEAF
            leaf.mkdir(exist_ok=True)
            (leaf / "cgroup.procs").write_text(str(os.getpid()))
        group = self.folder / name
        if self.is_version_2:
            (self.folder / "cgroup.subtree_control").write_text("+cpu")
        group.mkdir()
        if self.is_version_2:
            (group / "cgroup.subtree_control").write_text("+cpu")
            (group / "cpu.weight").write_text(str(WEIGHT_V2))
        else:
            (group / "cpu.shares").write_text(str(WEIGHT_V1))
        return group

    def limit(self, group: Path, share: float) -> None:
        """Limit a control group to this share of one CPU."""
        quota = round(share * PERIOD_US)
        if self.is_version_2:
            (group / "cpu.max").write_text(f"{quota} {PERIOD_US}")
        else:
            (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
            (group / "cpu.cfs_quota_us").write_text(str(quota))


def find_control_groups(mounts: str, groups: str, own_process: int) -> Iterator[ControlGroup]:
    """Yield the control groups in which CPU-limited groups could be created, best first.

    `mounts` and `groups` are the contents of /proc/self/mounts and /proc/self/cgroup. `own_process` is this process's id.
    """
    own = {controller: path for _, names, path in (line.split(":", 2) for line in groups.splitlines()) for controller in names.split(",")}
    for line in mounts.splitlines():
        _, at, kind, options = line.split()[:4]
        root = Path(at)
        if kind == "cgroup" and "cpu" in options.split(","):
            yield ControlGroup(root, is_version_2=False)
            yield ControlGroup(root / own.get("cpu", "/").lstrip("/"), is_version_2=False)
        elif kind == "cgroup2" and "cpu" in _words(root / "cgroup.controllers"):
            yield ControlGroup(root, is_version_2=True)
            mine = root / own.get("", "/").lstrip("/")
            if "cpu" in _words(mine / "cgroup.controllers") and _words(mine / "cgroup.procs") == [str(own_process)]:
                yield ControlGroup(mine, is_version_2=True, is_own=True)


def _words(path: Path) -> list[str]:
    try:
        return path.read_text().split()
    except OSError:
        return []


def _members(group: Path) -> list[int]:
    return [int(word) for word in _words(group / "cgroup.procs")]


class Shares:
    """Limits several groups of processes to the same CPU share each."""

    def __init__(self, place: ControlGroup, group: Path, share: float) -> None:
        self._place = place
        self._group = group
        self._share = share

    @classmethod
    @contextmanager
    def of(cls, share: float) -> Iterator[Shares]:
        """Create a control group for the duration of the `with` block, or raise `UserError`. Nothing is limited until `apply`."""
        place, group = _make_group(f"shardnet-bench-{os.getpid()}")
        shares = cls(place, group, share)
        try:
            yield shares
        finally:
            shares.lift()
            with suppress(OSError):  # Still in use if a network did not stop.
                group.rmdir()

    def apply(self, members: Sequence[Callable[[], Sequence[int]]]) -> None:
        """Limit each group of processes, given as a function that lists them. Children started later join their parent's group."""
        for number, processes in enumerate(members):
            group = self._group / str(number)
            group.mkdir()
            self._place.limit(group, self._share)
            _move(processes, group)

    def lift(self) -> None:
        """Remove all CPU limits."""
        for group in [path for path in self._group.iterdir() if path.is_dir()]:
            _move(partial(_members, group), self._place.folder / self._fallback_group)
            with suppress(OSError):
                group.rmdir()

    @property
    def _fallback_group(self) -> str:
        return _OWN_LEAF if self._place.is_own and self._place.is_version_2 else "."


def _make_group(name: str) -> tuple[ControlGroup, Path]:
    for place in find_control_groups(Path("/proc/self/mounts").read_text(), Path("/proc/self/cgroup").read_text(), os.getpid()):
        with suppress(OSError):
            return place, place.make(name)
    raise UserError(
        f"cannot create the control groups (cgroups) that limit each node's CPU: run as root, or prefix the command with `{DELEGATED}`"
    )


def _move(processes: Callable[[], Sequence[int]], group: Path) -> None:
    """Move processes into a control group, including any children that they start meanwhile."""
    moved: set[int] = set()
    for _ in range(_MOVES_MAX):
        new = set(processes()) - moved
        if not new:
            return
        for process in new:
            with suppress(ProcessLookupError):
                (group / "cgroup.procs").write_text(str(process))
        moved |= new

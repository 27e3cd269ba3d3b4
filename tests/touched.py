"""`make areas SINCE=COMMIT`: prints the areas of the release suite that the changes since a commit touch, one per line."""

import argparse
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from tests.areas import AREAS, area_of, suite_of

ROOT = Path(__file__).parents[1]
SHARED_BY_ALL_TESTS = ("tests/areas.py", "tests/conftest.py", "tests/leaks.py", "tests/needs.py", "tests/ports.py", "tests/waiting.py")


def changed_files(root: Path, commit: str) -> list[str]:
    """Return the files that differ from `commit`, including uncommitted, new and deleted ones."""
    changed = ["diff", "--name-only", "--no-renames", "-z", f"{commit}^{{commit}}", "--"]
    new = ["ls-files", "--others", "--exclude-standard", "-z"]
    outputs = [subprocess.run(["git", *each], cwd=root, capture_output=True, text=True, check=True).stdout for each in (changed, new)]
    return [name for name in "".join(outputs).split("\0") if name]


def _areas_of_test_file(path: str) -> set[str]:
    if path in SHARED_BY_ALL_TESTS:
        return set(AREAS)
    file = ROOT / path
    if file.name.startswith("test_"):
        text = file.read_text() if file.is_file() else ""
        markers = [marker for marker in ("long", "real_time") if f"mark.{marker}" in text]
        return {suite_of(path, chosen) for chosen in ((), *zip(markers))} & set(AREAS)
    # Any test in or below the folder may use a supporting file.
    folder = f"{PurePosixPath(path).parent}/"
    if folder == "tests/":
        return set()
    below = {name for name, area in AREAS.items() if any(prefix.startswith(folder) for prefix in area.tests)}
    return (below | {area_of(path)}) & set(AREAS)


def touched_areas(paths: Iterable[str]) -> list[str]:
    """Return the areas that changes to `paths` call for, in the order in which they run."""
    touched: set[str] = set()
    for path in paths:
        touched |= {name for name, area in AREAS.items() if path.startswith(area.sources)}
        if path.startswith("tests/"):
            touched |= _areas_of_test_file(path)
    return [name for name in AREAS if name in touched]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", nargs="?", help="without a commit, print all areas")
    commit = parser.parse_args().commit
    try:
        areas = list(AREAS) if commit is None else touched_areas(changed_files(ROOT, commit))
    except subprocess.CalledProcessError:
        print(f"git does not know the commit {commit}: name a branch, a tag or a hash from git log", file=sys.stderr)
        return 2
    if not areas:
        print(f"the changes since {commit} touch no area, so .ci/run is enough", file=sys.stderr)
    for area in areas:
        print(area)
    return 0


if __name__ == "__main__":
    sys.exit(main())

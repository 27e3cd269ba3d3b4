"""`make areas SINCE=COMMIT`: prints the areas of the release suite that the changes since a commit touch, one per line."""

import argparse
import re
import subprocess
import sys
from collections.abc import Iterable
from functools import cache
from pathlib import Path, PurePosixPath

from tests.areas import AREAS, RELEASE_MARKERS, area_of, suite_of

ROOT = Path(__file__).parents[1]
IMPORT = re.compile(r"^ *from ((?:tests|benchmarks)[\w.]*) import (\([^)]*\)|.*)", re.MULTILINE)
PAGE = re.compile(r'"(docs/[\w/-]+\.md)"')


def changed_files(root: Path, commit: str) -> list[str]:
    """Return the files that differ from `commit`, including uncommitted, new and deleted ones."""
    changed = ["diff", "--name-only", "--no-renames", "-z", f"{commit}^{{commit}}", "--"]
    new = ["ls-files", "--others", "--exclude-standard", "-z"]
    outputs = [subprocess.run(["git", *each], cwd=root, capture_output=True, text=True, check=True).stdout for each in (changed, new)]
    return [name for name in "".join(outputs).split("\0") if name]


def suites_of_file(path: str) -> set[str | None]:
    """Return the suites in which a test file may have tests, judged by the markers that it mentions."""
    file = ROOT / path
    text = file.read_text() if file.is_file() else ""
    markers = [[marker] for marker in ("long", *RELEASE_MARKERS) if f"mark.{marker}" in text]
    return {suite_of(path, chosen) for chosen in ([], *markers)}


@cache
def _references() -> dict[str, set[str]]:
    """Return the paths that each Python file under tests/ imports, and the pages of the manual that it names."""
    references = {}
    for file in ROOT.glob("tests/**/*.py"):
        text = file.read_text()
        modules = set()
        for module, names in IMPORT.findall(text):
            modules |= {module, *(f"{module}.{name}" for name in re.findall(r"\w+", names))}
        references[file.relative_to(ROOT).as_posix()] = {f"{module.replace('.', '/')}.py" for module in modules} | set(PAGE.findall(text))
    return references


def _with_users(paths: set[str]) -> set[str]:
    """Return `paths` and all files under tests/ that use one of them, directly or through others."""
    users = {path for path, references in _references().items() if references & paths}
    return paths if users <= paths else _with_users(paths | users)


def _areas_of_folder(path: str) -> set[str | None]:
    """Return the areas of the tests that may use a file without importing it: those in or below its folder."""
    folder = f"{PurePosixPath(path).parent}/"
    return {area_of(path)} | {name for name, area in AREAS.items() if any(prefix.startswith(folder) for prefix in area.tests)}


def touched_areas(paths: Iterable[str]) -> list[str]:
    """Return the areas that changes to `paths` call for, in the order in which they run."""
    changed = set(paths)
    touched = {name for name, area in AREAS.items() if any(path.startswith(area.sources) for path in changed)}
    for path in _with_users(changed):
        name = PurePosixPath(path).name
        if path.startswith("tests/") and name.startswith("test_"):
            touched |= suites_of_file(path)
        elif path.startswith("tests/") and (name == "conftest.py" or (path in changed and path.count("/") > 1)):
            touched |= _areas_of_folder(path)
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
        print(f"the changes since {commit} touch no area of the release suite", file=sys.stderr)
    for area in areas:
        print(area)
    return 0


if __name__ == "__main__":
    sys.exit(main())

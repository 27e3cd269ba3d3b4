"""Checks of the repository itself: file and function sizes, package layout, pins and forbidden text."""

import ast
import re
import subprocess
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from shard.engine.native.loading.linking import PLATFORMS

ROOT = Path(__file__).parent.parent
PACKAGES = ("primitives", "consensus", "shard", "p2p", "node", "shardnet")
FILE_LINES_MAX = 500
FUNCTION_LINES_MAX = 70
# libp2p installs these as top-level packages, so ours would be shadowed or shadow them.
NAMES_TAKEN = {"examples", "interop", "stubs", "newsfragments"}
FOLDERS_WITHOUT_CODE = ("docker", "docs")


def tracked() -> list[Path]:
    """Return the files that git tracks or would add, excluding ignored ones."""
    listed = subprocess.run(
        ["git", "-c", f"safe.directory={ROOT}", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        check=True,
        capture_output=True,
        text=True,
    )
    return sorted(path for name in listed.stdout.split("\0") if name and (path := ROOT / name).is_file())


TRACKED = tracked()
PYTHON = [path for path in TRACKED if path.suffix == ".py"]
TEXT_SUFFIXES = {"", ".py", ".pyi", ".md", ".toml", ".yml", ".yaml", ".sh", ".in", ".lock", ".vy", ".json", ".txt", ".cfg"}
TEXT = [path for path in TRACKED if path.suffix in TEXT_SUFFIXES and path != Path(__file__)]


def name(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def functions(tree: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    return (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))


def test_file_discovery_finds_every_package() -> None:
    assert {path.parts[0] for path in (p.relative_to(ROOT) for p in PYTHON)} >= {*PACKAGES, "tests"}


def test_files_stay_within_the_line_limit() -> None:
    long = {name(path): lines for path in PYTHON if (lines := len(path.read_text().splitlines())) > FILE_LINES_MAX}
    assert not long


def test_functions_stay_within_the_line_limit() -> None:
    long = {
        f"{name(path)}:{node.name}": lines
        for path in PYTHON
        for node in functions(ast.parse(path.read_text()))
        if (lines := (node.end_lineno or 0) - node.lineno + 1) > FUNCTION_LINES_MAX
    }
    assert not long


FORBIDDEN = {
    "a package registry": r"(?:pypi|pythonhosted|npmjs)\.(?:org|com|io)|--(?:(?:extra-)?index-url|find-links|trusted-host)[ =]",
    "a path of one machine": r"(?<![\w.$}])/(?:work|opt/wheels|opt/pypi|root|home)/",
    "unfinished work": r"\b(?:TODO|FIXME|XXX|HACK)\b",
}


@pytest.mark.parametrize("what", FORBIDDEN)
def test_tracked_text_contains_no_forbidden_pattern(what: str) -> None:
    pattern = re.compile(FORBIDDEN[what])
    found = [
        f"{name(path)}:{number}: {line.strip()[:100]}"
        for path in TEXT
        for number, line in enumerate(path.read_text().splitlines(), 1)
        if pattern.search(line)
    ]
    assert not found


def test_only_tests_call_urlopen() -> None:
    """It sends even loopback requests to `HTTP_PROXY`. Use `http.client`, or an opener with an empty `ProxyHandler`."""
    assert [name(path) for path in TEXT if not path.is_relative_to(ROOT / "tests") and "urlopen(" in path.read_text()] == []


def test_lock_files_hold_pins_and_hashes_only() -> None:
    locks = [path for path in TRACKED if path.suffix == ".lock"]
    assert locks
    pin_or_hash = r"[a-z0-9.-]+==\S+(?: ; [\w .*'()<>=!]+)? \\|    --hash=sha256:[0-9a-f]{64}(?: \\)?"
    for path in locks:
        lines = [line for line in path.read_text().splitlines() if line and not line.lstrip().startswith("#")]
        assert all(re.fullmatch(pin_or_hash, line) for line in lines), name(path)
        assert not re.search(r"\w+:/|(?<![\w-])/[a-z]", path.read_text()), f"{name(path)} names an address or a path"


def test_direct_requirements_are_pinned() -> None:
    sources = list(ROOT.glob("requirements/*.in"))
    assert sources
    for source in sources:
        wanted = re.findall(r"^[A-Za-z][\w.-]*", source.read_text(), re.MULTILINE)
        lock = source.with_suffix(".lock").read_text()
        missing = [n for n in wanted if not re.search(rf"^{re.escape(n.lower().replace('_', '-'))}==", lock, re.MULTILINE)]
        assert wanted
        assert not missing, source.name


def test_consensus_critical_dependencies_are_pinned() -> None:
    pins = dict(re.findall(r"^([\w.-]+)==([\w.]+)", (ROOT / "requirements/runtime.in").read_text(), re.MULTILINE))
    execution = {"py-evm", "rlp", "trie", "eth-abi", "eth-bloom", "eth-hash", "eth-keys", "eth-utils", "ssz"}
    cryptography = {
        "blake2b-py",
        "ckzg",
        "coincurve",
        "cryptography",
        "gmpy2",
        "py-arkworks-bls12381",
        "py-ecc",
        "pyblst",
        "pycryptodome",
        "safe-pysha3",
    }
    assert pins.keys() >= execution | cryptography
    lock = (ROOT / "requirements/runtime.lock").read_text()
    assert not [package for package, version in pins.items() if f"\n{package}=={version} " not in f"\n{lock}"]


@pytest.mark.parametrize("file", ["requirements/runtime.in", "requirements/runtime.lock"])
def test_each_platform_selects_exactly_one_plyvel_package(file: str) -> None:
    builds = [Requirement(line.rstrip(" \\")) for line in (ROOT / file).read_text().splitlines() if line.startswith("plyvel")]
    forks = ["plyvel-ci", "plyvel-next", "plyvel-next"]
    expected = {("linux", "x86_64"): ["plyvel", "plyvel", "plyvel-next"], ("linux", "aarch64"): forks, ("darwin", "arm64"): forks}
    for (system, machine), names in expected.items():
        for python, package in zip(("3.11", "3.12", "3.13"), names, strict=True):
            values = {"sys_platform": system, "platform_machine": machine, "python_version": python, "python_full_version": f"{python}.1"}
            assert [build.name for build in builds if build.marker.evaluate(values)] == [package]


@pytest.mark.parametrize("file", ["requirements/runtime.in", "requirements/runtime.lock"])
def test_llvmlite_is_required_exactly_where_the_loader_uses_it(file: str) -> None:
    (llvmlite,) = [Requirement(line.rstrip(" \\")) for line in (ROOT / file).read_text().splitlines() if line.startswith("llvmlite")]
    for system, machine in (*PLATFORMS, ("darwin", "x86_64"), ("linux", "riscv64"), ("linux", "armv7l")):
        assert llvmlite.marker.evaluate({"sys_platform": system, "platform_machine": machine}) is ((system, machine) in PLATFORMS)


def test_overridden_packages_are_absent_from_the_lock_file() -> None:
    overridden = re.findall(r"^([\w-]+);", (ROOT / "requirements/overrides.txt").read_text(), re.MULTILINE)
    assert overridden == ["fastecdsa", "grpcio", "miniupnpc"]
    assert not [package for package in overridden if f"\n{package}==" in (ROOT / "requirements/runtime.lock").read_text()]


def test_top_level_packages_exist_and_avoid_reserved_names() -> None:
    packages = {path.parent.name for path in ROOT.glob("*/__init__.py")}
    assert packages >= set(PACKAGES)
    assert not packages & NAMES_TAKEN
    assert not [path for folder in FOLDERS_WITHOUT_CODE for path in (ROOT / folder).rglob("__init__.py")]


@pytest.mark.parametrize("top", [*PACKAGES, "tests"])
def test_every_source_folder_has_an_init_file(top: str) -> None:
    folders = {path.parent for path in PYTHON if path.is_relative_to(ROOT / top)}
    assert not [name(folder) for folder in folders if not (folder / "__init__.py").exists()]


def test_top_level_test_folders_are_named_after_a_source_package_or_a_known_suite() -> None:
    inside = [path.relative_to(ROOT / "tests") for path in PYTHON if path.is_relative_to(ROOT / "tests")]
    folders = {path.parts[0] for path in inside if len(path.parts) > 1}
    others = {"benchmarks", "docker", "kubernetes", "docs", "tools", "conformance", "simulation", "e2e", "network", "released"}
    assert folders <= {*PACKAGES, *others}


def test_no_catch_all_exception_handler_is_empty() -> None:
    """This covers `except Exception: pass` and equivalent forms."""
    found = [
        f"{name(path)}:{node.lineno}"
        for path in PYTHON
        if re.search(r"except\s*:|Exception", text := path.read_text())
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.ExceptHandler) and _catches_all(node.type) and all(_does_nothing(line) for line in node.body)
    ]
    assert not found


def _catches_all(caught: ast.expr | None) -> bool:
    return caught is None or (isinstance(caught, ast.Name) and caught.id in {"Exception", "BaseException"})


def _does_nothing(line: ast.stmt) -> bool:
    if isinstance(line, ast.Return):
        return line.value is None or isinstance(line.value, ast.Constant)
    return isinstance(line, ast.Pass | ast.Continue) or (isinstance(line, ast.Expr) and isinstance(line.value, ast.Constant))


def test_skip_list_entries_refer_to_existing_tests() -> None:
    for entry in tomllib.loads((ROOT / "tests" / "skips.toml").read_text()).get("skip", []):
        assert entry["reason"], entry
        if "test" not in entry:
            assert entry["message"] in (ROOT / entry["source"]).read_text(), entry
            continue
        path, _, function = entry["test"].partition("::")
        assert (ROOT / path).is_file(), entry
        assert not function or f"def {function}(" in (ROOT / path).read_text(), entry

"""The Vyper artefacts match their sources. `make check` compares hashes, and the release suite compiles again."""

import json
import shutil

import pytest

from shard.contracts import build
from shard.contracts.library import FILES


@pytest.fixture
def compiler():
    return build.find_compiler() or pytest.skip("no Vyper compiler: make setup-checks installs it")


@pytest.mark.release
def test_compiling_again_gives_the_same_artefacts(compiler):
    stale = [path.name for path, text in build.compile_all(compiler).items() if path.read_text() != text]
    assert stale == [], "run python -m shard.contracts.build"


@pytest.fixture
def copied(tmp_path, monkeypatch):
    """Let the build work on a copy of shard/contracts, with a compiler that compiles nothing."""
    for name in ("HERE", "LIBRARY", "TRADERS", "EXAMPLES", "HASHES"):
        monkeypatch.setattr(build, name, tmp_path / getattr(build, name).relative_to(build.ROOT))
    shutil.copytree(build.ROOT / "shard/contracts", build.HERE)
    monkeypatch.setattr(build, "ROOT", tmp_path)
    monkeypatch.setattr(build, "find_compiler", lambda: "vyper")
    monkeypatch.setattr(build, "vyper_version", lambda _: "1")
    monkeypatch.setattr(build, "compile_all", lambda _: {})


@pytest.mark.usefixtures("copied")
@pytest.mark.parametrize(("name", "status"), [("outbox", 1), ("token_v1", 1), ("kit/rollup_v2", 1), ("kit/split_v3", 0)])
def test_build_changes_the_code_of_a_library_contract_but_not_frozen_code(name, status, monkeypatch, capsys):
    path = build.HERE / f"{name}.json"
    before = path.read_text()
    changed = json.dumps({key: f"{value}00" if "code" in key else value for key, value in json.loads(before).items()})
    monkeypatch.setattr(build, "compile_all", lambda _: {path: changed})
    assert build.main([]) == status
    assert path.read_text() == (before if status else changed)
    assert capsys.readouterr().err.startswith(f"{name}: networks depend on this code") == bool(status)


def test_every_contract_is_either_frozen_or_in_the_library():
    frozen = {name.removeprefix("kit/") for name in build.FROZEN if name.startswith("kit/")}
    assert frozen | set(FILES.values()) == set(build.LIBRARY_CONTRACTS) == {path.stem for path in build.LIBRARY.glob("*.json")}


@pytest.mark.usefixtures("copied")
def test_check_names_each_changed_source_artefact_and_compiler(monkeypatch, capsys):
    assert build.main([]) == build.main(["--check"]) == 0

    edited = ["build.py", "inbox.json", "kit/new.vyi", "kit/purse.vy"]
    for name in edited:
        (build.HERE / name).write_text("edited")
    (build.HERE / "token.json").unlink()
    monkeypatch.setattr(build, "vyper_version", lambda _: "2")
    assert build.main(["--check"]) == 1
    files = ", ".join(f"shard/contracts/{name}" for name in (*edited, "token.json"))
    assert capsys.readouterr().err.startswith(f"{files}, vyper 1, vyper 2: changed since the last build")

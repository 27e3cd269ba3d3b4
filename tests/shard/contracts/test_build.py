"""The Vyper artefacts match their sources. `make check` compares hashes, and the release suite compiles again."""

import shutil

import pytest

from shard.contracts import build


@pytest.fixture
def compiler():
    return build.find_compiler() or pytest.skip("no Vyper compiler: make setup-checks installs it")


@pytest.mark.release
def test_compiling_again_gives_the_same_artefacts(compiler):
    stale = [path.name for path, text in build.compile_all(compiler).items() if path.read_text() != text]
    assert stale == [], "run python -m shard.contracts.build"


def test_check_names_each_changed_source_artefact_and_compiler(tmp_path, monkeypatch, capsys):
    for name in ("HERE", "LIBRARY", "TRADERS", "EXAMPLES", "HASHES"):
        monkeypatch.setattr(build, name, tmp_path / getattr(build, name).relative_to(build.ROOT))
    shutil.copytree(build.ROOT / "shard/contracts", build.HERE)
    monkeypatch.setattr(build, "ROOT", tmp_path)
    monkeypatch.setattr(build, "find_compiler", lambda: "vyper")
    monkeypatch.setattr(build, "vyper_version", lambda _: "1")
    monkeypatch.setattr(build, "compile_all", lambda _: {})
    assert build.main([]) == build.main(["--check"]) == 0

    edited = ["build.py", "inbox.json", "kit/new.vyi", "kit/purse.vy"]
    for name in edited:
        (build.HERE / name).write_text("edited")
    (build.HERE / "token.json").unlink()
    monkeypatch.setattr(build, "vyper_version", lambda _: "2")
    assert build.main(["--check"]) == 1
    files = ", ".join(f"shard/contracts/{name}" for name in (*edited, "token.json"))
    assert capsys.readouterr().err.startswith(f"{files}, vyper 1, vyper 2: changed since the last build")

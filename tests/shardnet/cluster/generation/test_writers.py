"""Each form of `shardnet genesis` is the only writer of its folder, and syncs all that it writes."""

import os

import pytest

from tests.shardnet.cli.test_commands import run

FORMS = [("--nodes", 2, "--out"), ("--hosts", "a,b", "--out"), ("--nodes", 2, "--kubernetes")]


@pytest.mark.parametrize("form", FORMS)
def test_second_command_is_refused_at_every_step_of_the_first(form, tmp_path, monkeypatch, capsys):
    out = tmp_path / "out"
    replace = os.replace
    codes = []

    def replace_after_second_command(draft, path):
        if path.is_relative_to(out):
            with monkeypatch.context() as patch:
                patch.setattr(os, "replace", replace)
                codes.append(run("genesis", *form, out))
        replace(draft, path)

    monkeypatch.setattr(os, "replace", replace_after_second_command)
    assert run("genesis", *form, out) == 0
    assert len(codes) > 1
    assert 0 not in codes
    assert f"another command is writing to {out}" in capsys.readouterr().err


@pytest.mark.parametrize("form", FORMS)
def test_every_file_and_folder_is_synced(form, tmp_path, monkeypatch):
    synced = set()
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.add(os.fstat(descriptor).st_ino))
    assert run("genesis", *form, tmp_path / "out") == 0
    assert [path for path in (tmp_path, *tmp_path.rglob("*")) if path.stat().st_ino not in synced] == []

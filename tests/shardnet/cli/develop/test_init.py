"""`shardnet init`. tools/check_install.sh runs the tests of the project that it writes, from an installed wheel."""

import json
import os
import re
import shlex
import sys
import tomllib
from pathlib import Path

import pytest

from shardnet.cli.develop import init
from tests.docker.clones import git
from tests.shardnet.cli.test_commands import run

WORKFLOW = ".github/workflows/shardnet.yml"


def contents(folder):
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def initialized(folder, capsys):
    assert run("init", folder, "--json") == 0
    return json.loads(capsys.readouterr().out)


def test_init_writes_a_project_and_a_second_run_changes_nothing(tmp_path, capsys):
    folder = tmp_path / "new" / "my app"
    result, files = initialized(folder, capsys), contents(folder)
    assert sorted(result["written"]) == sorted(files)
    assert {".gitignore", "pytest.ini", "workload.py", "test/test_counter.py", "lib/shardnet-kit/contracts/ShardApp.sol"} <= files.keys()
    assert WORKFLOW in files
    assert os.access(folder / "lib/shardnet-kit/solc.cjs", os.X_OK)
    assert files["lib/shardnet-kit/LICENSE"] == (init.PACKAGE.parent / "LICENSE").read_bytes()
    assert f"cd '{folder}'" in result["next"]
    assert initialized(folder, capsys) == {**result, "written": []}
    assert contents(folder) == files


def test_init_writes_the_layerzero_template_with_the_compiled_adapters(tmp_path):
    assert run("init", tmp_path, "--template", "layerzero") == 0
    files = contents(tmp_path).keys()
    assert {".gitignore", ".npmrc", "test/test_rate_mirror.py", "lib/shardnet-kit/compiled/LayerZeroEndpoint.json"} <= files
    assert WORKFLOW in files
    assert "src/Counter.sol" not in files


@pytest.mark.parametrize(
    ("own", "start"), [("shardnet-kit", "@layerzerolabs/"), ("left-pad", "./lib/shardnet-kit viem solc@0.8.39 @layer")]
)
def test_init_names_the_packages_that_an_existing_project_lacks(tmp_path, capsys, own, start):
    (tmp_path / "package.json").write_text(json.dumps({"dependencies": {own: "1", "@openzeppelin/contracts": "5"}}))
    (tmp_path / ".npmrc").write_text("fund=false")
    assert run("init", tmp_path, "--template", "layerzero") == 0
    output = capsys.readouterr().out
    assert f"kept your package.json: run npm install --save-dev {start}" in output
    assert "@openzeppelin" not in output
    assert "kept your .npmrc: add legacy-peer-deps=true" in output


def test_templates_have_no_hidden_file_for_packaging_to_lose():
    assert list(init.PACKAGE.glob("template*/**/.*")) == []


def test_hidden_files_of_the_kit_are_packaged_by_name():
    listed = tomllib.loads((init.PACKAGE.parent / "pyproject.toml").read_text())["tool"]["setuptools"]["package-data"]["shardnet"]
    assert {f"kit/{path.name}" for path in init.PACKAGE.glob("kit/.git*")} <= set(listed)


def test_checkout_with_crlf_converts_every_file_but_those_of_the_kit(tmp_path):
    project, clone = tmp_path / "project", tmp_path / "clone"
    assert run("init", project) == 0
    files = contents(project)
    for words in (["init"], ["add", "--all"], ["checkout-index", "--all", f"--prefix={clone}/"]):
        git("-C", str(project), "-c", "core.autocrlf=true", "-c", "core.safecrlf=false", *words)
    unchanged = {name for name, content in contents(clone).items() if content == files[name]}
    assert unchanged == {name for name in files if name.startswith("lib/shardnet-kit/")}


def test_init_rejects_an_unknown_template(tmp_path, capsys):
    assert run("init", tmp_path, "--template", "ccip") == 2
    assert "layerzero" in capsys.readouterr().err
    assert contents(tmp_path) == {}


def test_suggested_cd_command_handles_a_folder_starting_with_a_dash():
    assert "cd ./-x" in init._next_commands(Path("-x"))


def test_init_command_preserves_existing_files_and_symlinks(tmp_path, capsys, monkeypatch):
    own = {"foundry.toml": b"mine", "pyproject.toml": b"", "lib/shardnet-kit/package.json": b"older", WORKFLOW: b"edited"}
    for name, content in own.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    (tmp_path / "README.md").symlink_to(tmp_path / "elsewhere")
    monkeypatch.chdir(tmp_path)
    assert run("init") == 0
    files, output = contents(tmp_path), capsys.readouterr().out
    assert {name: content for name, content in files.items() if name in own or name.startswith("lib/")} == own
    assert "src/Counter.sol" in files
    assert not {"elsewhere", "pytest.ini"} & files.keys()
    assert re.findall(r"^kept your ([^:\n]*)", output, re.MULTILINE) == ["README.md", "foundry.toml", WORKFLOW, "lib/shardnet-kit"]
    assert "to its remappings" in output


@pytest.mark.parametrize(
    ("own", "notes"), [("project/.git", []), (".git", ["GitHub reads workflows only"]), ("project/package.json", ["the workflow runs npm"])]
)
def test_init_says_what_the_workflow_needs_in_an_existing_project(tmp_path, capsys, own, notes):
    (tmp_path / "project").mkdir()
    (tmp_path / own).write_text("{}")
    assert run("init", tmp_path / "project") == 0
    assert re.findall(r"^note: ((?:\w+ ){3}\w+)", capsys.readouterr().out, re.MULTILINE) == ["the GitHub workflow fails", *notes]


@pytest.mark.parametrize("folder", [".", "test", "test/inside"])
def test_init_writes_nothing_if_a_file_blocks_a_folder(tmp_path, capsys, folder):
    (tmp_path / "test").write_text("mine")
    assert run("init", tmp_path / folder) != 0
    assert len(capsys.readouterr().err.splitlines()) == 1
    assert contents(tmp_path) == {"test": b"mine"}


def test_init_suggests_commands_that_match_the_installation(tmp_path, capsys, monkeypatch):
    scripts, links = Path(sys.executable).parent, tmp_path / "bin"
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(links))
    export = f'export PATH={shlex.quote(str(scripts))}:"$PATH"'
    assert initialized(".", capsys)["next"] == [export, "npm install", "npm test", "pytest"]
    # `uv tool install` links only shardnet's own command, and installs neither pip nor pytest.
    links.mkdir()
    (links / "shardnet").symlink_to(scripts / "shardnet")
    monkeypatch.setattr(init.importlib.util, "find_spec", lambda name: None)
    python = shlex.quote(sys.executable)
    assert initialized(".", capsys)["next"][2:] == [f"uv pip install --python {python} pytest", f"{python} -m pytest"]


def test_guide_example_matches_the_project_template():
    page = (Path(__file__).parents[4] / "docs/guide/developing.md").read_text()
    quoted = re.search(r"^```python\n(.*?)^```", page, re.MULTILINE | re.DOTALL)[1]
    assert quoted in (init.PACKAGE / "template/test/test_counter.py.in").read_text()

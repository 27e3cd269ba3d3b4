"""`shardnet init`: creates a small cross-shard project from a template, with a copy of the shardnet-kit library."""

from __future__ import annotations

import importlib.util
import json
import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import click

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, print_json
from shardnet.client.hints import NAME, shell_word

PACKAGE = Path(__file__).parents[2]
KIT_FOLDER = Path("lib/shardnet-kit")
TEMPLATES = {"counter": PACKAGE / "template", "layerzero": PACKAGE / "template-layerzero"}
_SHARED_TEMPLATE = PACKAGE / "template-shared"
_WORKFLOW = Path(".github/workflows/shardnet.yml")
_HIDDEN = ("github", "gitignore", "npmrc")
"""Templates name these files and folders without the dot, because packaging leaves out hidden ones."""
_MERGE_ADVICE = {
    "foundry.toml": f'add "shardnet-kit/={KIT_FOLDER}/" to its remappings',
    "package.json": f"run npm install --save-dev ./{KIT_FOLDER} viem solc@0.8.39",
    KIT_FOLDER.as_posix(): "to update the kit, delete this folder and run init again",
}


@click.command(epilog="Example: shardnet init counter")
@click.argument("folder", type=UserPath(file_okay=False, path_type=Path), default=Path())
@click.option(
    "--template",
    type=click.Choice(list(TEMPLATES)),
    default="counter",
    show_default=True,
    help="counter uses shardnet's own messages, and layerzero is an ordinary OApp.",
)
@as_json
def init(folder: Path, template: str, as_json: bool) -> None:
    """Write a cross-shard contract with forge, viem and pytest tests into FOLDER, by default the current one.

    No existing file is changed. The kit's contracts and viem actions are copied to lib/shardnet-kit. A GitHub workflow runs the
    tests. It fails until the repository variable SHARDNET_SOURCE says where to get shardnet.
    """
    files = dict(_project_files(folder, TEMPLATES[template]))
    for parent in sorted({parent for name in files for parent in (folder / name).parents}):
        if os.path.lexists(parent) and not parent.is_dir():
            raise UserError(printable(f"{parent} is not a folder: rename it, or choose another folder for the project"))
    kept = [name for name, source in files.items() if os.path.lexists(folder / name) and not _is_copy(folder / name, source)]
    # Files of two versions of the kit would not fit together.
    if any(name.is_relative_to(KIT_FOLDER) for name in kept):
        files = {name: source for name, source in files.items() if not name.is_relative_to(KIT_FOLDER)}
        kept = [*(name for name in kept if name in files), KIT_FOLDER]
    written = [name for name, source in files.items() if not os.path.lexists(folder / name) and _create(folder / name, source)]
    commands = list(_next_commands(folder))
    if as_json:
        print_json({"folder": str(folder.absolute()), "written": [*map(str, written)], "kept": [*map(str, kept)], "next": commands})
        return
    for name in dict.fromkeys(KIT_FOLDER if name.is_relative_to(KIT_FOLDER) else name for name in written):
        click.echo(f"wrote {name}")
    for name in kept:
        click.echo(f"kept your {name}" + (f": {advice}" if (advice := _advice(folder / name, name, TEMPLATES[template])) else ""))
    if _WORKFLOW in written:
        for note in _workflow_notes(folder, kept):
            click.echo(f"note: {note}")
    click.echo("\nNext:\n" + "\n".join(f"  {printable(command)}" for command in commands))


def _project_files(folder: Path, template: Path) -> Iterator[tuple[Path, Path]]:
    """Yield (path in the new project, template file) for each file to create. A template's `.in` suffix is removed from the new path."""
    for root, target in ((template, Path()), (_SHARED_TEMPLATE, Path()), (PACKAGE / "kit", KIT_FOLDER)):
        for source in sorted(root.rglob("*")):
            name = source.relative_to(root).as_posix().removesuffix(".in")
            # A pytest.ini would override the settings in the user's own files.
            is_unwanted = name == "pytest.ini" and any((folder / own).exists() for own in ("pyproject.toml", "setup.cfg", "tox.ini"))
            if source.is_file() and not is_unwanted and not name.startswith("node_modules/"):
                yield target / (f".{name}" if name.partition("/")[0] in _HIDDEN else name), source


def _is_copy(path: Path, source: Path) -> bool:
    return path.is_file() and path.stat().st_size == source.stat().st_size and path.read_bytes() == source.read_bytes()


def _create(path: Path, source: Path) -> bool:
    """Copy `source` to the new file `path`. Return False, without writing, if `path` already exists."""
    content = source.read_bytes()
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        # Installers do not always keep a script's executable bit.
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o777 if content.startswith(b"#!") else 0o666)
    except FileExistsError:
        return False
    try:
        with open(descriptor, "wb") as file:
            file.write(content)
    except OSError as error:
        path.unlink()  # The next run would take a partial file for the user's own.
        raise UserError(printable(f"{path} cannot be written ({error.strerror}): free some space and run `init` again")) from error
    return True


def _advice(path: Path, name: Path, template: Path) -> str | None:
    """Return what to add to the user's own file `path`, which the template calls `name`. Return None if it lacks nothing."""
    content = path.read_bytes() if path.is_file() and name.name in (*_MERGE_ADVICE, ".npmrc") else b""
    if name.name == ".npmrc":
        return None if b"legacy-peer-deps" in content else "add legacy-peer-deps=true, or npm also installs LayerZero's tools"
    advice = None if b"shardnet-kit" in content else _MERGE_ADVICE.get(name.as_posix())
    if name.as_posix() != "package.json":
        return advice
    wanted = json.loads((template / name).read_text(encoding="utf-8")).get("dependencies", {})
    missing = [f"{package}@{version}" for package, version in wanted.items() if f'"{package}"'.encode() not in content]
    return " ".join([advice or "run npm install --save-dev", *missing]) if missing else advice


def _workflow_notes(folder: Path, kept: list[Path]) -> Iterator[str]:
    """Yield the changes that the workflow needs before it can pass."""
    yield "the GitHub workflow fails until you set the repository variable SHARDNET_SOURCE: see docs/guide/ci.md#set-up-the-workflow"
    if not (folder / ".git").exists() and any((parent / ".git").exists() for parent in folder.resolve().parents):
        yield "GitHub reads workflows only at a repository's root: move this one there, and set its working-directory"
    if Path("package.json") in kept:
        yield "the workflow runs npm test and then pytest: adapt it if your test script does not build the contracts"


def _next_commands(folder: Path) -> Iterator[str]:
    """Yield the shell commands that run the new project's tests, adapted to the way that shardnet is installed."""
    scripts = Path(sys.executable).parent
    python = shell_word(sys.executable)
    is_exported = (scripts / NAME).exists() and not _is_on_path(scripts / NAME)
    if is_exported:
        yield f'export PATH={shell_word(str(scripts))}:"$PATH"'
    if folder.resolve() != Path.cwd():
        yield f"cd {shell_word(f'./{folder}' if str(folder).startswith('-') else str(folder))}"
    yield "npm install"
    yield "npm test"
    if importlib.util.find_spec("pytest") is None:
        yield f"{python} -m pip install pytest" if importlib.util.find_spec("pip") else f"uv pip install --python {python} pytest"
    yield "pytest" if is_exported or _is_on_path(scripts / "pytest") else f"{python} -m pytest"


def _is_on_path(program: Path) -> bool:
    found = shutil.which(program.name)
    return found is not None and program.exists() and program.samefile(found)

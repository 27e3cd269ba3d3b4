"""Lists the runs of the last release's programs, the files that each run accounts for, and the runs that belong in the gate."""

import re
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from shardnet.cli.develop.init import TEMPLATES, _project_files
from tests.released.history import ROOT
from tests.released.kept import kept
from tests.released.programs import archive, scripts
from tests.released.programs.archive import KIT, Files
from tests.released.programs.projects import SETTINGS, TESTS, Project, run_tests
from tests.released.programs.stage import Stage

OBSERVER = "docs/examples/observer/observer.js"
_FORGE = r"wallets/forge/(foundry\.toml|solc\.cjs|src/Jar\.sol|script/Cross\.s\.sol)"
_STORE = r"wallets/store\.json"
SCRIPTS = {
    "docs/wallets/web3_transfer.py": (scripts.wallet, _STORE),
    "docs/wallets/ethers.mjs": (scripts.wallet, _STORE),
    "docs/wallets/viem.mjs": (scripts.wallet, _STORE),
    "docs/wallets/cast.sh": (scripts.wallet, _STORE),
    "docs/wallets/forge/flow.sh": (scripts.wallet, _FORGE),
    "docs/examples/swap/swap.py": (scripts.swap, r"examples/swap/(pool|token)\.(json|vy)"),
    "docs/examples/callback/orders.json": (scripts.orders, r"examples/callback/orders\.vy"),
    "docs/examples/callback/Asker.sol": (scripts.asker, ""),
    "docs/examples/moving/shop.json": (scripts.moving_shop, r"examples/moving/shop\.vy"),
    "docs/examples/economy/policies.toml": (scripts.policies, ""),
    OBSERVER: (scripts.observer, r"examples/observer/package\.json"),
    "docs/wallets/solo_web3.py": (scripts.wallet, ""),
    "docs/wallets/solo.mjs": (scripts.wallet, ""),
    "docs/wallets/forge/unlocked.sh": (scripts.wallet, _FORGE),
    "docs/wallets/hardhat/test/store.test.cjs": (scripts.hardhat, r"wallets/hardhat/(hardhat\.config\.cjs|package\.json)"),
    "docs/wallets/hardhat3/test/store.test.js": (scripts.hardhat_3, r"wallets/hardhat3/(hardhat\.config\.js|package\.json)"),
    **{f"packs/{name}": (scripts.scenario, "") for name in archive.PACKS},
}
"""The function that runs each program, and a pattern for its other files in `docs`."""

_LAYERZERO = ("tests/shardnet/adapters/test_template.py::test_the_template_passes_and_its_search_finds_a_missing_guard",)
_LENDING = ("tests/shardnet/kit/test_tutorial.py::test_first_version_fails_only_the_search_and_the_mended_one_passes",)
_TICKETS = (
    "tests/shardnet/kit/test_project.py::test_kit_forge_tests_pass",
    "tests/shardnet/kit/test_project.py::test_kit_viem_tests_pass",
    "tests/shardnet/kit/test_project.py::test_example_project_passes_under_pytest",
)
PROJECTS = (
    Project("counter", "init/counter/", "counter"),
    Project("layerzero", "init/layerzero/", "layerzero", _LAYERZERO),
    Project("tickets", "docs/examples/tickets/", None, _TICKETS),
    Project("lending", "docs/examples/lending/", "counter", _LENDING),
    Project("first-lender", "docs/examples/lending/", "counter", _LENDING, draft="first/"),
    Project("auction", "docs/examples/auction/", "counter", packages=("@openzeppelin/contracts",)),
)
_NO_PROGRAMS = r".*/(README\.md|\.gitignore|\.npmrc|\.github/workflows/shardnet\.yml)"
"""Only GitHub can run the workflow. Its test commands are those of the runners."""


class Run(NamedTuple):
    """One run of a program."""

    name: str
    execute: Callable[[Stage], None]
    files: set[str]
    """The program and its parts, by their paths in the archive."""
    is_repeat: bool = False
    """Whether another test of the gate runs the same bytes."""

    def check(self, stage: Stage) -> None:
        """Run the program. It must pass, unless `changes.txt` lists it."""
        with kept(f"programs > {self.name}"):
            self.execute(stage)


def runs(archived: Files) -> Iterator[Run]:
    for path, (function, pattern) in SCRIPTS.items():
        if path in archived:
            parts = {name for name in archived if re.fullmatch(f"docs/{pattern}", name)}
            transcript = path.replace("docs/wallets/", "transcripts/")
            yield Run(path.removeprefix("docs/"), partial(function, path=path), {path, transcript, *parts})
    for project in PROJECTS:
        if archive.below(archived, project.folder):
            yield from _project_runs(project, archived)


def unaccounted(archived: Files) -> list[str]:
    """Return the files that are neither run nor a part of a program that is."""
    used = {name for run in runs(archived) for name in run.files}
    return [name for name in archived if name not in used and not re.fullmatch(_NO_PROGRAMS, name)]


def _project_runs(project: Project, archived: Files) -> Iterator[Run]:
    own = archive.below(archived, project.folder)
    sources = [name for name in own if name.startswith(("src/", project.draft or "src/")) and name.endswith(".sol")]
    artifacts = [f"{Path(name).stem}.json" for name in sources]
    parts = [*SETTINGS, *sources, *artifacts, *(name for name in own if name.startswith(KIT))]
    today = _today()
    for runner in TESTS:
        if not (tests := project.tests(archived, runner)):
            continue
        files = {project.folder + name for name in (*tests, *parts)}
        in_gate = _inputs(project.files(today), project.kit(today), runner) if project.gate_tests else None
        updated, old = (_inputs(project.files(archived), project.kit(source), runner) for source in (today, archived))
        execute = partial(run_tests, project=project, runner=runner)
        yield Run(f"{project.name}-{runner}-updated-kit", partial(execute, is_updated=True), files, updated == in_gate)
        # With the old kit, forge runs no code of this tree.
        if runner != "forge" and old != updated:
            yield Run(f"{project.name}-{runner}-old-kit", partial(execute, is_updated=False), files)


def _inputs(files: Files, kit: Files, runner: str) -> tuple[Files, Files]:
    """Return the files of a project and of its kit that can change a runner's result.

    Only node loads the kit's JavaScript, and only forge runs the Solidity in its `testing` folders.
    """
    if runner != "forge":
        kit = {name: content for name, content in kit.items() if not re.match(r"contracts/(.*/)?testing/", name)}
    return (
        {name: content for name, content in files.items() if name.startswith(("src/", "test/", *SETTINGS))},
        {name: content for name, content in kit.items() if runner == "node" or name.startswith(("contracts/", "solc.cjs"))},
    )


@cache
def _today() -> Files:
    """Return this tree's projects, under the paths of an archive."""
    paths = {f"init/{name}/{path}": source for name, folder in TEMPLATES.items() for path, source in _project_files(folder, folder)}
    for pattern in ("*/*", "*/src/*", "*/first/*", "*/test/*"):
        paths |= {path.relative_to(ROOT).as_posix(): path for path in ROOT.glob(f"docs/examples/{pattern}") if path.is_file()}
    return {name: path.read_bytes() for name, path in paths.items()}

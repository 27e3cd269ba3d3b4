"""Forge tests in the styles of 0.7.0 and 0.8.0, and with the defaults of forge 1.8. They are in releases/.

A test that is named `earlier` passes only with `EMULATE_SHARDNET=0.7.0`, and one that is named `later` only without it.
`earlierIfIsolated` needs the variable under `--isolate`. All others always pass.
"""

import shutil
import tomllib
from pathlib import Path

import pytest

from primitives.support.emulated import VARIABLE, WITH_HELPERS
from shardnet.cli.develop.init import TEMPLATES
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.forge_projects import link_project
from tests.shardnet.kit.test_project import forge_test, run

pytestmark = [pytest.mark.release, pytest.mark.e2e]


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("releases")
    link_project(folder)
    shutil.copy(ROOT / "shardnet/template/src/Counter.sol", folder / "src")
    shutil.copytree(Path(__file__).with_name("releases"), folder / "test", dirs_exist_ok=True)
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.mark.parametrize(
    ("release", "options", "failing"),
    [
        ("", (), ("test_earlier_",)),
        ("0.8.0", ("--isolate",), ("test_earlier_", "test_earlierIfIsolated_")),
        ("0.7.0", (), ("test_later_",)),
        (" 0.1.1\r", ("--isolate",), ("test_later_",)),
    ],
    ids=["plain", "isolated", "emulated", "emulated-isolated"],
)
def test_only_contradictory_tests_depend_on_the_variable(
    project: Path, release: str, options: tuple[str, ...], failing: tuple[str, ...]
) -> None:
    results = forge_test(project, "--no-match-contract", "Fuzzed|Selection", *options, **{VARIABLE: release})
    failures = {name: result["reason"] for name, result in results.items() if result["status"] != "Success"}
    assert failures
    assert failures.keys() == {name for name in results if name.startswith(failing)}, failures
    if "test_later_relay" in failures:
        assert f"{VARIABLE} turns helpers off: rename it to {WITH_HELPERS}" in failures["test_later_relay"]


def test_emulation_with_helpers_changes_neither_results_nor_gas(project: Path) -> None:
    options = ("--no-match-contract", "Fuzzed")
    plain, emulated = forge_test(project, *options), forge_test(project, *options, **{WITH_HELPERS: "0.4.0"})
    assert emulated["test_later_relay"]["status"] == "Success"
    for part in ("status", "kind"):
        assert {name: result[part] for name, result in emulated.items()} == {name: result[part] for name, result in plain.items()}


def test_an_invariant_whose_handler_is_turned_off_fails(project: Path) -> None:
    command = ("forge", "test", "--match-test", "invariant")
    assert "[PASS] invariant_relays" in run(project, *command)
    assert "[FAIL: assertion failed: EMULATE_SHARDNET turns helpers off" in run(project, *command, check=False, **{VARIABLE: "0.7.0"})


def test_the_error_of_isolation_names_the_setting_that_new_projects_have(project: Path, tmp_path: Path) -> None:
    (tmp_path / ".foundry").mkdir()
    (tmp_path / ".foundry/foundry.toml").write_text("[profile.default]\nisolate = true\n")
    (result,) = forge_test(project, "--match-contract", "Selection", HOME=str(tmp_path)).values()
    assert "set isolate = false in foundry.toml" in result["reason"]
    for template in TEMPLATES.values():
        assert tomllib.loads((template / "foundry.toml").read_text())["profile"]["default"]["isolate"] is False
    (result,) = forge_test(project, "--match-contract", "Selection", HOME=str(tmp_path), FOUNDRY_ISOLATE="false").values()
    assert result["status"] == "Success"

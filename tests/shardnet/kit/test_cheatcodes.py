"""Forge's cheatcodes work with helpers, tokens and the relay, also with the defaults of forge 1.8. The tests are in cheatcodes/."""

import shutil
import tomllib
from pathlib import Path

import pytest

from shardnet.cli.develop.init import TEMPLATES
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.forge_projects import link_project
from tests.shardnet.kit.test_project import forge_test, run

pytestmark = [pytest.mark.release, pytest.mark.e2e]


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("cheatcodes")
    link_project(folder)
    shutil.copy(ROOT / "shardnet/template/src/Counter.sol", folder / "src")
    shutil.copytree(Path(__file__).with_name("cheatcodes"), folder / "test", dirs_exist_ok=True)
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.mark.parametrize("is_isolated", [False, True], ids=["plain", "isolated"])
def test_cheatcodes_work_unless_isolation_hides_a_redirected_call(project: Path, is_isolated: bool) -> None:
    results = forge_test(project, "--no-match-contract", "Selection", *(["--isolate"] if is_isolated else []))
    failures = {name: result["reason"] for name, result in results.items() if result["status"] != "Success"}
    redirected = {name for name in results if name.startswith("test_notIsolated_")}
    assert redirected
    assert failures.keys() == (redirected if is_isolated else set()), failures


def test_the_error_of_isolation_names_the_setting_that_new_projects_have(project: Path, tmp_path: Path) -> None:
    (tmp_path / ".foundry").mkdir()
    (tmp_path / ".foundry/foundry.toml").write_text("[profile.default]\nisolate = true\n")
    (result,) = forge_test(project, "--match-contract", "Selection", HOME=str(tmp_path)).values()
    assert "set isolate = false in foundry.toml" in result["reason"]
    for template in TEMPLATES.values():
        assert tomllib.loads((template / "foundry.toml").read_text())["profile"]["default"]["isolate"] is False
    (result,) = forge_test(project, "--match-contract", "Selection", HOME=str(tmp_path), FOUNDRY_ISOLATE="false").values()
    assert result["status"] == "Success"

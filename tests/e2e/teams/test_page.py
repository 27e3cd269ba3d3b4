"""Follows the guides to a project and its tools, and runs the test steps of the workflow that `shardnet init` writes."""

import os
import re
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from shardnet.testing import Network, Reverted, start_network
from tests.e2e.background import background
from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.teams.project import Project, blocks
from tests.e2e.teams.test_workflow import STEPS
from tests.e2e.watching import wait_for
from tests.ports import reserve_port

pytestmark = pytest.mark.e2e
FEE = 10**16
ALL_PASSED = ("2 tests passed, 0 failed", "pass 4\n", "= 4 passed in")
"""The summaries of forge, Node.js and pytest for a new project."""


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


@pytest.fixture
def network(project: Project) -> Iterator[Network]:
    with start_network(args=["--quiet"], folder=project.folder) as network:
        project.url = network.url
        yield network


def test_first_commands_of_the_guide_create_a_project_whose_tests_pass(tmp_path: Path) -> None:
    (tmp_path / "counter").mkdir()
    project = Project(tmp_path / "counter")  # This links the packages. The guide's `init` then finds its own files.
    output = project.run("cd ..\n" + blocks("Create a project", "sh")[0])
    assert [text for text in ALL_PASSED if text not in output] == []


def test_the_workflow_runs_all_tests_and_fails_on_a_bug(project: Project) -> None:
    (project.folder / "artifacts").mkdir()  # As in a Hardhat project. forge must still write to out/.
    install, *tests = [step["run"] for step in STEPS if "run" in step and "name" not in step]
    assert blocks("Running tests in CI", "sh")[0].splitlines() == [install, *tests]
    output = project.run("\n".join([install, *tests]))
    assert [text for text in ALL_PASSED if text not in output] == []
    source = project.folder / "src/Counter.sol"
    source.write_text(source.read_text().replace("total += amount", "total += amount + 1"))
    for command in tests:
        with pytest.raises(AssertionError, match=r"[12] failed"):
            project.run(command)


def test_coverage_and_gas_report_count_the_code_that_messages_run(project: Project) -> None:
    (commands,) = blocks("Measure coverage and gas", "sh")
    project.save("Deploying with a forge script")
    output = project.run(commands)
    assert re.findall(r"^\| (\S+\.sol) +\| (\S+)%", output, re.MULTILINE) == [("src/Counter.sol", "100.00")]
    assert "FNDA:2,Counter.add\n" in (project.folder / "lcov.info").read_text()
    calls = dict(re.findall(r"^\| (\w+) .*\| +(\d+) +\|$", output, re.MULTILINE))
    assert [calls[name] for name in ("addOn", "add", "onCrossShardResult")] == ["2", "2", "2"]


def test_openzeppelin_contract_has_an_owner_and_balances_on_each_shard(project: Project, network: Network) -> None:
    heading = "Use OpenZeppelin"
    project.save(heading)
    project.run(blocks(heading, "sh")[0] + "npm run build")
    owner, other = network.accounts[:2]
    points = network.deploy_everywhere("Points", args=[owner])
    network.wait_for_messages(points.on[0].write.awardOn(1, other, 7, value=FEE))
    assert [twin.read.balanceOf(other) for twin in points.on] == [0, 7]
    with pytest.raises(Reverted, match="OwnableUnauthorizedAccount"):
        points.on[0].write.awardOn(1, other, 7, value=FEE, sender=other)
    points.on[0].write.transferOwnership(other)
    assert [twin.read.owner() == owner for twin in points.on] == [False, True]


def test_forge_script_deploys_twins_and_a_second_run_sends_nothing(project: Project, network: Network) -> None:
    heading = "Deploying with a forge script"
    project.save(heading)
    (command,) = blocks(heading, "sh")
    (address,) = re.findall(r"counter: address (0x\w+)", project.run(command))
    counter = network.contract_at("Counter", address)
    network.wait_for_messages(counter.on[0].write.addOn(1, 3, value=FEE))
    assert counter.on[1].read.total() == 3
    heads = [shard.rpc("eth_blockNumber") for shard in network.shards]
    # A teammate's build, with another package installed, gives the same address.
    project.run(blocks("Use OpenZeppelin", "sh")[0] + "npx forge clean")
    assert address in project.run(command)
    assert [shard.rpc("eth_blockNumber") for shard in network.shards] == heads


@pytest.mark.usefixtures("network")
def test_hardhat_3_runs_shard_tests_and_the_actions_beside_forge(project: Project) -> None:
    heading = "Using Hardhat 3"
    project.save(heading)
    output = project.run("".join(blocks(heading, "sh")))
    assert "2 passing" in output
    assert "total on shard 1: 3n" in output
    project.run("npm run build; shardnet deploy Counter 10")


def lines_shown(page: Page, count: int) -> list[str]:
    """Wait until the web page shows at least `count` lines, and return all of them."""
    text = "document.querySelector('pre').textContent"
    return page.wait(f"{text}.split('\\n').length > {count} && {text}").splitlines()


def test_web_page_follows_each_message(project: Project, network: Network, tmp_path_factory: pytest.TempPathFactory) -> None:
    heading = "Building a web frontend"
    project.save(heading)
    install, serve = blocks(heading, "sh")
    project.run(install)
    port = reserve_port()
    command = ["bash", "-ec", f"{project.localized(serve).strip()} --host 127.0.0.1 --port {port} --strictPort"]
    with background("vite", command, cwd=project.folder, env=project.environment) as vite:
        try:
            wait_for("Vite's address", lambda: f":{port}" in vite.stdout.read_text())
            with browsing(tmp_path_factory.mktemp("browser")) as page:
                page.open(f"http://127.0.0.1:{port}/")
                page.wait("Boolean(document.querySelector('button')?.onclick)")
                network.hold_messages()
                page.click("button")
                announced, refused = lines_shown(page, 2)
                assert announced == "call to shard 1: on its way"
                assert "is held: call deliverMessage or releaseMessages" in refused
                network.release_messages()
                for count in (6, 10, 14):
                    page.click("button")
                    lines = lines_shown(page, count)
                assert lines[3] == "call to shard 1: delivered"
                assert lines[-4:] == blocks(heading, "text")[0].splitlines()
                network.shards[0].rpc("anvil_setCode", project.run("shardnet deploy --quiet Counter 10").strip(), "0x")
                page.click("button")
                assert lines_shown(page, 15)[-1].startswith("no counter at")
                assert [problem for problem in page.problems if "favicon" not in problem] == []
        finally:
            vite.expect_exit()
            os.killpg(vite.process.pid, signal.SIGTERM)  # npx runs Vite as a child.

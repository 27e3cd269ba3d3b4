"""Follows docs/guide/tutorial.md as a reader does. Its code is that of docs/examples/lending."""

import re
import shutil
import sys
from pathlib import Path
from textwrap import indent

import pytest

from shardnet.testing import Network, Step, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.readme import EXPLORE_REPORT, EXPLORE_TEST
from tests.shardnet.kit.test_project import run

PAGE = (ROOT / "docs/guide/tutorial.md").read_text()
EXAMPLE = ROOT / "docs/examples/lending"
FILES = dict(re.findall(r"^Save this as `([^`]+)`.*?^```\w+\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL))
"""The text of each file that the reader saves, by its path."""
PYTEST = (sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin")
COIN, FEE = 10**18, 10**16


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)


def mended(source: str) -> str:
    (diff,) = blocks("diff")
    for hunk in re.split(r"^@@.*\n", diff, flags=re.MULTILINE)[1:]:
        old, new = ("".join(line[1:] for line in hunk.splitlines(keepends=True) if line[0] == sign) for sign in "-+")
        assert source.count(old) == 1
        source = source.replace(old, new)
    return source


def assert_shows(output: str, quoted: str) -> None:
    """Check that the quoted lines occur in the output, in their order. An ellipsis stands for any text within a line."""
    remaining = iter(output.splitlines())
    for line in quoted.splitlines():
        pattern = re.escape(line).replace("…", ".*")
        assert any(re.search(pattern, each) for each in remaining), f"{line}\nis missing from\n{output}"


def test_tutorial_quotes_the_example_and_its_mend_gives_the_finished_lender() -> None:
    assert list(FILES.values()) == blocks("(?:solidity|python)")
    assert FILES["src/Lender.sol"] == (EXAMPLE / "first/Lender.sol").read_text()
    finished = FILES | {"src/Lender.sol": mended(FILES["src/Lender.sol"])}
    assert finished == {name: (EXAMPLE / name).read_text() for name in FILES}


def test_readme_quotes_the_tutorials_search_and_its_report() -> None:
    assert indent(EXPLORE_TEST, "    ") in FILES["test/test_lending.py"]
    assert blocks("text")[-1] == EXPLORE_REPORT


def assert_borrowers_pay_all_fees(network: Network) -> None:
    """Check that a granted and a rejected request change the lender's balance only by the loan."""
    alice = network.accounts[0]
    vault = network.deploy("Vault", args=[alice], shard=1)
    lender = network.deploy("Lender", args=[alice, vault.address], shard=0, value=100 * COIN)
    vault.write.setLender(lender.address)
    vault.write.deposit(value=2 * COIN)
    for _ in range(2):
        network.wait_for_messages(lender.write.borrow(COIN, value=FEE))
        assert lender.shard.balance(lender.address) == 99 * COIN
    assert len(lender.events("Refused")) == 1


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """The tutorial's project, with the first version of its files."""
    require_installed("forge", PACKAGES / ".bin/forge", PACKAGES / "solc")
    start, _ = blocks("sh")
    run(tmp_path, "bash", "-ec", start.replace("npm install", f"mkdir node_modules; ln -s '{PACKAGES}/solc' node_modules"))
    project = tmp_path / "lending"
    for name, text in FILES.items():
        (project / name).write_text(text)
    return project


@pytest.mark.long
@pytest.mark.e2e
def test_first_version_fails_only_the_search_and_the_mended_one_passes(project: Path) -> None:
    _, commands = blocks("sh")
    trace, report = blocks("text")
    assert "1 tests passed, 0 failed" in run(project, "forge", "test")
    with start_network(args=["--quiet"], folder=project) as network:
        on_free_port = f'shardnet() {{ command shardnet "$@" --rpc {network.url}; }}\n'
        assert_shows(run(project, "bash", "-ec", on_free_port + commands), trace)
        assert_borrowers_pay_all_fees(network)
    assert_shows(run(project, *PYTEST, check=False, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1"), report)

    (project / "src/Lender.sol").write_text(mended(FILES["src/Lender.sol"]))
    shutil.copy(EXAMPLE / "test/Failures.t.sol", project / "test")
    assert "9 tests passed, 0 failed" in run(project, "forge", "test")
    assert "1 passed" in run(project, *PYTEST, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")


@pytest.mark.release
@pytest.mark.e2e
def test_loans_stay_covered_around_a_repayment(project: Path) -> None:
    (project / "src/Lender.sol").write_text(mended(FILES["src/Lender.sol"]))
    run(project, "forge", "build")
    with start_network(args=["--quiet"], folder=project) as network:
        alice = network.accounts[0]
        vault = network.deploy("Vault", args=[alice], shard=1)
        lender = network.deploy("Lender", args=[alice, vault.address], shard=0, value=100 * COIN)
        vault.write.setLender(lender.address)
        vault.write.deposit(value=10 * COIN)
        borrows = Step("borrows", lambda: lender.write.borrow(2 * COIN, value=FEE), shard=0)
        repays = Step("repays", lambda: lender.write.repay(value=lender.read.debt(alice) + FEE), shard=0)

        def amounts() -> tuple[int, int]:
            return vault.read.locked(alice), lender.read.debt(alice)

        network.explore(
            {"alice": [borrows, repays, borrows]},
            lambda: amounts() == (4 * COIN, 2 * COIN),
            always=lambda: vault.read.locked(alice) >= 2 * lender.read.debt(alice),
            orders_max=20,
        )

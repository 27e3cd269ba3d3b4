"""A user's scenario deploys the contracts of its project, on `shardnet dev`. The first test runs the manual's example."""

import json
import re
import shutil
import sys
from pathlib import Path

import pytest

from shardnet.scenario import COIN
from shardnet.testing import start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.released.solidity import compile_sources
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import ECHO, TICKETS, write_artifact

pytestmark = pytest.mark.long

MANUAL = (ROOT / "docs/apps/own-scenario.md").read_text()
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", MANUAL, re.DOTALL))
OTHERS = """pragma solidity ^0.8.24;
library Half { function apply_(uint256 amount) external pure returns (uint256) { return amount / 2; } }
contract Owned { address public owner = msg.sender; }
contract Points {
    event Transfer(address indexed from, address indexed to, uint256 amount);
    string public constant symbol = "PTS";
    uint8 public constant decimals = 18;
    mapping(address => uint256) public balanceOf;
    function mint(address to, uint256 amount) external { balanceOf[to] += amount; emit Transfer(address(0), to, amount); }
    function transfer(address to, uint256 amount) external { move(msg.sender, to, amount); }
    function move(address from, address to, uint256 amount) public {
        balanceOf[from] -= amount;
        balanceOf[to] += amount;
        emit Transfer(from, to, amount);
    }
}
contract split {
    event Paid(bytes32 indexed stream, address indexed payer, address indexed payee, address token, uint256 amount);
    error TooLittle(uint256 least);
    function owed() external pure { revert TooLittle(1); }
    function sell(Points points, address seller, uint256 price) external {
        if (price < 2) revert TooLittle(2);
        points.move(msg.sender, seller, Half.apply_(price));
        emit Paid("sale", msg.sender, seller, address(points), Half.apply_(price));
    }
}
"""
START = """from shardnet.scenario import *
SHARDS = 2
def cast(stage):
    return {"ida": stage.actor("Ida"), "jon": stage.actor("Jon")}
def play(stage, cast):
    ida, jon = cast.values()
    notes = []
"""


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    """Return a project with forge's layout of sources and artifacts."""
    require_installed("solc", PACKAGES / "solc")
    folder = tmp_path_factory.mktemp("project")
    sources = {"src/Tips.sol": BLOCKS["solidity"], "src/Others.sol": OTHERS}
    files = sources | {"foundry.toml": "", "tips.py": BLOCKS["python"]}
    for source, contracts in compile_sources(sources, "evm.bytecode", "metadata")["contracts"].items():
        for name, output in contracts.items():
            artifact = {"abi": output["abi"], "bytecode": output["evm"]["bytecode"], "metadata": json.loads(output["metadata"])}
            files[f"out/{Path(source).name}/{name}.json"] = json.dumps(artifact)
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


@pytest.fixture(scope="module")
def url():
    with start_network(shards=2, args=["--quiet"]) as network:
        yield network.url


@pytest.fixture(autouse=True)
def project(built, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(built, tmp_path / "project"))
    monkeypatch.setattr(sys, "path", list(sys.path))


def play(url, *lines, options=()):
    """Run a scenario whose `play` has `lines` from line 8 on. Return the exit code."""
    Path("mine.py").write_text(START + "".join(f"    {line}\n" for line in (*lines, 'return Story([], "", notes)')))
    return run("scenario", "run", "mine.py", "--rpc", url, "--json", *options)


def column(report, money, name):
    table = report["accounts"][money]
    return {row[0]: int(row[table["columns"].index(name)]) for row in table["rows"]}


def test_example_of_the_manual_prints_what_the_manual_shows(url, capsys):
    command, _, *shown = BLOCKS["console"].splitlines()
    assert run(*command.split()[2:], "--rpc", url) == 0
    assert capsys.readouterr().out.splitlines()[-len(shown) :] == shown


def test_own_token_and_linked_contract_with_a_library_name_add_up_in_concurrent_copies(url, capsys):
    lines = (
        'points, shop = stage.deploy(ida, "Points"), stage.deploy(ida, "split")',
        'ida.calls(points, "mint", jon, 100); ida.calls(points, "mint", shop, 7)',
        'jon.calls(shop, "sell", points, ida, 20)',
        'jon.calls(points, "transfer", ida, 10)',
        'jon.calls(points, "transfer", ida, 3); stage.record(jon, ida, 3, points)',
    )
    assert play(url, *lines, options=("--load", 1)) == 0
    report = json.loads(capsys.readouterr().out)
    assert (column(report, "PTS", "earned")["Ida"], column(report, "PTS", "moved")["Ida"]) == (2 * 13, 2 * 10)
    assert [each["source"] for each in report["contracts"]] == ["src/Others.sol:Points", "src/Others.sol:split"]


def test_fees_of_messages_are_charged_to_the_caller_even_if_a_message_fails(url, capsys):
    lines = (
        f'shop = stage.deploy(ida, "{TICKETS}")',
        'jon.calls(shop, "buy", 2, value=3 * COIN); stage.record(jon, shop, 2 * COIN)',
        'notes.append(stage.attempt(ida.plans(shop, "buy", 2, value=3 * COIN)))',
    )
    assert play(url, *lines) == 0
    report = json.loads(capsys.readouterr().out)
    assert (report["notes"], column(report, "coins", "earned")["Tickets"]) == (["SoldOut(2, 1)"], 2 * COIN)


@pytest.mark.parametrize(
    ("line", "parts"),
    [
        ('stage.deploy(ida, "Tip")', ["has no contract Tip in its build folders"]),
        ('stage.deploy(ida, "Tips", ida)', ["the number of arguments must be 2, not 1"]),
        ('stage.deploy(ida, "Tips", ida, "5")', ["the constructor of Tips cannot take (", "give it (address, uint256)"]),
        ('stage.deploy(ida, "Owned")', ["which nobody controls", "pass allow_loss=True"]),
        ('stage.deploy(ida, "Owned", allow_loss=True).ask("boss")', ["Owned has no function 'boss': choose one of owner"]),
        ('stage.deploy(ida, "split").ask("owed")', ["owed of split reverted on shard 0 (TooLittle(1))"]),
        ('jon.calls(stage.deploy(ida, "split"), "sell", ida, ida, 1)', ["'sell of split by Jon' failed on shard 0 (TooLittle(2))"]),
        ('jon.calls(stage.deploy(ida, "Points"), "mint", ida, 1, gas=30_000)', ["after using 30,000 gas: give it more with gas="]),
        pytest.param(
            f'jon.calls(stage.deploy(ida, "{TICKETS}"), "buy", 4, value=5 * COIN)',
            ["a message of the transaction 'buy of Tickets by Jon' failed on shard 1 (SoldOut(4, 3))"],
            id="failed message",
        ),
    ],
)
def test_mistake_with_a_contract_gets_one_sentence_with_its_line(url, capsys, line, parts):
    assert play(url, line) in (1, 2)
    error = json.loads(capsys.readouterr().out)["error"]
    assert error.startswith("mine.py, line 8: ")
    assert [part for part in parts if part not in error] == [], error


def test_payment_to_an_unknown_address_says_why_it_does_not_add_up(url, capsys):
    Path("tips.py").write_text(BLOCKS["python"].replace('"Tips", cast["platform"]', '"Tips", "0x" + 20 * "11"'))
    assert run("scenario", "run", "tips.py", "--rpc", url) == 1
    *_, reason, _ = capsys.readouterr().out.splitlines()
    assert reason.startswith("200,000,000,000,000,000 wei of coins were paid to an address that is neither")


def test_hardhat_build_goes_before_the_library_contract_of_its_name(url, capsys):
    write_artifact(Path(), "meter", ECHO, tool="hardhat")
    assert play(url, 'stage.deploy(ida, "meter")', 'stage.deploy(ida, "kit/meter_v2", 60)') == 0
    assert [each["source"] for each in json.loads(capsys.readouterr().out)["contracts"]] == ["meter", "meter_v2.vy"]


def test_stale_build_is_rejected(url, capsys):
    Path("src/Tips.sol").write_text(BLOCKS["solidity"].replace("10_000", "100"))
    assert run("scenario", "run", "tips.py", "--rpc", url) == 2
    error = capsys.readouterr().err
    assert error.startswith("error: tips.py, line 20: the build of Tips is out of date, because ")
    assert "forge build" in error

"""A trace gives the line that failed or no line, with each of solc's pipelines. The contracts' comments have the right lines."""

import json
import re
import subprocess
from functools import cache
from pathlib import Path

import pytest

from primitives.hashing import keccak256
from shardnet.client.abis import Abis, load_abis
from shardnet.client.traces.mined import trace
from shardnet.client.traces.rejected import rejected_tree
from shardnet.client.traces.tree import Node
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.client.traces.network import NOBODY, Network, call

pytestmark = pytest.mark.long
SOURCES = {path.name: path.read_text() for path in Path(__file__).with_name("contracts").glob("*.sol")}
PIPELINES = {"plain": {}, "optimized": {"optimizer": {"enabled": True}}, "via-ir": {"optimizer": {"enabled": True}, "viaIR": True}}
UNKNOWN = {
    "plain": "",
    "optimized": "branches(1)",
    "via-ir": """branches(2) endings(2) endings(3) endings(5) inAssembly(1) inAssembly(2) panics(0) panics(3) panics(4) panics(5) panics(6)
        several(5) several(6) viaSame(0) viaSame(5)""",
}
"""The calls whose executed instructions do not show the line."""


@cache
def build(pipeline: str) -> str:
    require_installed("solc", PACKAGES / "solc")
    selection = {"*": {"*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object", "evm.deployedBytecode.sourceMap"]}}
    sources = {name: {"content": text} for name, text in SOURCES.items()}
    given = {"language": "Solidity", "sources": sources, "settings": PIPELINES[pipeline] | {"outputSelection": selection}}
    command = ["node", ROOT / "shardnet/kit/solc.cjs", "--standard-json"]
    output = subprocess.run(command, input=json.dumps(given), text=True, capture_output=True, check=True, cwd=ROOT).stdout
    return json.dumps({"input": given, "output": json.loads(output)})


def deploy(network: Network, folder: Path, pipeline: str, *addresses: str) -> Abis:
    (folder / "build.json").write_text(build(pipeline))
    abis = load_abis([folder / "build.json"])
    for address in addresses:
        network.shards[0].call("dev_setCode", address, "0x" + next(each.deployed for each in abis.contracts if each.name == "Failing"))
    return abis


def marked(label: str) -> dict[str, str]:
    """Return the line of each call that a comment with this label lists."""
    lines = [(f"{name}:{at}", line) for name, text in SOURCES.items() for at, line in enumerate(text.splitlines(), 1)]
    return {each: place for place, line in lines for each in re.findall(r"\w+\(\d+\)", line.partition(f"// {label}:")[2])}


def comment_at(place: str) -> str:
    name, line = place.split(":")
    return SOURCES[name].splitlines()[int(line) - 1].partition("// calls:")[2]


def request(text: str) -> dict[str, str]:
    function, argument = text.removesuffix(")").split("(")
    return call(NOBODY, keccak256(f"{function}(uint256)".encode())[:4] + int(argument).to_bytes(32, "big"), value=0)


def failure(network: Network, abis: Abis, text: str) -> Node:
    node = rejected_tree(network.client, abis, 0, request(text)).children[0]
    assert node.fields["error"], text
    return node


@pytest.mark.parametrize("pipeline", PIPELINES)
def test_revert_has_its_own_line_or_none(network: Network, tmp_path: Path, pipeline: str) -> None:
    abis = deploy(network, tmp_path, pipeline, NOBODY)
    right = marked("fails") | marked("passes on")
    found = {text: failure(network, abis, text).fields for text in right}
    lines = {text: fields["line"] for text, fields in found.items() if "line" in fields}
    assert [(text, line) for text, line in lines.items() if line != right[text]] == []
    assert right.keys() - lines.keys() <= set(UNKNOWN[pipeline].split())
    callers = {text: fields["called_from"] for text, fields in found.items() if fields.get("called_from")}
    assert all(text in comment_at(line) for text in callers for line in callers[text]), callers
    assert pipeline != "plain" or callers.keys() == marked("calls").keys()


@pytest.mark.parametrize("pipeline", PIPELINES)
def test_every_reverted_frame_has_its_line(network: Network, tmp_path: Path, pipeline: str) -> None:
    abis = deploy(network, tmp_path, pipeline, NOBODY)
    for outer, inner in {"outer(1)": "deposit(1)", "outer(2)": "several(2)", "outer(3)": "custom(3)"}.items():
        node = failure(network, abis, outer)
        assert f" at {(marked('fails') | marked('passes on'))[outer]}  [" in node.text
        assert f" at {marked('fails')[inner]}  [" in node.children[0].text


def test_caught_revert_has_its_line_in_a_transaction_that_succeeds(network: Network, tmp_path: Path) -> None:
    abis = deploy(network, tmp_path, "optimized", NOBODY)
    tree = trace(network.client, abis, network.send(request("outer(4)")))
    assert [each.fields.get("line") for each in tree.walk()] == [None, None, marked("fails")["custom(4)"]]


def test_contracts_with_the_same_code_have_different_names(network: Network, tmp_path: Path) -> None:
    other = "0x" + "ab" * 20
    similar = NOBODY[:20] + "00" + NOBODY[22:]
    abis = deploy(network, tmp_path, "optimized", NOBODY, other, similar)
    names = {
        NOBODY: ["Failing", "Failing"],
        other: ["Failing@0x8888…8888", "Failing@0xabab…abab"],
        similar: [f"Failing@{NOBODY}", f"Failing@{similar}"],
    }
    for callee, expected in names.items():
        transaction = request(f"forward({int(callee, 16)})")
        for tree in (rejected_tree(network.client, abis, 0, transaction), trace(network.client, abis, network.send(transaction))):
            assert [each.text.partition(".")[0] for each in tree.walk() if each.fields["type"] == "call"] == expected

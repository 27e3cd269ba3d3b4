"""Opcode traces on `dev` have the format of the node that the client expects: geth, anvil, Hardhat 2 or Hardhat 3."""

import re
from collections.abc import Iterator
from contextlib import closing
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.clients import require_installed
from tests.shardnet.dev.differential.contracts import CODE, EXHAUSTS, INVALID, REVERTS, SENDERS, STORE
from tests.shardnet.dev.differential.nodes import ANVIL, DEV_AS_ANVIL, HARDHAT, ROOT, Node, missing, running_nodes
from tests.shardnet.dev.support import UNHURRIED_COMMAND, wait_until

TARGET, CLEARS = "0x" + "77" * 20, "0x" + "78" * 20
HARDHAT_2 = "hardhat 2.26.3"


def call(address: str, opcode: str = "f1", value: str = "5f") -> str:
    """Return code that calls `address` with 60,000 gas and the first two words of memory. The output goes to the first word."""
    return f"60205f60405f{value if opcode in ('f1', 'f2') else ''}73{address[2:]}61ea60{opcode}"


ARGUMENTS = "60015f526007602052"
PROGRAMS = {
    "no code": "",
    "only STOP": "00",
    "creation without code": "5f5f5ff0",
    "no STOP": "6001",
    "storage": "60095f555f54600154600360025560045f5d5f5c5f5260205ff3",
    "refund that is taken back": "60016005555f600555600160055500",
    "revert with data": "60095f5560095f5260205ffd",
    "memory of an odd size": "60ff60215360215f60415e595f20",
    "name of opcode 0x44": "44",
    "calls": ARGUMENTS + "".join(call(STORE, opcode) + "600154" for opcode in ("f1", "f2", "f4")),
    "refunds in nested calls": "60016005555f600555" + call(CLEARS) + call(CLEARS, "f4") + "00",
    "refunds of a reverted call": "6001602052" + call(CLEARS) + "600554" + call(CLEARS, "f4") + "600654",
    "calls with value": call(SENDERS[1], value="6001") + call(STORE, value="6001") + call(SENDERS[1], value="61ffff"),
    "failing calls": ARGUMENTS + call(REVERTS) + call(INVALID) + call(EXHAUSTS),
    "write in a static call": ARGUMENTS + call(STORE, "fa"),
    "precompile": ARGUMENTS + call("0x" + "00" * 19 + "02", "fa") + "3d",
    "creations": "6460015ff3005f526005601b5ff0" + "60016005601b5ff5" * 2,
    "creation without funds": "5f5f61fffff000",
    "refund that a call takes back": "60016007555f600755" + ARGUMENTS + "60075f52" + call(STORE, "f4") + "00",
    "call to a missing account": call("0x" + "79" * 20, value="6001"),
    "reverted creation": "6360205ffd5f526004601c5ff03d",
    "self-destruction": "33ff",
    "bad jump": "600556",
    "stack underflow": "01",
    "undefined opcode": "0c",
}
OPTIONS = [
    {},
    {"enableMemory": True, "enableReturnData": True},
    {"disableMemory": False, "disableReturnData": False},
    {"disableMemory": True, "disableStack": True, "disableStorage": True},
]
OPTIONS_OF_HARDHAT_3 = [{"disableReturnData": False} if each.get("disableMemory") is False else each for each in OPTIONS]
"""Hardhat 3 ignores a request for memory by `disableMemory`, which `dev` honours."""


def result_of(node: Node, agent: str, method: str, *params: Any) -> Any:
    response = node.request(method, list(params), agent)
    assert "result" in response, response
    return response["result"]


def send(node: Node, agent: str, code: str) -> str:
    """Mine a transaction that runs `code`, and return its hash."""
    result_of(node, agent, "hardhat_setCode", TARGET, "0x" + code)
    before = result_of(node, agent, "eth_blockNumber")
    node.request("eth_sendTransaction", [{"from": SENDERS[0], "to": TARGET, "gas": hex(400_000), "value": "0x2"}], agent)
    wait_until("the block", lambda: result_of(node, agent, "eth_blockNumber") != before, node._process)
    return result_of(node, agent, "eth_getBlockByNumber", "latest", False)["transactions"][0]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, Node]]:
    """`dev`, and `dev` in place of anvil."""
    folder = tmp_path_factory.mktemp("traces")
    plain = [*UNHURRIED_COMMAND, "dev", "--port", "0", "--json", "--quiet", "--shards", "1"]
    with closing(Node(plain, folder)) as dev, closing(Node(DEV_AS_ANVIL, folder)) as as_anvil:
        yield dev, as_anvil


def test_each_client_gets_the_struct_logs_of_its_own_node(nodes: tuple[Node, Node]) -> None:
    def first_and_last(node: Node, agent: str, options: dict[str, bool]) -> list[dict[str, Any]]:
        logs = result_of(node, agent, "debug_traceTransaction", send(node, agent, "60095f525f5460205ff3"), options)["structLogs"]
        return [{name: log[name] for name in log.keys() - {"pc", "op", "gas", "gasCost", "depth"}} for log in (logs[0], logs[-1])]

    plain, as_anvil = nodes
    zero, nine, size = (f"{value:064x}" for value in (0, 9, 32))
    last = {"stack": ["0x0", "0x20", "0x0"], "memory": ["0x" + nine]}
    assert first_and_last(plain, "", OPTIONS[1]) == [{"stack": []}, last]
    empty = {"stack": [], "memory": [], "returnData": "0x", "refund": 0}
    for node, agent, options in ((as_anvil, "", OPTIONS[1]), (as_anvil, "", OPTIONS[2]), (plain, "Hardhat 3.1.11", OPTIONS[1])):
        assert first_and_last(node, agent, options) == [empty, empty | last]
    padded = [{"stack": [], "memory": [], "storage": {}}, {"stack": [zero, size, zero], "memory": [nine], "storage": {zero: zero}}]
    for agent in (HARDHAT_2, "Hardhat 3.1.10"):
        assert first_and_last(plain, agent, {}) == padded
        assert first_and_last(plain, agent, OPTIONS[3]) == [{}, {}]


@pytest.mark.long
def test_trace_with_memory_may_exceed_the_response_limit_of_a_node(nodes: tuple[Node, Node]) -> None:
    node = nodes[0]
    # Takes 32 KiB of memory, then counts down from 150. The trace has about 70 MiB.
    sent = send(node, "", "600161800052" + "610096" + "5b600190038060095700")
    logs = result_of(node, "", "debug_traceTransaction", sent, {"enableMemory": True})["structLogs"]
    assert (len(logs), len(logs[-1]["memory"])) == (1055, 1025)


def comparable(trace: dict[str, Any]) -> dict[str, Any]:
    """Remove the random value, and the details that `dev` takes from geth for a step that halts its frame with an error."""
    logs = trace["structLogs"]
    for log, after in pairwise([*logs, {"depth": 0}]):
        if log.get("refund", 0) > 2**63:  # A frame's negative refund wraps around in the peers.
            log["refund"] = 0
        if log["op"] == "DIFFICULTY":
            after["stack"] = None
        if after["depth"] < log["depth"] and log["op"] not in ("STOP", "RETURN", "REVERT", "SELFDESTRUCT"):
            log |= {"gasCost": None, "error": isinstance(log.get("error"), str), "op": re.sub("Unknown|opcode .*", "", log["op"])}
    return trace


def whole_traces(node: Node, agent: str) -> dict[tuple[str, str], Any]:
    """Return the traces of all programs with all options."""
    # CLEARS sets and clears slot 5, and sets slot 6. Then it reverts unless the second word of its input is 0.
    for address, code in (CODE | {CLEARS: "0x60016005555f6005556001600655602035601557005b5f5ffd"}).items():
        result_of(node, agent, "hardhat_setCode", address, code)
    traces = {}
    for name, code in PROGRAMS.items():
        sent = send(node, agent, code)
        for options in OPTIONS_OF_HARDHAT_3 if agent.startswith("Hardhat 3") else OPTIONS:
            traces[name, str(options)] = comparable(result_of(node, agent, "debug_traceTransaction", sent, options))
    return traces


def assert_same_traces(peer: Node, dev: Node, agent: str) -> None:
    result_of(dev, agent, "anvil_reset")
    expected, got = whole_traces(peer, agent), whole_traces(dev, agent)
    for key, trace in expected.items():
        assert got[key] == trace, key


@pytest.mark.long
def test_whole_traces_equal_those_of_anvil_and_hardhat_3() -> None:
    if (name := missing()) is not None:
        pytest.skip(f"{name} is missing: run make clients")
    with running_nodes() as (peers, devs):
        assert_same_traces(peers[ANVIL], devs[ANVIL], "")
        assert_same_traces(peers[HARDHAT], devs[HARDHAT], "Hardhat 3.18.0")


@pytest.mark.long
def test_whole_traces_equal_those_of_hardhat_2(nodes: tuple[Node, Node], tmp_path: Path) -> None:
    modules = ROOT / "docs" / "wallets" / "hardhat" / "node_modules"
    require_installed("hardhat", modules / "hardhat")
    (tmp_path / "node_modules").symlink_to(modules)
    (tmp_path / "package.json").write_text("{}")
    (tmp_path / "hardhat.config.js").write_text("module.exports = {};")
    with closing(Node(["node", "node_modules/.bin/hardhat", "node", "--hostname", "127.0.0.1", "--port", "0"], tmp_path)) as peer:
        assert_same_traces(peer, nodes[0], HARDHAT_2)

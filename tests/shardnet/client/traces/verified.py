"""Contracts for the tests of verified ABIs, and a client of the API that verifies them."""

import json
import subprocess
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import urlopen

from shardnet.client.abis import Contract
from shardnet.client.abis.formats import contracts_in
from tests.e2e.harness import ROOT
from tests.shardnet.dev.support import Dev, wait_until
from tests.waiting import HANG_TIMEOUT_SECONDS

SOLC = ROOT / "shardnet/kit/solc.cjs"
SOURCE = """
contract Vault {
    event Paid(uint256 indexed tip, uint256 amount);
    error TooSmall(uint256 least);
    function pay(uint256 tip, uint256 amount) external returns (int256) {
        if (amount < 5) revert TooSmall(5);
        emit Paid(tip, amount);
        return -7;
    }
    function debt() external pure returns (int256) { return -7; }
}
contract Outbox {
    event Sent(uint256 id);
    function post() external { emit Sent(1); }
}
"""


def _input(has_hash: bool) -> str:
    outputs = {"*": {"*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object"]}}
    settings = {"outputSelection": outputs, "metadata": {"bytecodeHash": "ipfs" if has_hash else "none"}}
    return json.dumps({"language": "Solidity", "sources": {"A.sol": {"content": SOURCE}}, "settings": settings})


def _solc(option: str, text: str = "") -> str:
    return subprocess.run([SOLC, option], input=text, text=True, capture_output=True, check=True, timeout=HANG_TIMEOUT_SECONDS).stdout


def compiled(name: str, *, has_hash: bool) -> Contract:
    return next(each for each in contracts_in(json.loads(_solc("--standard-json", _input(has_hash))), Path()) if each.name == name)


def verify(dev: Dev, address: str, name: str, *, has_hash: bool) -> None:
    def post(**form: str) -> str:
        with urlopen(f"{dev.url}/shard/0/api", urlencode({"module": "contract"} | form).encode(), HANG_TIMEOUT_SECONDS) as response:
            return json.load(response)["result"]

    guid = post(
        action="verifysourcecode",
        contractaddress=address,
        sourceCode=_input(has_hash),
        codeformat="solidity-standard-json-input",
        contractname=f"A.sol:{name}",
        compilerversion=_solc("--version").split()[-1],
    )
    wait_until("the verification", lambda: post(action="checkverifystatus", guid=guid) != "Pending in queue", dev.process)
    assert post(action="checkverifystatus", guid=guid) == "Pass - Verified", guid

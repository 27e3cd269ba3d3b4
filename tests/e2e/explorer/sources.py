"""Compiles sources, and deploys and verifies them on `shardnet dev`."""

import json
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

from primitives.hashing import keccak256
from shard.contracts.artefacts import Artefact
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import form
from tests.e2e.harness import ROOT, wait_for
from tests.shardnet.dev.output.support import Dev
from tests.waiting import HANG_TIMEOUT_SECONDS

SOLC = ROOT / "shardnet/kit/solc.cjs"


@dataclass
class Build:
    """The contract `name` in the first file of `sources`."""

    name: str
    sources: dict[str, str]
    has_hash: bool = True

    @property
    def file(self) -> str:
        return next(iter(self.sources))

    @property
    def standard_json(self) -> str:
        outputs = {"*": {self.name: ["abi", "metadata", "evm.bytecode.object", "evm.deployedBytecode.object"]}}
        metadata = {"bytecodeHash": "ipfs" if self.has_hash else "none"}
        settings = {"outputSelection": outputs, "metadata": metadata, "optimizer": {"enabled": True, "runs": 77}}
        sources = {name: {"content": text} for name, text in self.sources.items()}
        return json.dumps({"language": "Solidity", "sources": sources, "settings": settings})

    @cached_property
    def artifact(self) -> dict[str, Any]:
        require_installed("solc", PACKAGES / "solc")
        output = json.loads(subprocess.check_output(["node", SOLC, "--standard-json"], input=self.standard_json, text=True, cwd=ROOT))
        assert "contracts" in output, output
        return {"contractName": self.name, **output["contracts"][self.file][self.name]}

    @property
    def code(self) -> bytes:
        return bytes.fromhex(self.artifact["evm"]["deployedBytecode"]["object"])

    def call(self, function: str, *arguments: object) -> bytes:
        return Artefact(self.name, {"abi": self.artifact["abi"], "bytecode": ""}).encode_call(function, *arguments)

    def deploy(self, dev: Dev) -> str:
        """Deploy the contract on all shards, and return its address."""
        return dev.deploy_everywhere(bytes.fromhex(self.artifact["evm"]["bytecode"]["object"])).lower()

    def verify(self, dev: Dev, address: str) -> Path:
        """Verify the contract on shard 0, and return the file of its record."""
        fields = {
            "contractname": f"{self.file}:{self.name}",
            "compilerversion": json.loads(self.artifact["metadata"])["compiler"]["version"],
        }
        fields |= {"contractaddress": address, "sourceCode": self.standard_json, "codeformat": "solidity-standard-json-input"}
        guid = _request(dev, action="verifysourcecode", **fields)
        wait_for("verification", lambda: _request(dev, action="checkverifystatus", guid=guid) != "Pending in queue")
        status = _request(dev, action="checkverifystatus", guid=guid)
        assert status == "Pass - Verified", (guid, status)
        return next(dev.folder.rglob(f"0x{keccak256(self.code).hex()}.json"))


def _request(dev: Dev, **fields: str) -> str:
    with urlopen(
        f"{dev.description['url']}/shard/0/api", urlencode(fields | {"module": "contract"}).encode(), HANG_TIMEOUT_SECONDS
    ) as response:
        return str(json.load(response)["result"])


def vault(name: str, first: str, second: str, *, more: str = "", has_hash: bool = True) -> Build:
    """Return a contract whose function, event and error have the parameters `first` and `second`. Its code depends on `name`."""
    parameters = f"uint256 {first}, uint256 {second}"
    text = f"""contract {name} {{
    uint256 public total;
    string public constant label = "{name}";
    event Paid{name}({parameters});
    error Refused{name}({parameters});

    function pay({parameters}) external {{
        if ({first} == 0) revert Refused{name}({first}, {second});
        total += {first};
        emit Paid{name}({first}, {second});
    }}
    {more}
}}"""
    return Build(name, {f"src/{name}.sol": text}, has_hash)


def wait_fields(page: Page, *names: str) -> None:
    """Wait until the form of `pay` has exactly these fields."""
    page.wait(f"[...document.querySelectorAll('{form('pay')} input')].map((one) => one.name).join() === {json.dumps(','.join(names))}")


def open_transaction(page: Page, dev: Dev, to: str, data: bytes) -> None:
    """Send a call on shard 1, and show it with its call tree."""
    page.open(f"{dev.description['explorer']}#/shard/1/tx/{dev.send(1, to, data)['transactionHash']}")
    page.wait("Boolean(document.querySelector('.tree'))")


def wait_decoded(page: Page, *texts: str) -> None:
    """Wait until a transaction's decoded call and events are exactly `texts`."""
    shown = "[...document.querySelectorAll('.event')].map((one) => [...one.children].map((part) => part.textContent).join(' '))"
    page.wait(f"{shown}.join() === {json.dumps(','.join(texts))}")

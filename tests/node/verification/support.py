"""Sample contracts, stand-ins for a compiler, and a client of the API."""

import json
import subprocess
import sys
import urllib.request
from functools import cache
from pathlib import Path
from urllib.parse import quote_plus, urlencode

from node.verification.messages import Submission
from node.verification.origins import Target
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

SOLC = ROOT / "shardnet/kit/solc.cjs"
VERSION = "0.8.39+commit.ce47f2c8"
LAMP = "contract Lamp { uint256 level; function dim(uint256 amount) external { level = amount + 1; } } // <b>é & 100%</b>"


def standard_input(source: str, **settings: object) -> dict:
    return {"language": "Solidity", "sources": {"A.sol": {"content": source}}, "settings": settings}


def runtime_code(given: dict, name: str = "Lamp") -> str:
    """Compile a contract of `A.sol`, and return its code in hex."""
    require_installed("solc", PACKAGES / "solc")
    settings = given["settings"] | {"outputSelection": {"*": {"*": ["evm.deployedBytecode.object"]}}}
    return _compiled(json.dumps(given | {"settings": settings}))["contracts"]["A.sol"][name]["evm"]["deployedBytecode"]["object"]


@cache
def _compiled(request: str) -> dict:
    return json.loads(subprocess.check_output([SOLC, "--standard-json"], input=request, text=True))


def submission(given: dict | None = None, code: str = "00", name: str = "Lamp", compiler: Path = SOLC) -> Submission:
    encoded = quote_plus(json.dumps(given or standard_input(LAMP))).encode()
    return Submission(bytes.fromhex(code), encoded, "A.sol", name, VERSION, str(compiler), Target(0, "0x" + "11" * 20))


def stand_in(folder: Path, body: str) -> Path:
    """Write a program that prints solc's version, and otherwise runs Python code with the input in `given`."""
    path = folder / "solc"
    # The first line cannot hold a space, which the path of .venv may have.
    path.write_text(f"""#!{Path(sys.executable).resolve()} -S
import json, os, signal, sys
if "--version" in sys.argv:
    sys.exit(print("Version: {VERSION}.Linux.g++"))
given = json.load(sys.stdin)
def fail(message):
    sys.exit(print(json.dumps({{"errors": [{{"severity": "error", "message": message}}]}})))
{body}
""")
    path.chmod(0o755)
    return path


class Api:
    """A client of one shard's API."""

    def __init__(self, url: str, shard: int = 0) -> None:
        self.url = f"{url}/shard/{shard}/api"

    def __call__(self, action: str, body: dict | None = None, **query: str) -> dict:
        url = f"{self.url}?{urlencode({'module': 'contract', 'action': action} | query)}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(url, None if body is None else urlencode(body).encode(), HANG_TIMEOUT_SECONDS) as response:
            return json.load(response)

    def submit(self, address: str, given: dict, **changes: str) -> dict:
        fields = {
            "contractaddress": address,
            "sourceCode": json.dumps(given),
            "codeformat": "solidity-standard-json-input",
            "contractname": "A.sol:Lamp",
            "compilerversion": f"v{VERSION}",
        }
        return self("verifysourcecode", fields | changes)

    def status(self, guid: str) -> str:
        return self("checkverifystatus", guid=guid)["result"]

    def verify(self, address: str, given: dict, **changes: str) -> str:
        """Submit `Lamp`, and return the job's final status."""
        queued = self.submit(address, given, **changes)
        assert queued["status"] == "1", queued
        wait_for("the end of the job", lambda: self.status(queued["result"]) != "Pending in queue")
        return self.status(queued["result"])

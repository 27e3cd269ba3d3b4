"""`cast interface` turns the ABI of every bundled contract into Solidity that compiles."""

import json
import subprocess

import pytest

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def output_of(*command: object, text: str = "") -> str:
    return subprocess.check_output(list(map(str, command)), input=text, cwd=ROOT, text=True, timeout=HANG_TIMEOUT_SECONDS)


def test_interfaces_of_all_bundled_contracts_compile() -> None:
    require_installed("cast", PACKAGES / ".bin/cast", PACKAGES / "solc")
    paths = [*ROOT.glob("shard/contracts/**/*.json"), *ROOT.glob("shardnet/kit/compiled/*.json")]
    paths = [path for path in paths if not path.stem.endswith("-0.4.0")]  # These keep the names that Solidity rejects.
    sources = {str(path.relative_to(ROOT)): {"content": output_of(PACKAGES / ".bin/cast", "interface", path)} for path in paths}
    request = {"language": "Solidity", "sources": sources, "settings": {"outputSelection": {"*": {"*": ["abi"]}}}}
    compiled = json.loads(output_of("node", "shardnet/kit/solc.cjs", "--standard-json", text=json.dumps(request)))
    assert [each["formattedMessage"] for each in compiled.get("errors", ()) if each["severity"] == "error"] == []
    assert compiled["contracts"].keys() == sources.keys()

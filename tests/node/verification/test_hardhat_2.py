"""Hardhat 2 gets the text on which it retries, and no example makes it upload to Etherscan."""

import re
import subprocess

import pytest

from node.verification.messages import MISMATCH
from node.verification.retries import BARE_FAILURE
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT, wait_for
from tests.node.verification.support import LAMP, SOLC, Api, standard_input
from tests.shardnet.dev.support import running

ADDRESS = "0x" + "11" * 20


@pytest.mark.long
def test_only_the_first_mismatch_with_the_key_of_hardhat_2_has_no_reason():
    def result(key, source=LAMP):
        guid = api.submit(ADDRESS, standard_input(source), apikey=key)["result"]
        wait_for("the end of the job", lambda: api.status(guid) != "Pending in queue")
        return api.status(guid)

    require_installed("solc", PACKAGES / "solc")
    with running("--compiler", str(SOLC)) as dev:
        api = Api(dev.url)
        dev("anvil_setCode", ADDRESS, "0x00")
        explained = f"{BARE_FAILURE}: {MISMATCH}"
        assert [result(key) for key in ("hardhat2", "unused", "hardhat2")] == [BARE_FAILURE, explained, explained]
        assert result("hardhat2", "no Solidity").startswith(f"{BARE_FAILURE}: ")


def test_api_key_is_a_string_only_in_the_form_that_hardhat_2_does_not_read():
    search = ["git", "-c", f"safe.directory={ROOT}", "grep", "-hE", r"apiKey[\"']? *:", "--", "docs", "shardnet", "README.md"]
    lines = subprocess.run(search, cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()
    assert [line for line in lines if not re.search(r"apiKey: \{|verify: \{ etherscan: \{ apiKey", line)] == []

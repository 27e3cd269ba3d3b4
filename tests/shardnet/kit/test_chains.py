"""The options of the kit's `shardChain`."""

import json
import subprocess

from tests.e2e.clients import PACKAGES, ROOT, require_installed
from tests.waiting import HANG_TIMEOUT_SECONDS

SCRIPT = """import { shardChain } from "./shardnet/kit/src/chains.js";
const outcome = (options) => { try { return shardChain(1, options); } catch (error) { return error.message; } };
console.log(JSON.stringify(JSON.parse(process.argv[1]).map(outcome)));"""


def test_explorer_and_contracts_are_added_only_on_request():
    require_installed("viem", PACKAGES / "viem")
    contracts = {"contracts": {"multicall3": {"address": "0x" + "11" * 20}}}
    cases = [{}, contracts, {"explorer": True}, {"explorer": "https://example.org/net/explorer/"}, {"explorer": "example.org"}]
    command = ["node", "--input-type=module", "-e", SCRIPT, json.dumps([{"url": "http://localhost:1/shard/0"} | each for each in cases])]
    plain, with_contracts, direct, prefixed, error = json.loads(subprocess.check_output(command, cwd=ROOT, timeout=HANG_TIMEOUT_SECONDS))
    assert set(plain) == {"id", "name", "nativeCurrency", "rpcUrls", "testnet"}
    assert with_contracts == plain | contracts
    for chain, base in ((direct, "http://localhost:1"), (prefixed, "https://example.org/net")):
        explorer = {"name": "shardnet explorer", "url": f"{base}/explorer/shard/1", "apiUrl": f"{base}/shard/1/api"}
        assert chain == plain | {"blockExplorers": {"default": explorer}}
    assert "pass true, or a URL" in error


def test_path_is_kept_only_on_request():
    require_installed("viem", PACKAGES / "viem")
    cases = [{"url": "https://example.org/net/shard/0", "explorer": True} | each for each in ({}, {"keepPath": True})]
    command = ["node", "--input-type=module", "-e", SCRIPT, json.dumps(cases)]
    chains = json.loads(subprocess.check_output(command, cwd=ROOT, timeout=HANG_TIMEOUT_SECONDS))
    for chain, base in zip(chains, ("example.org", "example.org/net"), strict=True):
        assert chain["rpcUrls"]["default"] == {"http": [f"https://{base}/shard/1"], "webSocket": [f"wss://{base}/shard/1"]}
        assert chain["blockExplorers"]["default"]["url"] == f"https://{base}/explorer/shard/1"

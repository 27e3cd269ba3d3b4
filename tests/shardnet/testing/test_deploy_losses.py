"""`shardnet deploy`, the Python API and the viem API reject a constructor that would leave something with the deployer contract.

They also reject one that depends on tx.origin.
"""

import json
import re
import shutil
import subprocess

import pytest
from eth_abi import encode

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.traces import stranded
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import write_artifact
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.network
SENDER, OTHER, ZERO, ONE, TWO = "33", "6077", "5f", "6001", "6002"
"""Instructions that push msg.sender, another account and three numbers."""
STORES = f"{SENDER}5f55"
STORED = "would store the address of"
ORIGIN = "32"
DEPENDS = "depends on tx.origin"


def emit(signature: str, *topics: str, data: bytes = b"") -> str:
    stores = "".join(f"7f{data[at : at + 32].hex()}61{at:04x}52" for at in range(0, len(data), 32))
    return f"{stores}{''.join(reversed(topics))}7f{keccak256(signature.encode()).hex()}61{len(data):04x}5fa{len(topics) + 1}"


def owner(old: str, new: str, event: str = "OwnershipTransferred") -> str:
    return emit(f"{event}(address,address)", old, new)


def role(number: str, account: str, event: str = "RoleGranted") -> str:
    return emit(f"{event}(bytes32,address,address)", number, account, SENDER)


def erc20(source: str, target: str, amount: int) -> str:
    return emit("Transfer(address,address,uint256)", source, target, data=amount.to_bytes(32))


def erc721(source: str, target: str, token: str) -> str:
    return emit("Transfer(address,address,uint256)", source, target, token)


def single(source: str, target: str, amount: int) -> str:
    data = encode(["uint256", "uint256"], [0, amount])
    return emit("TransferSingle(address,address,address,uint256,uint256)", SENDER, source, target, data=data)


def batch(source: str, target: str, *amounts: int) -> str:
    data = encode(["uint256[]", "uint256[]"], [range(len(amounts)), amounts])
    return emit("TransferBatch(address,address,address,uint256[],uint256[])", SENDER, source, target, data=data)


def child(code: str) -> str:
    """Return instructions that run `code` as the constructor of another contract."""
    stores = "".join(f"7f{code[at : at + 64]:0<64}61{at // 2:04x}52" for at in range(0, len(code), 64))
    return f"{stores}61{len(code) // 2:04x}5f5ff050"


CONSTRUCTORS = {
    "owner of another contract": (child(owner(ZERO, f"73{DEPLOYER[2:]}")) + owner(ZERO, OTHER), "would give ownership to"),
    "owner": (STORES + owner(ZERO, SENDER), "would give ownership to"),
    "owner passed on": (owner(ZERO, SENDER) + owner(SENDER, OTHER), None),
    "owner offered": (STORES + owner(ZERO, SENDER) + owner(SENDER, OTHER, "OwnershipTransferStarted"), None),
    "role": (role(ZERO, SENDER) + role(ONE, SENDER) + role(ONE, SENDER, "RoleRevoked"), "would give roles to"),
    "role revoked": (role(ZERO, SENDER) + role(ZERO, OTHER) + role(ZERO, SENDER, "RoleRevoked"), None),
    "ERC-20": (erc20(ZERO, SENDER, 5) + erc20(SENDER, OTHER, 4), "would give tokens to"),
    "ERC-20 passed on": (erc20(ZERO, SENDER, 5) + erc20(SENDER, OTHER, 5), None),
    "ERC-721": (erc721(ZERO, SENDER, ZERO), "would give tokens to"),
    "ERC-721 of another": (erc721(ZERO, OTHER, TWO), None),
    "ERC-1155": (single(ZERO, SENDER, 1), "would give tokens to"),
    "ERC-1155 batch": (batch(ZERO, SENDER, 2, 3) + single(SENDER, OTHER, 2), "would give tokens to"),
    "ERC-1155 passed on": (batch(ZERO, SENDER, 2, 0) + single(SENDER, OTHER, 2) + batch(ZERO, OTHER, 1), None),
    "both": (owner(ZERO, SENDER) + erc20(ZERO, SENDER, 1), "would give ownership and tokens to"),
    "all": (owner(ZERO, SENDER) + role(ZERO, SENDER) + erc20(ZERO, SENDER, 1), "would give ownership, roles and tokens to"),
    "only on shard 1": (f"46600116600857005b{owner(ZERO, SENDER)}", "would give ownership to"),
    "variable": (STORES, STORED),
    "packed variable": (f"{SENDER}60081b6001175f55", STORED),
    "immutable": (f"{SENDER}5f5260205ff3", STORED),
    "Solidity's mapping": (f"{SENDER}5f526003602052600160405f2055", STORED),
    "Vyper's mapping": (f"60035f52{SENDER}602052600160405f2055", STORED),
    "overwritten": (f"{STORES}{OTHER}5f55", None),
    "named on purpose": (f"73{DEPLOYER[2:]}5f55", None),
    "origin in a variable": (f"{ORIGIN}5f55", DEPENDS),
    "origin in an immutable": (f"{ORIGIN}5f5260205ff3", DEPENDS),
    "origin as a key": (f"{ORIGIN}5f52600160405f2055", DEPENDS),
    "origin in another contract": (child(f"{ORIGIN}5f55"), DEPENDS),
    "origin beside the named deployer": (f"73{DEPLOYER[2:]}50{ORIGIN}5f55", DEPENDS),
    "origin only in an event": (owner(ZERO, ORIGIN), None),
    "origin that must be us": (f"{ORIGIN}73{TEST_ACCOUNTS[0].address[2:]}14601b57fe5b{ORIGIN}5f55", None),
    "time": ("425f55", None),
    "malformed events": ("5f5fa0" + emit("Transfer(address,address,uint256)", ZERO, SENDER), None),
}


VIEM = """
import { readFileSync } from "node:fs";
import { createWalletClient, http } from "viem";
import { deployEverywhere } from "./kit/src/deploy.js";
const { shards, account, codes } = JSON.parse(readFileSync(0));
const clients = shards.map(([id, url]) => createWalletClient({ account, chain: { id }, transport: http(url), pollingInterval: 20 }));
const deploy = (code, options) => deployEverywhere(clients, { abi: [], bytecode: code }, options)
  .then(() => null, (error) => error.message);
const errors = [];
for (const code of codes) errors.push(await deploy(code));
console.log(JSON.stringify([errors, await deploy(codes[0], { allowLoss: true })]));
"""


def cause(error):
    return re.split(" the deployer contract|, so ", error)[0]


def nonces(network):
    return [int(shard.rpc("eth_getTransactionCount", network.accounts[0], "pending"), 16) for shard in network.shards]


@pytest.mark.parametrize(("code", "problem"), CONSTRUCTORS.values(), ids=CONSTRUCTORS)
def test_deploy_sends_nothing_if_anything_would_stay_with_the_deployer(network, tmp_path, capsys, code, problem):
    before = nonces(network)
    assert run("deploy", write_artifact(tmp_path, "App", code), "--rpc", network.url) == (1 if problem else 0)
    errors = [cause(line) for line in capsys.readouterr().err.splitlines()]
    assert errors == ([f"error: the constructor of App {problem}"] if problem else [])
    assert nonces(network) == (before if problem else [nonce + 1 for nonce in before])


@pytest.mark.long
def test_viem_rejects_the_same_constructors(network, tmp_path):
    require_installed("viem", PACKAGES / "viem")
    shutil.copytree(ROOT / "shardnet/kit", tmp_path / "kit", ignore=shutil.ignore_patterns("contracts"))
    (tmp_path / "node_modules").symlink_to(PACKAGES)
    codes, problems = zip(*CONSTRUCTORS.values(), strict=True)
    before = nonces(network)
    given = json.dumps(
        {"shards": [(shard.chain_id, shard.url) for shard in network.shards], "account": network.accounts[0], "codes": codes}
    )
    command = ["node", "--input-type=module", "--eval", VIEM]
    errors, allowed = json.loads(subprocess.check_output(command, cwd=tmp_path, input=given, text=True, timeout=HANG_TIMEOUT_SECONDS))
    found = [error and cause(error.removeprefix("The constructor ")) for error in errors]
    assert (found, allowed) == (list(problems), None)
    assert nonces(network) == [nonce + problems.count(None) + 1 for nonce in before]


def test_option_allows_the_loss(network, tmp_path, capsys):
    command = ("deploy", write_artifact(tmp_path, "App", STORES), "--rpc", network.url, "--quiet")
    assert run(*command) == 1
    assert capsys.readouterr().err.endswith("or pass --allow-loss\n")
    assert run(*command, "--allow-loss") == 0
    assert len(capsys.readouterr().out.strip()) == 42


@pytest.mark.parametrize(("method", "options"), [("deploy_everywhere", {}), ("deploy", {"shard": 0})])
def test_python_api_rejects_the_loss_unless_it_is_allowed(network, tmp_path, method, options):
    deploy = getattr(network, method)
    artifact = write_artifact(tmp_path, "App", STORES)
    with pytest.raises(UserError, match=f"{STORED} .* or pass allow_loss=True"):
        deploy(artifact, **options)
    address = deploy(artifact, allow_loss=True, **options).address
    assert network.shards[0].rpc("eth_getStorageAt", address, "0x0", "latest").endswith(DEPLOYER[2:])


def test_payable_constructor_that_depends_on_the_origin_is_rejected_unless_it_is_allowed(network, tmp_path):
    artifact = write_artifact(tmp_path, "App", f"{ORIGIN}5f55")
    with pytest.raises(UserError, match=f"{DEPENDS}.* or pass allow_loss=True"):
        network.deploy(artifact, shard=0, value=5)
    address = network.deploy(artifact, shard=0, value=5, allow_loss=True).address
    assert network.shards[0].rpc("eth_getStorageAt", address, "0x0", "latest").endswith(network.accounts[0][2:].lower())


def test_block_between_the_traces_is_not_mistaken_for_the_origin(network, tmp_path, monkeypatch):
    trace = stranded._trace_changes

    def trace_in_new_block(rpc, *arguments, **options):
        rpc.call("evm_mine")
        return trace(rpc, *arguments, **options)

    monkeypatch.setattr(stranded, "_trace_changes", trace_in_new_block)
    assert run("deploy", write_artifact(tmp_path, "App", "435f5542600155"), "--rpc", network.url) == 0


def test_deploy_sends_nothing_if_the_node_refuses_the_trace(network, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(stranded, "_STATE_DIFF", {"tracer": "unknown"})
    before = nonces(network)
    assert run("deploy", write_artifact(tmp_path, "App", STORES), "--rpc", network.url) == 1
    assert "the node cannot trace the constructor of App" in capsys.readouterr().err
    assert nonces(network) == before


def test_split_is_deployed_although_it_checks_who_deploys_it(network, capsys):
    assert run("deploy", "split", "[1,2]", "[1,1]", 0, 735_700, "--rpc", network.url) == 0
    assert capsys.readouterr().err == ""

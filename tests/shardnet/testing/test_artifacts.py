"""The output of every common compiler and framework is found, deployed with its libraries, and used for decoding."""

import json
import subprocess
from pathlib import Path

import pytest

from shardnet.client.abis import files, load_abis
from shardnet.client.abis.formats import placeholder_of
from shardnet.client.abis.lookup import NotDeployable, read_artifact
from shardnet.client.deployment import link
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.cli.test_commands import run
from tests.shardnet.client.test_abis import ANYWHERE, write

CODE, RUNTIME = "60016002", "6003"
ABI = [{"type": "error", "name": "Late", "inputs": []}]
EVM = {"bytecode": {"object": CODE}, "deployedBytecode": {"object": RUNTIME}}
STANDARD = {"contracts": {"src/Vault.sol": {"IVault": {"abi": []}, "Vault": {"abi": ABI, "evm": EVM}}}, "sources": {}}
APE = {"contractName": "Vault", "abi": ABI, "deploymentBytecode": {"bytecode": "0x" + CODE}, "runtimeBytecode": {"bytecode": RUNTIME}}
PROJECTS = {
    "forge": {"out/Vault.sol/Vault.0.8.30.json": {"abi": ABI, **EVM}, "out/Vault.sol/Vault.abi.json": ABI},
    "hardhat": {"artifacts/c/V.sol/Vault.json": {"contractName": "Vault", "abi": ABI, "bytecode": CODE, "deployedBytecode": RUNTIME}},
    "solc, one contract": {"out/Vault.json": {"abi": ABI, "evm": EVM}},
    "solc, standard": {"out/all.json": STANDARD},
    "build information": {"out/all.json": {"input": {}, "output": STANDARD}},
    "solc, combined": {"out/all.json": {"contracts": {"src/Vault.sol:Vault": {"abi": ABI, "bin": CODE, "bin-runtime": RUNTIME}}}},
    "solc 0.7": {"out/all.json": {"contracts": {"V.sol:Vault": {"abi": json.dumps(ABI), "bin": CODE, "bin-runtime": RUNTIME}}}},
    "solc, files": {"out/Vault.abi": ABI, "out/Vault.bin": CODE + "\n", "out/Vault.bin-runtime": RUNTIME},
    "solcjs": {"out/src_V_sol_Vault.abi": ABI, "out/src_V_sol_Vault.bin": CODE, "out/src_V_sol_Vault.bin-runtime": RUNTIME},
    "vyper": {"out/all.json": {"version": "0.4.3", "src/Vault.vy": {"abi": ABI, "bytecode": "0x" + CODE, "bytecode_runtime": RUNTIME}}},
    "remix": {
        "contracts/artifacts/Vault.json": {"deploy": {}, "data": EVM, "abi": ABI},
        "contracts/artifacts/Vault_metadata.json": {"output": {"abi": ABI}},
    },
    "ape": {".build/__local__.json": {"manifest": "ethpm/3", "contractTypes": {"Vault": APE}}, ".build/abi/Vault.json": ABI},
}
LINKED = Path(__file__).parents[1] / "kit" / "project" / "src" / "Linked.sol"


@pytest.mark.parametrize("tool", PROJECTS)
def test_artifact_can_be_looked_up_by_contract_name_or_deployed_bytecode(tmp_path, tool):
    for name, content in PROJECTS[tool].items():
        write(tmp_path / name, content)
    contract, abis = read_artifact("Vault", tmp_path), load_abis(folder=tmp_path)
    assert (contract.name, contract.bytecode, contract.abi[0]["name"]) == ("Vault", CODE, "Late")
    assert read_artifact(contract.path).bytecode == CODE
    assert (abis.identify(ANYWHERE, bytes.fromhex(RUNTIME)).name, abis.problems) == ("Vault", ())


def test_artifact_with_several_contracts_requires_a_contract_name(tmp_path):
    contracts = {name: {"abi": [], "bin": f"0{at}"} for at, name in enumerate(("a.sol:A", "a.sol:B", "b.sol:B"))}
    path = write(tmp_path / "all.json", {"contracts": contracts})
    assert [read_artifact(f"{path}:{name}").bytecode for name in ("A", "b.sol:B")] == ["00", "02"]
    for suffix in ("", ":B", ":C"):
        with pytest.raises(NotDeployable, match=r"a\.sol:B, b\.sol:B: select one"):
            read_artifact(f"{path}{suffix}")


def test_artifact_lookup_prefers_the_file_without_a_compiler_version_suffix(tmp_path):
    for version in ("20", "30"):
        write(tmp_path / f"out/V.sol/Vault.0.8.{version}.json", {"abi": [], "bytecode": version})
    with pytest.raises(NotDeployable, match=r"Vault\.0\.8\.20\.json and \S+Vault\.0\.8\.30\.json are both named"):
        read_artifact("Vault", tmp_path)
    write(tmp_path / "out/V.sol/Vault.json", {"abi": [], "bytecode": CODE})
    assert read_artifact("Vault", tmp_path).bytecode == CODE


def test_search_by_name_is_not_limited_by_project_size(tmp_path, monkeypatch):
    for number in range(2_100):
        write(tmp_path / f"out/I{number}.json", [])
    write(tmp_path / "out/Vault.json", {"abi": ABI, **EVM})
    assert load_abis(folder=tmp_path).identify(ANYWHERE, bytes.fromhex(RUNTIME)).name == "Vault"
    monkeypatch.setattr(files, "FILES_MAX", 2)
    assert read_artifact("Vault", tmp_path).bytecode == CODE


def hardhat(folder, source, name, code="", needs=None):
    references = {} if needs is None else {needs[0]: {needs[1]: [{"start": 1, "length": 20}]}}
    code = code if needs is None else "73" + placeholder_of(":".join(needs))
    artifact = {"contractName": name, "sourceName": source, "abi": [], "bytecode": "0x" + code, "linkReferences": references}
    return write(folder / "artifacts" / source / f"{name}.json", artifact)


def test_library_is_chosen_by_its_source_file(tmp_path):
    hardhat(tmp_path, "a.sol", "Math", "0a")
    hardhat(tmp_path, "b.sol", "Math", "0b")
    contract, (library,) = link(read_artifact(hardhat(tmp_path, "c.sol", "User", needs=("b.sol", "Math"))))
    assert (library.contract.bytecode, contract.bytecode) == ("0b", "73" + library.address[2:].lower())
    with pytest.raises(NotDeployable, match=r"needs the library d\.sol:Math, which is not in its build output"):
        link(read_artifact(hardhat(tmp_path, "c.sol", "User", needs=("d.sol", "Math"))))


def test_libraries_that_need_each_other_are_refused(tmp_path):
    hardhat(tmp_path, "a.sol", "A", needs=("a.sol", "B"))
    with pytest.raises(NotDeployable, match="circular or too deeply nested"):
        link(read_artifact(hardhat(tmp_path, "a.sol", "B", needs=("a.sol", "A"))))


@pytest.mark.parametrize("form", ["combined", "files"])
def test_library_is_found_even_if_the_artifact_has_no_link_references(tmp_path, form):
    placeholder = placeholder_of("a.sol:Math")
    contracts = {"a.sol:Math": {"abi": [], "bin": "0a"}, "a.sol:User": {"abi": [], "bin": "73" + placeholder}}
    output = {"User.abi": [], "User.bin": f"73{placeholder}\n\n// {placeholder[2:-2]} -> a.sol:Math\n", "Math.abi": [], "Math.bin": "0a"}
    for name, content in (output if form == "files" else {"all.json": {"contracts": contracts}}).items():
        write(tmp_path / "out" / name, content)
    assert [library.contract.bytecode for library in link(read_artifact("User", tmp_path))[1]] == ["0a"]


@pytest.mark.long
@pytest.mark.network
def test_output_of_solc_is_deployed_with_nested_libraries(network, tmp_path, capsys):
    require_installed("solc", PACKAGES / "solc")
    sources, selection = {"Linked.sol": {"content": LINKED.read_text()}}, {"*": {"*": ["abi", "evm.bytecode", "evm.deployedBytecode"]}}
    job = json.dumps({"language": "Solidity", "sources": sources, "settings": {"outputSelection": selection}})
    script = "process.stdout.write(require(process.argv[1]).compile(process.argv[2]))"
    path = write(tmp_path / "all.json", subprocess.check_output(["node", "-e", script, PACKAGES / "solc", job], text=True))
    assert run("deploy", f"{path}:Linked", "--rpc", network.url) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.partition(" on shard 0 ")[0].split()[-1] for line in lines if " on shard 0 " in line] == ["Low", "High", "Linked"]
    assert network.contract_at(f"{path}:Linked", lines[-1].split()[3]).on[2].read.sum() == 21
    assert network.deploy_everywhere(f"{path}:Linked").on[1].read.sum() == 21

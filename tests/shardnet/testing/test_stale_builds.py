"""A build that is older than its sources gets a warning, and no other build does. The artifacts imitate those of the real tools."""

import json
import os
import shutil
from pathlib import Path

import pytest

from primitives.hashing import keccak256
from shardnet.client.abis.formats import placeholder_of
from shardnet.client.abis.freshness import CHECKOUT_SECONDS_MAX, stale_warning
from shardnet.client.abis.lookup import read_artifact
from shardnet.testing import StaleBuildWarning
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import ECHO

SOURCES = {"src/Vault.sol": b'import "../lib/Base.sol";\ncontract Vault is Base {}\n', "lib/Base.sol": b"contract Base {\n}\n"}


def write(path: Path, content: bytes | dict) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else json.dumps(content).encode())
    return path


def forge_build(folder: Path, sources: dict[str, bytes] = SOURCES, bytecode: dict | None = None) -> Path:
    """Write the sources, and forge's artifact of the first one. Return the artifact's path."""
    own = Path(next(iter(sources)))
    for name, content in sources.items():
        write(folder / name, content)
    hashes = {name: {"keccak256": "0x" + keccak256(content).hex()} for name, content in sorted(sources.items())}
    metadata = {"sources": hashes, "settings": {"compilationTarget": {str(own): own.stem}}}
    artifact = {"abi": [], "bytecode": bytecode or {"object": ECHO}, "metadata": metadata}
    return write(folder / "out" / own.name / f"{own.stem}.json", artifact)


def warning(path: Path) -> str | None:
    return stale_warning(read_artifact(path))


@pytest.mark.parametrize("name", SOURCES)
def test_a_changed_source_or_import_is_named_until_the_next_build(tmp_path, name):
    path = forge_build(tmp_path)
    write(tmp_path / name, b"// mended")
    os.utime(tmp_path / name, (0, 0))
    assert warning(path) == f"the build of Vault is out of date, because {name} has changed: run `forge build`"
    assert warning(forge_build(tmp_path, SOURCES | {name: b"// mended"})) is None


def test_a_checkout_gives_no_warning(tmp_path):
    path = forge_build(tmp_path)
    os.utime(path, (0, 0))
    write(tmp_path / "src/Vault.sol", SOURCES["src/Vault.sol"].replace(b"\n", b"\r\n"))
    assert warning(path) is None
    for name in reversed(SOURCES):
        (tmp_path / name).unlink()
        assert warning(path) is None


def test_an_old_copy_and_the_artifact_of_a_package_give_no_warning(tmp_path):
    path = forge_build(tmp_path)
    write(tmp_path / "src/Vault.sol", b"// version 2")
    package = write(tmp_path / "node_modules/vault/package.json", {}).parent
    shutil.copytree(tmp_path / "out", package / "out")
    for copy in (write(tmp_path / "test/old/Vault.json", path.read_bytes()), package / "out/Vault.sol/Vault.json"):
        assert warning(copy) is None


@pytest.mark.parametrize("hashes", [None, 7, {"src/Vault.sol": {}}])
def test_malformed_metadata_gives_no_warning(tmp_path, hashes):
    artifact = json.loads((path := forge_build(tmp_path)).read_text())
    artifact["metadata"]["sources"] = hashes
    assert warning(write(path, artifact)) is None


@pytest.mark.parametrize(
    ("source", "artifact", "remedy"),
    [
        ("src/Vault.sol", {"contracts": {"src/Vault.sol:Vault": {"abi": [], "bin": ECHO}}}, "compile it again"),
        ("src/Vault.vy", {"src/Vault.vy": {"abi": [], "bytecode": ECHO}}, "compile it again"),
        ("contracts/Vault.vy", {"abi": [], "contractName": "Vault", "sourceId": "contracts/Vault.vy"}, "run `ape compile --force`"),
    ],
    ids=["solc", "vyper", "ape"],
)
def test_an_artifact_without_hashes_is_judged_by_modification_time(tmp_path, source, artifact, remedy):
    path = write(tmp_path / "build/all.json", artifact)
    os.utime(path, (0, 0))
    os.utime(write(tmp_path / source, b""), (0, CHECKOUT_SECONDS_MAX))
    assert warning(path) is None
    os.utime(tmp_path / source, (0, CHECKOUT_SECONDS_MAX + 1))
    assert warning(path) == f"the build of Vault is out of date, because {source} has changed: {remedy}"


@pytest.mark.network
@pytest.mark.parametrize("name", ["Vault", "Maths"])
def test_a_deployment_warns_once_of_its_contract_or_its_library(network, tmp_path, capsys, name):
    forge_build(tmp_path, {"src/Maths.sol": b"library Maths {}"})
    references = {"src/Maths.sol": {"Maths": [{"start": len(ECHO) // 2, "length": 20}]}}
    path = forge_build(tmp_path, bytecode={"object": ECHO + placeholder_of("src/Maths.sol:Maths"), "linkReferences": references})
    write(tmp_path / f"src/{name}.sol", b"// mended")
    with pytest.warns(StaleBuildWarning, match=f"the build of {name} is out of date") as caught:
        network.deploy(path, shard=0)
    assert [each.filename for each in caught] == [__file__]
    assert run("deploy", path, "--rpc", network.url) == 0
    assert capsys.readouterr().err.count(f"warning: the build of {name} is out of date") == 1


@pytest.mark.parametrize(
    ("scripts", "command"), [({"build": "forge build"}, "npm run build"), ({"build": "vite"}, "forge build"), (7, "forge build")]
)
def test_the_advice_is_the_npm_script_that_builds(tmp_path, scripts, command):
    path = forge_build(tmp_path)
    write(tmp_path / "package.json", {"scripts": scripts})
    write(tmp_path / "src/Vault.sol", b"// mended")
    assert warning(path).endswith(f": run `{command}`")

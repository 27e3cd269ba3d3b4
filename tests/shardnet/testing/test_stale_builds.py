"""A provably stale build fails a test, a suspected one gets a warning, and no other build does either.

The artifacts imitate those of the real tools.
"""

import json
import os
import shutil
import subprocess
from functools import partial
from pathlib import Path

import pytest

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet import testing
from shardnet.client.abis.formats import placeholder_of
from shardnet.client.abis.freshness import CHECKOUT_SECONDS_MAX, Staleness, find_staleness
from shardnet.client.abis.lookup import read_artifact
from shardnet.testing import StaleBuildWarning
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import ECHO
from tests.waiting import HANG_TIMEOUT_SECONDS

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


def hardhat_build(folder: Path, version: str = "1.0.0", text: str = "// base\n") -> Path:
    """Write a build of Hardhat 3 that imports `text` from this `version` of a package. Version 1.0.0 is installed. Return the artifact."""
    own = "project/src/Vault.sol"
    base = f"npm/@acme/base@{version}/Base.sol"
    write(folder / "src/Vault.sol", b"// vault")
    write(folder / "node_modules/@acme/base/package.json", {"version": "1.0.0"})
    write(folder / "node_modules/@acme/base/Base.sol", text.encode())
    given = {"sources": {own: {"content": "// vault"}, base: {"content": text}}}
    output = {"sources": {own: {"ast": {"nodes": [{"absolutePath": base}]}}, base: {"ast": {"nodes": []}}}}
    write(folder / "artifacts/build-info/1.json", {"_format": "hh3-sol-build-info-1", "input": given})
    write(folder / "artifacts/build-info/1.output.json", {"output": output})
    names = {"contractName": "Vault", "sourceName": "src/Vault.sol", "inputSourceName": own, "buildInfoId": "1"}
    return write(folder / "artifacts/src/Vault.sol/Vault.json", {"abi": [], "bytecode": ECHO, **names})


def forge_cache(folder: Path, source: str, written: str, out: str = "out", is_preprocessed: bool = False) -> None:
    """Write forge's record that it has compiled `source` to the file `written`."""
    files = {source: {"artifacts": {"Vault": {"0.8.39": {"default": {"path": written, "build_id": "1"}}}}}}
    paths = {"artifacts": out, "tests": "test", "scripts": "script"}
    write(folder / "cache/solidity-files-cache.json", {"paths": paths, "files": files, "preprocessed": is_preprocessed})


def staleness(path: Path) -> Staleness | None:
    return find_staleness(read_artifact(path))


def stale(source: str, remedy: str = "run `forge build`", *, is_proven: bool) -> Staleness:
    return Staleness(f"the build of Vault is out of date, because {source} has changed: {remedy}", is_proven)


@pytest.mark.parametrize("name", SOURCES)
def test_a_changed_source_or_import_is_named_until_the_next_build(tmp_path, name):
    path = forge_build(tmp_path)
    write(tmp_path / name, b"// mended")
    os.utime(tmp_path / name, (0, 0))
    assert staleness(path) == stale(name, is_proven=True)
    assert staleness(forge_build(tmp_path, SOURCES | {name: b"// mended"})) is None


def test_a_checkout_gives_no_warning(tmp_path):
    path = forge_build(tmp_path)
    os.utime(path, (0, 0))
    write(tmp_path / "src/Vault.sol", SOURCES["src/Vault.sol"].replace(b"\n", b"\r\n"))
    assert staleness(path) is None
    for name in reversed(SOURCES):
        (tmp_path / name).unlink()
        assert staleness(path) is None


def test_an_old_copy_and_the_artifact_of_a_package_give_no_warning(tmp_path):
    path = forge_build(tmp_path)
    write(tmp_path / "src/Vault.sol", b"// version 2")
    package = write(tmp_path / "node_modules/vault/package.json", {}).parent
    shutil.copytree(tmp_path / "out", package / "out")
    for copy in (write(tmp_path / "test/old/Vault.json", path.read_bytes()), package / "out/Vault.sol/Vault.json"):
        assert staleness(copy) is None


@pytest.mark.parametrize("hashes", [None, 7, {"src/Vault.sol": {}}])
def test_malformed_metadata_gives_no_warning(tmp_path, hashes):
    artifact = json.loads((path := forge_build(tmp_path)).read_text())
    artifact["metadata"]["sources"] = hashes
    assert staleness(write(path, artifact)) is None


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
    assert staleness(path) is None
    os.utime(tmp_path / source, (0, CHECKOUT_SECONDS_MAX + 1))
    assert staleness(path) == stale(source, remedy, is_proven=False)


@pytest.mark.network
@pytest.mark.parametrize("name", ["Vault", "Maths"])
def test_a_deployment_rejects_a_stale_contract_or_library(network, tmp_path, capsys, name):
    forge_build(tmp_path, {"src/Maths.sol": b"library Maths {}"})
    references = {"src/Maths.sol": {"Maths": [{"start": len(ECHO) // 2, "length": 20}]}}
    path = forge_build(tmp_path, bytecode={"object": ECHO + placeholder_of("src/Maths.sol:Maths"), "linkReferences": references})
    loaded = testing.read_artifact(path)
    write(tmp_path / f"src/{name}.sol", b"// mended")
    sentence = f"^the build of {name} is out of date"
    for artifact in (path, loaded):
        for deploy in (partial(network.deploy, shard=0), partial(network.create, shard=0), network.deploy_everywhere):
            with pytest.raises(UserError, match=sentence):
                deploy(artifact)
    own = tmp_path / f"out/{name}.sol/{name}.json"
    for load in (testing.read_artifact, partial(network.contract_at, address=network.accounts[0])):
        with pytest.raises(UserError, match=sentence):
            load(own)
    copy = shutil.copytree(tmp_path / "out", tmp_path / "previous/out") / "Vault.sol/Vault.json"
    with pytest.warns(StaleBuildWarning, match=sentence) as caught:
        network.deploy(testing.read_artifact(copy), shard=0)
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
    assert staleness(path).sentence.endswith(f": run `{command}`")


def special_builds(folder: Path) -> dict[Path, Staleness | None]:
    """Write a project for each special case, with a source that differs from the build's. Return the right finding for each artifact."""
    cases: dict[Path, Staleness | None] = {}
    for name in ("custom", "previous"):
        path = forge_build(folder / name)
        forge_cache(folder / name, "src/Vault.sol", "Vault.sol/Vault.json", out="custom")
        write(folder / name / "lib/Base.sol", b"// edited")
        moved = path.parents[1].rename(folder / name / name)
        cases[moved / "Vault.sol/Vault.json"] = stale("lib/Base.sol", is_proven=name == "custom")

    cases[forge_build(folder / "node_modules/vault")] = stale("src/Vault.sol", is_proven=False)
    write(folder / "node_modules/vault/src/Vault.sol", b"// edited")

    remedy = "delete out/Vault.sol/Vault.json, which forge no longer writes, and run `forge build`"
    cases[forge_build(folder / "renamed")] = stale("src/Vault.sol", remedy, is_proven=True)
    forge_cache(folder / "renamed", "src/Vault.sol", "Vault.sol/Safe.json")
    write(folder / "renamed/src/Vault.sol", b"contract Safe {}")

    for name in ("src", "test", "script"):
        source = f"{name}/Vault.sol"
        project = folder / f"dynamic-{name}"
        cases[forge_build(project, {source: b"// as compiled"})] = stale(source, is_proven=name == "src")
        forge_cache(project, source, "Vault.sol/Vault.json", is_preprocessed=True)
        write(project / source, b"// as written")

    base = "node_modules/@acme/base/Base.sol"
    for version, is_proven in {"1.0.0": True, "local": True, "0.9.0": False}.items():
        cases[hardhat_build(folder / version, version)] = stale(base, "run `npx hardhat compile`", is_proven=is_proven)
        write(folder / version / base, b"// edited")

    cases[forge_build(folder / "script")] = stale("src/Vault.sol", "run `npm run build`", is_proven=True)
    write(folder / "script/package.json", {"scripts": {"build": "forge build"}})
    write(folder / "script/src/Vault.sol", b"// edited")

    cases[hardhat_build(folder / "rewritten")] = stale(base, "run `npx hardhat compile`", is_proven=False)
    write(folder / "rewritten/node_modules/hardhat-preprocessor/package.json", {})
    write(folder / "rewritten" / base, b"// as written")

    cases[hardhat_build(folder / "encoding", text="// \ufffd\r\n// mixed line ends\n")] = None
    write(folder / "encoding" / base, b"// \xfc\n// mixed line ends\n")
    return cases


def test_a_build_is_provably_stale_only_if_compiling_would_replace_it(tmp_path):
    cases = special_builds(tmp_path)
    assert {path: staleness(path) for path in cases} == cases


def test_the_kit_judges_builds_as_python_does(tmp_path):
    require_installed("viem", PACKAGES / "viem")
    cases = special_builds(tmp_path)
    script = """
        const { checkBuild } = await import(process.argv[1]);
        const { readFileSync } = await import("node:fs");
        for (const path of process.argv.slice(2)) {
          let found = null;
          process.emitWarning = (sentence) => { found = [sentence, false]; };
          try { checkBuild(JSON.parse(readFileSync(path)), path); } catch (error) { found = [error.message, true]; }
          console.log(JSON.stringify(found));
        }
    """
    command = ["node", "--input-type=module", "-e", script, ROOT / "shardnet/kit/src/freshness.js", *cases]
    output = subprocess.run(command, capture_output=True, text=True, check=True, timeout=HANG_TIMEOUT_SECONDS).stdout
    expected = [each and [f"T{each.sentence[1:]}.", each.is_proven] for each in cases.values()]
    assert [json.loads(line) for line in output.splitlines()] == expected

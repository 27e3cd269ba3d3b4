"""ABI files are found and checked, contracts are recognized by their code, and any data decodes to text or to None."""

import json
import os
import re
from pathlib import Path

import pytest
from eth_abi import encode

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard import contracts
from shardnet.client.abis import Abis, Contract, files, load_abis
from shardnet.client.abis.system import SYSTEM_ERRORS

ANYWHERE = b"\x11" * 20


def entry(kind: str, name: str, *types: str, **more):
    return {"type": kind, "name": name, "inputs": [{"name": "", "type": each, "indexed": False} for each in types], "outputs": [], **more}


def encoded(signature: str, types=(), values=()) -> bytes:
    return keccak256(signature.encode())[:4] + encode(types, values)


def write(path: Path, content: object) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return path


def test_the_artifacts_of_forge_and_hardhat_are_found(tmp_path: Path) -> None:
    write(tmp_path / "out/A.sol/A.0.8.24.json", {"abi": [], "deployedBytecode": {"object": "0x6001"}})
    write(tmp_path / "out/build-info/1.json", "{")
    write(tmp_path / "out/other.json", {"version": 1})
    write(tmp_path / "out/Cut.json", '{"abi": [')
    write(tmp_path / "artifacts/contracts/B.sol/x.json", {"contractName": "B", "abi": [], "deployedBytecode": "0x6002"})
    write(tmp_path / "artifacts/contracts/B.sol/x.dbg.json", "{")
    abis = load_abis(folder=tmp_path)
    assert [abis.identify(ANYWHERE, bytes([0x60, number])).name for number in (1, 2)] == ["A", "B"]
    assert abis.problems == (f"{tmp_path}/out/Cut.json is not valid JSON: compile it again, or remove it",)


@pytest.mark.parametrize(
    "content",
    ["", "[" * 100_000, {}, [1], [{"type": "error"}], [{"name": "f", "inputs": 3}], [{"name": "\ud800"}], {"abi": [], "bytecode": "0xz"}]
    + [[entry("error", "E", kind)] for kind in (f"bool[{'9' * 5000}]", "bool" + "[1]" * 3000)],
    ids=lambda content: str(content)[:20].encode("ascii", "replace").decode(),
)
def test_invalid_abi_file_gives_a_one_line_error(tmp_path: Path, content: object) -> None:
    with pytest.raises(UserError, match=r"^\S+bad.json [^\n]+: [^\n]+$"):
        load_abis([write(tmp_path / "bad.json", content)])


def test_abi_loader_reports_a_named_pipe_or_a_missing_path(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe.json")
    assert "is not a file" in load_abis([tmp_path]).problems[0]
    with pytest.raises(UserError, match="does not exist"):
        load_abis([tmp_path / "missing"])


def test_number_of_abi_files_is_limited(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "FILES_MAX", 2)
    for name in "abcd":
        write(tmp_path / f"{name}.json", [])
    abis = load_abis([tmp_path])
    assert (len(abis.contracts), abis.problems[0][:25]) == (2, "only the first 2 ABI file")


def test_contract_is_recognized_even_if_its_immutables_or_linked_libraries_or_metadata_differ() -> None:
    def code(immutable: str, library: str, metadata: str, last: str = "00") -> str:
        return f"60017f{immutable * 32}73{library}{last}a1{metadata * 4}0005"

    one, twin = (Contract(name, (), deployed=code("00", f"__${'a' * 34}$__", mark)) for name, mark in (("One", "01"), ("Twin", "02")))
    linked = "77" * 20
    assert Abis([one, twin]).identify(ANYWHERE, bytes.fromhex(code("09", linked, "02"))) is twin
    assert Abis([one]).identify(ANYWHERE, bytes.fromhex(code("09", linked, "03"))) is one
    assert Abis([one, twin]).identify(ANYWHERE, bytes.fromhex(code("09", linked, "03"))) is None
    assert Abis([one]).identify(ANYWHERE, bytes.fromhex(code("09", linked, "01", last="01"))) is None


def test_decoded_revert_reasons_contain_no_control_characters() -> None:
    abis = Abis([Contract("C", (entry("error", "Bad\x1b", "string", "int8[]"),))])
    assert abis.reason(encoded("Bad\x1b(string,int8[])", ["string", "int8[]"], ["a\n\x9b", [-1, 2]])) == 'Bad ("a\\n ", [-1, 2])'
    assert abis.reason(encoded("Error(string)", ["string"], ["no\rway"])) == "no way"
    assert abis.reason(encoded("Panic(uint256)", ["uint256"], [0x12])) == "division or modulo by zero"
    assert [abis.reason(data) for data in (b"", encoded("Error(string)"))] == ["", "0x08c379a0"]


def test_indexed_arguments_distinguish_events_that_have_the_same_signature() -> None:
    def transfer(*indexed: bool):
        inputs = [{"name": "", "type": kind, "indexed": flag} for kind, flag in zip(("string", "uint256"), indexed, strict=True)]
        return entry("event", "E", inputs=inputs)

    abis, topic = Abis([Contract("C", (transfer(True, True), transfer(False, True)))]), keccak256(b"E(string,uint256)")
    seven = encode(["uint256"], [7])
    assert abis.event([topic, seven], encode(["string"], ["x"])).text == 'E("x", 7)'
    assert abis.event([topic, bytes(32), seven], b"").text == f"E(0x{'00' * 32}, 7)"
    assert abis.event([], b"") is None


def test_abi_data_with_overlapping_offsets_is_not_decoded() -> None:
    count = 500
    level = encode(["uint256"], [count]) + encode(["uint256"], [32 * count]) * count
    data = encoded("f(uint256[][][])", ["uint256"], [32]) + 3 * level
    assert Abis([Contract("C", (entry("function", "f", "uint256[][][]"),))]).call(data) is None


@pytest.mark.parametrize(
    "kind", ["", "what", "uint7", "()", "()[]", "uint256[0]", "Lib.Kind storage", "é", "bool", "string", "bytes[]", "string[999999999999]"]
)
def test_unknown_types_and_malformed_data_are_not_decoded(kind: str) -> None:
    abis = Abis([Contract("C", (entry("error", "E", kind),))])
    for words in ([2**256 - 1], [32, 2**255], [32, 1, 2**256 - 1]):
        assert abis.error(encoded(f"E({kind})", ["uint256"] * len(words), words)) is None


def test_list_of_system_errors_matches_the_contract_sources() -> None:
    paths = Path(contracts.__file__).parent.glob("*.vy")
    sources = "".join(path.read_text() for path in paths if path.stem not in ("token", "nft"))
    assert set(re.findall(r'method_id\("([A-Z][^"]*)"', sources)) == set(SYSTEM_ERRORS.split())

"""The ABIs served to the explorer follow the project's files, and expose nothing else from them."""

import itertools
import json

from primitives.hashing import keccak256
from shardnet.client.abis import Abis
from shardnet.client.abis.publishing import publisher
from shardnet.client.abis.watching import WatchedAbis

SECRET = "not for the page"
ERROR = {"type": "error", "name": "Late", "inputs": [{"name": "by", "type": "uint8", "internalType": SECRET}], "note": SECRET}
ARTIFACT = {"abi": [ERROR], "bytecode": "0x" + "c1" * 40, "deployedBytecode": "0x" + "c2" * 40, "metadata": SECRET}


def watch(folder, *paths):
    return WatchedAbis(paths, folder, now=itertools.count(step=3600).__next__)


def test_abi_files_are_reloaded_when_created_changed_or_deleted(tmp_path):
    document, path = publisher(watch(tmp_path).current), tmp_path / "out" / "A.json"
    empty = document()
    assert document() is empty
    path.parent.mkdir()
    path.write_text(json.dumps(ARTIFACT))
    assert b'"Late"' in document()
    path.write_text(json.dumps([ERROR | {"name": "Later"}]))
    assert b'"Later"' in document()
    path.unlink()
    assert document() == empty


def test_explicit_abi_file_keeps_its_last_valid_content_while_a_build_rewrites_it(tmp_path):
    path = tmp_path / "A.json"
    path.write_text(json.dumps(ARTIFACT))
    watched = watch(tmp_path, path)
    before = watched.current()
    path.write_text("{")
    assert watched.current() is before
    assert [contract.name for contract in before.contracts] == ["A"]


def test_published_abis_contain_no_bytecode_paths_or_secrets(tmp_path):
    (tmp_path / "A.json").write_text(json.dumps(ARTIFACT))
    (tmp_path / "keys.json").write_text(json.dumps({"key": SECRET}))
    text = publisher(watch(tmp_path, tmp_path).current)().decode()
    assert '"Late"' in text
    assert [part for part in (SECRET, "c1c1c1", "c2c2c2", tmp_path.name) if part in text] == []


def test_published_functions_have_one_of_the_four_mutabilities(tmp_path):
    fields = {
        "a": {"stateMutability": "pure"},
        "b": {"constant": True, "payable": False},
        "c": {"payable": True},
        "d": {"stateMutability": SECRET},
    }
    (tmp_path / "A.json").write_text(json.dumps([{"type": "function", "name": name} | each for name, each in fields.items()]))
    functions = json.loads(publisher(watch(tmp_path, tmp_path).current)())["function"].values()
    found = {each["name"]: each["mutability"] for entries in functions for each in entries if each["contracts"] == ["A"]}
    assert found == {"a": "pure", "b": "view", "c": "payable", "d": "nonpayable"}


def test_namesakes_are_listed_apart_and_copies_once(tmp_path):
    for folder, name, code in (("a", "Late", "c2"), ("b", "Early", "c3"), ("c", "Late", "c2")):
        (tmp_path / folder).mkdir()
        abi = [ERROR | {"name": name}, {"type": "function", "name": "pay"}]
        (tmp_path / folder / "A.json").write_text(json.dumps({"abi": abi, "deployedBytecode": code * 40}))
    document = json.loads(publisher(watch(tmp_path, tmp_path).current)())
    entries = [entry for kind in ("function", "error", "event") for found in document[kind].values() for entry in found]
    own = [each for each in document["contracts"] if each["name"] == "A"]
    assert [[entries[number]["name"] for number in each["entries"]] for each in own] == [["pay", "Late"], ["pay", "Early"]]
    assert [len(each["patterns"]) for each in own] == [1, 1]
    assert entries[own[0]["entries"][0]] == {"name": "pay", "inputs": [], "outputs": [], "mutability": "nonpayable", "contracts": ["A"]}
    assert [set(each) for each in document["fingerprints"]] == [{"name", "size", "length", "gaps", "crc32"}] * 3


def test_error_of_layerzero_is_named_without_its_abi():
    error = "LZ_Unauthorized()"
    assert Abis().reason(keccak256(error.encode())[:4]) == error

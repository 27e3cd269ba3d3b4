"""Only the places that the compiler fills may differ from the deployed code."""

import json
import re

import pytest

from node.verification.building import MISMATCH, verify
from node.verification.limits import JobLimits
from node.verification.matching import CompiledCode, compare
from node.verification.messages import VerificationError
from node.verification.running import Runner
from tests.node.verification.support import LAMP, runtime_code, standard_input, submission


def metadata(filler: bytes) -> bytes:
    return b"\xa2\x64ipfs\x58\x22\x12\x20" + filler * 32 + b"\x64solc\x43\x00\x08\x1e\x00\x33"


def verified(given, code, name="Lamp"):
    return verify(submission(given, code, name), Runner(JobLimits()))


def test_change_of_any_single_byte_is_a_mismatch_unless_it_is_in_the_hash():
    compiled = CompiledCode(b"\x61\0\0\x61\0\0\xfe" + metadata(b"a"), [[slice(1, 3), slice(4, 6)]], has_hash=True)
    deployed = b"\x61ok\x61ok\xfe" + metadata(b"a")
    assert compare(deployed, compiled, bytes) == "exact"
    results = [compare(deployed[:i] + b"\xff" + deployed[i + 1 :], compiled, bytes) for i in range(len(deployed))]
    assert results == [None] * 17 + ["partial"] * 32 + [None] * 11
    assert compare(deployed + b"\0", compiled, bytes) is None


def test_imitated_metadata_at_the_end_proves_nothing_and_hides_nothing():
    compiled = CompiledCode(b"\xfe" + metadata(b"a"), [], has_hash=False)
    assert compare(compiled.code, compiled, bytes) == "partial"
    assert compare(b"\xfe" + metadata(b"b"), compiled, bytes) is None


def test_constant_that_looks_like_a_hash_may_not_differ():
    compiled = CompiledCode(metadata(b"a") + metadata(b"b"), [], has_hash=True)
    deployed = metadata(b"c") + metadata(b"d")
    assert compare(deployed, compiled, lambda: metadata(b"a") + metadata(b"e")) is None
    assert compare(deployed, compiled, lambda: metadata(b"f") + metadata(b"e")) == "partial"


def test_library_matches_with_its_own_address():
    compiled = CompiledCode(b"\x73" + bytes(20) + b"\x30\x14" + metadata(b"a"), [], has_hash=True)
    assert compare(compiled.code.replace(bytes(20), b"x" * 20), compiled, bytes) == "exact"


@pytest.mark.long
@pytest.mark.parametrize("options", [{"bytecodeHash": "none"}, {"appendCBOR": False}])
def test_identical_code_without_a_hash_is_a_partial_match(options):
    given = standard_input(LAMP, metadata=options)
    assert verified(given, runtime_code(given)).match == "partial"


@pytest.mark.long
def test_factory_with_other_comments_is_a_partial_match_but_not_with_another_product():
    source = "contract Factory { function make() external { new Lamp(); } }" + LAMP
    code = runtime_code(standard_input(source), "Factory")
    assert verified(standard_input(source + "!"), code, "Factory").match == "partial"
    with pytest.raises(VerificationError, match=MISMATCH):
        verified(standard_input(source.replace("+ 1", "+ 2")), code, "Factory")


@pytest.mark.long
def test_library_that_was_linked_after_the_build_matches_exactly_and_unrelated_files_are_dropped():
    source = "library Fuse { function check() external {} } contract Lamp { function dim() external { Fuse.check(); } }"
    code = re.sub("__.{36}__", "11" * 20, runtime_code(standard_input(source)))
    given = standard_input(source, libraries={"A.sol": {"Fuse": "0x" + "11" * 20}})
    given["sources"]["Unproven.sol"] = {"content": "contract Lamp {}"}
    record = verified(given, code)
    assert record.match == "exact"
    assert json.loads(json.loads(bytes(record.source_code))[1:-1])["sources"] == {"A.sol": {"content": source}}


@pytest.mark.long
def test_null_turns_the_optimizer_off_as_in_solc():
    record = verified(standard_input(LAMP, optimizer=None), runtime_code(standard_input(LAMP)))
    assert (record.match, record.is_optimized) == ("exact", False)

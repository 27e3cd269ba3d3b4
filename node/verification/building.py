"""Turns a submission into a record: cleans the input, compiles it and compares the code. This runs in a job's process."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, replace
from typing import Any
from urllib.parse import unquote_to_bytes

import msgspec

from node.verification.compilers import compile_command, plain_line
from node.verification.limits import ABI_BYTES_MAX
from node.verification.matching import CompiledCode, compare
from node.verification.messages import MISMATCH, Match, Record, Submission, VerificationError
from node.verification.origins import Fingerprint, fingerprint, origin_of
from node.verification.running import Runner

_RUNTIME_OUTPUTS = [f"evm.deployedBytecode.{part}" for part in ("object", "linkReferences", "immutableReferences")]
_OUTPUTS = ["abi", "metadata", "evm.bytecode.object", *_RUNTIME_OUTPUTS]
_USUAL_OUTPUTS = {"*": {"*": ["abi", "evm.bytecode", "evm.deployedBytecode", "metadata"]}}
"""The selection in a stored input, for users who compile it again."""
_CODE_SETTINGS = ("debug", "evmVersion", "experimental", "libraries", "metadata", "optimizer", "remappings", "viaIR", "viaSSACFG")
"""The settings that decide the code. Others are dropped, such as `modelChecker`, which can start further programs."""
_PLACEHOLDER = re.compile(r"__.{36}__")


class _Source(msgspec.Struct):
    content: str


class _Input(msgspec.Struct):
    """Standard JSON input. Decoding drops all other fields, such as the `urls` of a source."""

    language: str
    sources: dict[str, _Source]
    settings: dict[str, Any] = {}


@dataclass(frozen=True, slots=True)
class _Build:
    given: _Input
    code: CompiledCode
    creation: Fingerprint
    abi: object
    metadata: dict[str, Any]


def verify(submission: Submission, runner: Runner) -> Record:
    """Return the record of a submission that matches its code. Raise `VerificationError` for any other."""
    given = _parse(submission.encoded_input)
    build = _compile(submission, given, runner)
    edited = _Input(given.language, {name: _Source(source.content + "\n") for name, source in given.sources.items()}, given.settings)
    match = compare(submission.code, build.code, lambda: _compile(submission, edited, runner).code.code)
    if match is None:
        raise VerificationError(MISMATCH)
    if match == "partial" and build.code.has_hash and given.settings.get("libraries"):
        # Tools link libraries after the build, but submit them in the settings, which changes the metadata hash.
        unlinked = _compile(submission, _Input(given.language, given.sources, given.settings | {"libraries": {}}), runner)
        if compare(submission.code, unlinked.code, bytes) == "exact":
            return _record(submission, replace(unlinked, creation=build.creation), "exact")
    return _record(submission, build, match)


def _parse(encoded: bytes) -> _Input:
    try:
        given = msgspec.json.decode(unquote_to_bytes(encoded.replace(b"+", b" ")), type=_Input)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        remedy = "submit standard JSON input with the content of every source"
        raise VerificationError(f"sourceCode is invalid ({plain_line(str(error))}): {remedy}") from error
    if given.language != "Solidity":
        raise VerificationError("the language is not supported: submit Solidity")
    given.settings = {name: value for name, value in given.settings.items() if name in _CODE_SETTINGS}
    return given


def _compile(submission: Submission, given: _Input, runner: Runner) -> _Build:
    selection = {"outputSelection": {submission.file: {submission.name: _OUTPUTS}}}
    request = msgspec.json.encode(_Input(given.language, given.sources, given.settings | selection))
    try:
        output = json.loads(runner.run(compile_command(submission.compiler, submission.version), request))
    except ValueError as error:
        raise VerificationError("the compiler crashed: check that the same input compiles on your machine") from error
    for each in output.get("errors", ()):
        if each["severity"] == "error":
            # The rest of an import's error would reveal whether the server has such a file.
            start, separator, _ = each["message"].partition('" not found')
            raise VerificationError(f"the compilation failed ({plain_line(start + separator)}): submit the input of the deployed build")
    contract = output.get("contracts", {}).get(submission.file, {}).get(submission.name)
    if contract is None:
        raise VerificationError(f"the file in contractname has no contract {submission.name}: correct its path or name")
    metadata = json.loads(contract["metadata"])
    options = given.settings.get("metadata") or {}
    has_hash = options.get("bytecodeHash") != "none" and options.get("appendCBOR", True)
    code = _code(contract["evm"]["deployedBytecode"], has_hash)
    creation = fingerprint(_code(contract["evm"]["bytecode"], has_hash).code, code.code)
    return _Build(given, code, creation, contract["abi"], metadata)


def _code(bytecode: dict[str, Any], has_hash: bool) -> CompiledCode:
    libraries = [places for file in bytecode.get("linkReferences", {}).values() for places in file.values()]
    groups = [*bytecode.get("immutableReferences", {}).values(), *libraries]
    gaps = [[slice(place["start"], place["start"] + place["length"]) for place in places] for places in groups]
    return CompiledCode(bytes.fromhex(_PLACEHOLDER.sub("00" * 20, bytecode["object"])), gaps, has_hash)


def _record(submission: Submission, build: _Build, match: Match) -> Record:
    abi = msgspec.json.encode(build.abi)
    if len(abi) > ABI_BYTES_MAX:
        raise VerificationError(f"the ABI is over {ABI_BYTES_MAX} bytes: remove unused events and errors", "verified_abi_bytes_max")
    given = build.given
    # The hash covers only the files that the contract imports. Anybody could add others.
    sources = {name: source for name, source in given.sources.items() if name in build.metadata["sources"]}
    stored = _Input(given.language, sources, given.settings | {"outputSelection": _USUAL_OUTPUTS})
    settings = build.metadata["settings"]
    return Record(
        name=submission.name,
        file=submission.file,
        match=match,
        version=submission.version,
        is_optimized=(given.settings.get("optimizer") or {}).get("enabled", False),
        runs=settings["optimizer"]["runs"],
        evm_version=settings.get("evmVersion", "Default"),
        abi=_as_json_string(abi),
        source_code=_as_json_string(b"{" + msgspec.json.encode(stored) + b"}"),
        origin=origin_of(submission.target, build.creation),
    )


def _as_json_string(text: bytes) -> msgspec.Raw:
    return msgspec.Raw(msgspec.json.encode(text.decode()))

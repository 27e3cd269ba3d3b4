"""Replays the specification's requests. `cases` returns one case per file.

A response must equal the one in the file. It only has to fit the method's result schema if it shows a part of Ethereum that a shard lacks
(answers.toml), or if the specification says so. Errors are compared by code, not by message.
"""

from __future__ import annotations

import json
import re
import tomllib
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

from primitives.headers import ShardHeader
from shard.executor.executor import ShardExecutor
from tests.conformance.archives import specification_files
from tests.conformance.cases import Case
from tests.conformance.rpc.chain import build
from tests.conformance.rpc.node import serve
from tests.conformance.rpc.schema import problems, results
from tests.node.clocks import run_on_stopped_clock

Json = dict[str, Any]
ANSWERS = Path(__file__).parent / "answers.toml"
TRACING = "debug_trace"
_VALIDATED = re.compile(r'openrpc.validate\("(#/components/schemas/\w+)"')
REVERTED = "execution reverted"


@dataclass(frozen=True, slots=True)
class File:
    """One file of exchanges."""

    name: str
    exchanges: tuple[tuple[Json, Json], ...]
    """Requests, and answers expected."""
    by_schema: bool
    """The specification itself asks for the form only."""
    schema: str | None
    """The name of the schema that a trace must fit, from the file's script. The schema of a tracing method accepts any value."""


@cache
def files() -> tuple[File, ...]:
    """Return all exchange files, sorted by name."""
    found = []
    for path, text in specification_files("tests/*/*.io").items():
        lines = text.splitlines()
        asked = [json.loads(line[3:]) for line in lines if line.startswith(">> ")]
        answered = [json.loads(line[3:]) for line in lines if line.startswith("<< ")]
        exchanges = tuple(zip(asked, answered, strict=True))
        # Some files that are marked `speconly` end in a script that compares all but the texts of errors.
        is_form_only = any(line.startswith("// speconly") for line in lines) and "function diff(" not in text
        schema = _VALIDATED.search(text)
        found.append(File(f"{path.parent.name}/{path.stem}", exchanges, is_form_only, schema[1] if schema else None))
    return tuple(found)


@cache
def by_schema() -> dict[str, Json]:
    """Return the entries of answers.toml by file name."""
    return {name: entry for entry in tomllib.loads(ANSWERS.read_text())["by_schema"] for name in entry["files"]}


@cache
def answers() -> dict[str, list[Json]]:
    """Return the node's responses by file."""
    given: dict[str, list[Json]] = {}
    chain = build()
    own_hash = ShardHeader.chain_hash

    async def ask() -> None:
        async with serve(chain.genesis, chain.database) as client:
            for file in files():
                given[file.name] = [(await client.post(request)).json for request, _ in file.exchanges]

    with (
        patch.object(ShardHeader, "chain_hash", lambda header: chain.hashes.get(header.encode()) or own_hash(header)),
        patch.object(ShardExecutor, "supply_after", return_value=None),  # Ethereum's blocks do not record a supply.
    ):
        run_on_stopped_clock(ask)
    return given


def _without_error_texts(trace: Any) -> Any:
    """Return a trace without the texts that the specification leaves to the client: those of errors other than a revert."""
    if isinstance(trace, list):
        return [_without_error_texts(each) for each in trace]
    if not isinstance(trace, dict):
        return trace
    masked = {name: _without_error_texts(field) for name, field in trace.items()}
    return masked | {"error": "*"} if trace.get("error") and trace["error"] != REVERTED else masked


def _differences(file: File) -> list[str]:
    found = []
    for (_, expected), answer in zip(file.exchanges, answers()[file.name], strict=True):
        error, wanted = answer.get("error", {}), expected.get("error", {})
        if answer["id"] != expected["id"]:
            found.append(f"id {answer['id']!r}")
        if error.get("code") != wanted.get("code"):
            found.append(f"error {error}, not {wanted}" if wanted else f"error {error}")
        elif not wanted:
            have = answer["result"]
            want = expected["result"]
            if file.name.startswith(TRACING):
                have, want = _without_error_texts([have, want])
            if have != want:
                found.append(_first_difference(have, want))
    return found


def _first_difference(have: Any, want: Any, where: str = "$") -> str:
    if isinstance(have, dict) and isinstance(want, dict):
        if have.keys() != want.keys():
            return f"{where}: more {sorted(have.keys() - want.keys())}, less {sorted(want.keys() - have.keys())}"
        return next(_first_difference(have[k], want[k], f"{where}.{k}") for k in have if have[k] != want[k])
    if isinstance(have, list) and isinstance(want, list) and len(have) == len(want):
        return next(_first_difference(have[i], want[i], f"{where}[{i}]") for i in range(len(have)) if have[i] != want[i])
    return f"{where}: {str(have)[:200]}, not {str(want)[:200]}"


def _schema(file: File, method: str) -> Json:
    if file.schema is None:
        return results()[method]
    return {"type": "array", "items": {"$ref": file.schema}} if method.startswith("debug_traceBlock") else {"$ref": file.schema}


def _check(file: File) -> None:
    differences = _differences(file)
    if file.name not in by_schema() and not file.by_schema:
        assert not differences, "; ".join(differences)
        return
    assert differences or file.by_schema, "it is equal: take it out of answers.toml"
    for (request, expected), answer in zip(file.exchanges, answers()[file.name], strict=True):
        if "error" in expected:
            assert answer["error"]["code"] == expected["error"]["code"], answer["error"]
        else:
            assert "result" in answer, answer
            found = problems(answer["result"], _schema(file, request["method"]))
            assert not found, found[:3]
            if request["method"] == "eth_simulateV1" and not by_schema()[file.name].get("environment"):
                _check_calls(answer["result"], expected["result"])


def _calls(block: Json) -> list[Json]:
    """Return a block's call results without the fields that depend on the block's position."""
    found = []
    for call in block["calls"]:
        logs = [(log["address"], log["topics"], log["data"], log["logIndex"]) for log in call.get("logs", [])]
        found.append(call | {"logs": logs, "error": call.get("error", {}).get("code")})
    return found


def _check_calls(have: list[Json], want: list[Json]) -> None:
    """Compare the call results of the trailing blocks that both simulations have."""
    common = min(len(have), len(want))
    for mine, theirs in zip(have[-common:], want[-common:], strict=True):
        assert _calls(mine) == _calls(theirs), _first_difference(_calls(mine), _calls(theirs))


def cases() -> list[Case]:
    """Return one case per file."""
    return [Case(file.name, partial(_check, file)) for file in files()]

"""Reads a release's `changes.txt`, which lists the accepted differences from its record.

The lines above `CORRECTIONS` are frozen. Each line below it corrects one wrong value in a result, and names the test of the right one.
"""

import ast
import json
import re
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
CORRECTIONS = "# Corrected wrong results, one per line: the failure's line | why the result was wrong | FILE::TEST of the right value\n"
RESULTS = (
    "answers", "dev", "dialects", "errors", "held", "notifications", "operations", "outputs", "printed", "results", "routes",
    "slashing", "zk",
)  # fmt: skip
"""The kinds of records that hold results. The others hold names, inputs, defaults, code and encodings, which cannot be wrong."""
_STRUCTURES = {"absent", "null", "object", "array", "boolean", "integer", "number"}


def frozen_part(text: str) -> str:
    return text.partition(CORRECTIONS)[0]


def frozen_places(text: str) -> set[str]:
    return {line.partition(": ")[0] for line in _entries(frozen_part(text))}


def corrections(text: str) -> set[str]:
    """Return the failures that the corrections accept, each with its place and both values. Fail if a line is no correction."""
    return {_correction(line) for line in _entries(text.partition(CORRECTIONS)[2])}


def _entries(text: str) -> list[str]:
    return [line for line in text.splitlines() if line and not line.startswith("#")]


def _correction(line: str) -> str:
    found = re.fullmatch(r"((\w+) > .+?: was (.+) and is (.+)) \| \S.* \| (\S+)", line)
    assert found, f"{line}\nOnly a changed value can be a correction: write PLACE: was OLD and is NEW | REASON | FILE::TEST"
    failure, kind, old, new, test = found.groups()
    assert kind in RESULTS, f"{line}\nThe record '{kind}' holds no results: restore the released behaviour"
    assert _keeps_structure(_value(old), _value(new)), f"{line}\nThis removes something or changes its JSON type: restore it"
    assert is_gate_test(test), f"{line}\nThe gate has no such test: name one that checks the right value"
    assert not test.startswith("tests/released/"), f"{line}\nA comparison with a record shows no right value: name another test"
    return failure


def _value(text: str) -> Any:
    """Parse a value of a failure. The types of a field are printed without quotes."""
    try:
        return json.loads(text)
    except ValueError:
        return text


def _keeps_structure(old: Any, new: Any) -> bool:
    if type(old) is not type(new) or isinstance(old, dict | list):
        return False
    before, after = (set(str(value).split(" or ")) for value in (old, new))
    return not (before ^ after) & _STRUCTURES and not any(kind.startswith("'") for kind in before - after)


def is_gate_test(test: str) -> bool:
    """Return whether FILE::TEST names a test function that the gate runs and expects to pass."""
    # The recording tool imports this module together with the tests of releases that had no areas.
    from tests.areas import LONG, QUICK, suite_of

    file, _, name = test.partition("::")
    if not re.fullmatch(r"tests/(\w+/)*test_\w+\.py::test_\w+", test) or not (ROOT / file).is_file():
        return False
    body = ast.parse((ROOT / file).read_text()).body
    functions = [node for node in body if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == name]
    if not functions:
        return False
    marks = [*functions[-1].decorator_list, *(node for node in body if ast.unparse(node).startswith("pytestmark"))]
    markers = set(re.findall(r"mark\.(\w+)", " ".join(map(ast.unparse, marks))))
    return suite_of(test, markers) in (QUICK, LONG) and not markers & {"skip", "skipif", "xfail"}

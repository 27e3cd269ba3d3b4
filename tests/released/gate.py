"""Tells from its source whether the gate runs a test."""

import ast
import re

from tests.areas import LONG, QUICK, suite_of
from tests.released.history import ROOT


def is_gate_test(test: str) -> bool:
    """Return whether FILE::TEST names a test function that the gate runs and expects to pass."""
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

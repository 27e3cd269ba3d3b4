"""Rejects short real-time limits in tests, because a slow or busy machine can reach them. `make check` runs it.

Usage: `python -m tools.check_timeouts [PATH...]`. A wait uses `HANG_TIMEOUT_SECONDS` from tests/waiting.py.
Tests marked `real_time` are exempt, and so are trio's limits in tests on a mock clock.
A limit that is meant to expire says why in a comment on its line: `# expires: the server must not respond`.
"""

from __future__ import annotations

import ast
import operator
import re
import sys
from collections.abc import Iterator
from pathlib import Path

LIMIT_SECONDS_MIN = 120
_TRIO_LIMITS = ("fail_after", "move_on_after", "current_time")
_KEYWORDS = ("timeout", "timeout_s", "timeout_seconds")
_CLOCKS = ("time.monotonic", "time.perf_counter", "time.time", "monotonic", "perf_counter", "trio.current_time")
_BLOCKING_METHODS = ("join", "wait", "result", "poll")
_CONCURRENCY_IMPORT = re.compile(r"^(?:import|from) (?:threading|subprocess|multiprocessing|concurrent|select)\b", re.MULTILINE)
_MOCK_CLOCK = re.compile(r"\b(?:autojump_clock|mock_clock|MockClock)\b")
_EXPIRES = re.compile(r"# expires: \S")
_OPERATORS = {ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.truediv}

Constants = dict[str, float]


def _value(node: ast.expr | None, constants: Constants) -> float | None:
    """Return the number that an expression of literals and constants stands for, or None if it is unknown."""
    match node:
        case ast.Constant(value=int() | float() as number):
            return number
        case ast.Name(id=name):
            return constants.get(name)
        case ast.BinOp(left=left, op=operation, right=right) if type(operation) in _OPERATORS:
            first = _value(left, constants)
            second = _value(right, constants)
            return _OPERATORS[type(operation)](first, second) if first is not None and second else None
    return None


def _module_constants(root: Path, module: ast.Module, follows_imports: bool = True) -> Constants:
    """Return the numbers that a module assigns, or imports from the module of the repository that assigns them."""
    constants: Constants = {}
    for statement in module.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=value) | ast.AnnAssign(target=ast.Name(id=name), value=value):
                if (number := _value(value, constants)) is not None:
                    constants[name] = number
            case ast.ImportFrom(module=str(dotted), names=aliases) if follows_imports:
                path = root / f"{dotted.replace('.', '/')}.py"
                wanted = [alias for alias in aliases if re.search("SECONDS|TIMEOUT", alias.name)]
                if wanted and path.is_file():
                    found = _module_constants(root, ast.parse(path.read_text()), follows_imports=False)
                    constants |= {alias.asname or alias.name: found[alias.name] for alias in wanted if alias.name in found}
    return constants


def _with_defaults(arguments: ast.arguments, constants: Constants) -> Constants:
    """Return the constants inside a function. A parameter stands for its default value."""
    positional = [*arguments.posonlyargs, *arguments.args]
    parameters = {parameter.arg for parameter in (*positional, *arguments.kwonlyargs)}
    inner = {name: number for name, number in constants.items() if name not in parameters}
    defaults = zip(reversed(positional), reversed(arguments.defaults), strict=False)
    for parameter, default in (*defaults, *zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True)):
        if (number := _value(default, constants)) is not None:
            inner[parameter.arg] = number
    return inner


def _limits(node: ast.AST, uses_concurrency: bool) -> Iterator[tuple[str, ast.expr]]:
    """Yield the name of the function and the number of seconds for each limit that a syntax node sets."""
    match node:
        case ast.BinOp(left=ast.Call(func=clock), op=ast.Add(), right=seconds) if ast.unparse(clock) in _CLOCKS:
            yield ast.unparse(clock).rpartition(".")[2], seconds
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=arguments, keywords=keywords):
            yield from ((name, keyword.value) for keyword in keywords if keyword.arg in _KEYWORDS)
            if arguments and name in (*_TRIO_LIMITS, "settimeout", "timeout"):
                yield name, arguments[0]
            # Simulated chains also have a method `wait`, which takes blocks or simulated time.
            elif len(arguments) == 1 and name in _BLOCKING_METHODS and (uses_concurrency or "SECONDS" in ast.unparse(arguments[0])):
                yield name, arguments[0]


def _short_limits(node: ast.AST, constants: Constants, uses_concurrency: bool, has_mock_clock: bool) -> Iterator[tuple[ast.expr, float]]:
    """Yield the expression and value of each short real-time limit at or below a syntax node."""
    marks = ""
    if isinstance(node, ast.Module):
        marks = " ".join(ast.unparse(line) for line in node.body if isinstance(line, ast.Assign) and "pytestmark" in ast.unparse(line))
    elif isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
        marks = " ".join(ast.unparse(decorator) for decorator in node.decorator_list)
    if "mark.real_time" in marks:
        return
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        constants = _with_defaults(node.args, constants)
        # pytest-trio uses a clock only if it is an argument of the test, so `usefixtures` does not count.
        has_mock_clock = has_mock_clock or any(_MOCK_CLOCK.search(ast.unparse(part)) for part in (node.args, *node.body))
    for name, expression in _limits(node, uses_concurrency):
        seconds = _value(expression, constants)
        if seconds is not None and 0 < seconds < LIMIT_SECONDS_MIN and not (has_mock_clock and name in _TRIO_LIMITS):
            yield expression, seconds
    for child in ast.iter_child_nodes(node):
        yield from _short_limits(child, constants, uses_concurrency, has_mock_clock)


def file_problems(root: Path, name: str) -> Iterator[str]:
    """Yield a message for each short limit in a file. `name` is its path relative to `root`."""
    text = (root / name).read_text()
    lines = text.split("\n")
    module = ast.parse(text)
    uses_concurrency = bool(_CONCURRENCY_IMPORT.search(text))
    for expression, seconds in _short_limits(module, _module_constants(root, module), uses_concurrency, has_mock_clock=False):
        if not _EXPIRES.search(lines[expression.lineno - 1]):
            yield (
                f"{name}:{expression.lineno}: a slow machine can reach this limit of {seconds:g} s: "
                "use HANG_TIMEOUT_SECONDS or a mock clock, or add `# expires: REASON`"
            )


def problems(root: Path, paths: list[Path]) -> list[str]:
    """Return the messages for all files at or below `paths`."""
    files = {file for path in paths for file in (path.rglob("*.py") if path.is_dir() else [path]) if "node_modules" not in file.parts}
    names = sorted(file.resolve().relative_to(root.resolve()).as_posix() for file in files)
    return [problem for name in names for problem in file_problems(root, name)]


if __name__ == "__main__":
    _ROOT = Path(__file__).parents[1]
    sys.exit("\n".join(problems(_ROOT, [Path(argument) for argument in sys.argv[1:]] or [_ROOT / "tests"])) or 0)

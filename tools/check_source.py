"""Enforces the rules of CONTRIBUTING.md#checks that ruff, mypy and import-linter do not cover. `make check` runs it."""

from __future__ import annotations

import ast
import graphlib
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from tools.citations import broken_citations
from tools.dispatch_rules import unchecked_dispatches
from tools.layout_rules import formatter_exemptions, packed_assignments
from tools.source_tree import PRODUCT_PACKAGES, SourceTree

FOLDER_FILES_MAX = 25
_WALL_CLOCK = re.compile(r"time\.(time|time_ns|gmtime|localtime)|datetime(\.\w+)?")
_TEXT_MODE = re.compile(r"'[rwaxt+]+'")
_VAGUE_OPENING = re.compile(r"(What|Who|Of|Likewise)\b")


def import_cycles(tree: SourceTree) -> Iterator[str]:
    """Yield a message for the first cycle between modules."""
    graph = {
        module.name: {target.name for _, dotted in module.imports() if (target := tree.module_of(dotted)) and target is not module}
        for module in tree
    }
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        yield "import cycle: " + " -> ".join(reversed(error.args[1]))


def terminal_imports(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each import of click or rich outside the command line."""
    for module in tree:
        if module.is_within(*PRODUCT_PACKAGES) and not module.is_within("shardnet.cli", "shardnet.simulator.seeds"):
            for line, dotted in module.imports():
                if dotted.partition(".")[0] in ("click", "rich"):
                    yield f"{module.path}:{line}: only shardnet.cli imports click and rich"


def stray_signing(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each use of `sign_transaction` outside the client."""
    for module in tree:
        if module.is_within(*PRODUCT_PACKAGES) and not module.is_within("shardnet.client"):
            for node in module.nodes:
                if isinstance(node, ast.Attribute) and node.attr == "sign_transaction":
                    yield f"{module.path}:{node.lineno}: sign transactions with shardnet.client.sender"


def wall_clock_reads(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each use of the machine's date in the applications, whose contracts count by the chain's clock."""
    for module in tree:
        if module.is_within("shardnet.apps", "shardnet.cli.apps"):
            used = [(node.lineno, ast.unparse(node)) for node in module.nodes if isinstance(node, ast.Attribute)]
            for line, dotted in (*module.imports(), *used):
                if _WALL_CLOCK.fullmatch(dotted):
                    yield f"{module.path}:{line}: read the time from shardnet.client.clock, or measure an interval with time.monotonic"


def locale_encodings(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each call that reads or writes text in the locale's encoding. Ruff's PLW1514 misses most paths."""
    for module in tree:
        if module.is_within(*PRODUCT_PACKAGES):
            for node in module.nodes:
                if isinstance(node, ast.Call) and _handles_text(node) and all(each.arg != "encoding" for each in node.keywords):
                    yield f"{module.path}:{node.lineno}: give an encoding, or read a user's file with primitives.support.texts"


def _handles_text(call: ast.Call) -> bool:
    name = ast.unparse(call.func)
    if name == "open":
        return len(call.args) == 1 or _TEXT_MODE.match(ast.unparse(call.args[1])) is not None
    if name.endswith(".open"):
        # Many other classes have a method `open`, so one without a mode counts only on a path.
        return _TEXT_MODE.match(ast.unparse(call.args[0])) is not None if call.args else name.endswith(("path.open", "file.open"))
    return name.endswith((".read_text", ".write_text")) or any(ast.unparse(each) == "text=True" for each in call.keywords)


def version_comparisons(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each comparison of `rules_version` outside `primitives`."""
    for module in tree:
        for node in () if module.is_within("primitives") else module.nodes:
            if isinstance(node, ast.Compare) and any(
                ast.unparse(side).endswith("rules_version") for side in (node.left, *node.comparators)
            ):
                yield f"{module.path}:{node.lineno}: check a field of primitives.rules.Rules instead of rules_version"


def vague_docstrings(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each docstring that opens without a subject or a verb."""
    for module in tree:
        for line, text in module.docstrings():
            if opening := _VAGUE_OPENING.match(text):
                yield f'{module.path}:{line}: start the docstring with a verb or its subject, not with "{opening[0]}"'


def crowded_folders(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each folder with more than `FOLDER_FILES_MAX` Python files."""
    for folder, count in Counter(module.path.parent for module in tree).items():
        if count > FOLDER_FILES_MAX:
            yield f"{folder} has {count} Python files, and the limit is {FOLDER_FILES_MAX}: move related modules into a package"


def early_main_blocks(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each `__main__` block with code after it. That code does not exist yet when the block runs."""
    for module in tree:
        for node in ast.parse(module.text).body[:-1] if "__main__" in module.text else ():
            if isinstance(node, ast.If) and "__main__" in ast.unparse(node.test):
                yield f"{module.path}:{node.lineno}: move the __main__ block to the end of the file"


CHECKS = (
    early_main_blocks,
    crowded_folders,
    import_cycles,
    terminal_imports,
    stray_signing,
    wall_clock_reads,
    locale_encodings,
    version_comparisons,
    formatter_exemptions,
    packed_assignments,
    unchecked_dispatches,
    vague_docstrings,
    broken_citations,
)


def problems(root: Path) -> list[str]:
    """Return the messages of all checks for the repository at `root`."""
    tree = SourceTree(root)
    return [problem for check in CHECKS for problem in check(tree)]


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(__file__).parents[1])) or 0)

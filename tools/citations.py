"""Checks that the paths, headings and dotted names that docstrings cite exist."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from tools.source_tree import PACKAGES, Module, SourceTree

_FOLDERS = "|".join((*PACKAGES, "docs", "docker", "tests"))
_PATH = re.compile(rf"(?<![\w/.<>-])((?:{_FOLDERS})/[\w./-]*\w)(?![\w<{{*-]|/[<{{*])(?:#([\w-]+))?")
_PAGE = re.compile(r"(?<![\w/.-])[\w-]+\.md\b")
_DOTTED = re.compile(rf"`((?:{'|'.join(PACKAGES)})(?:\.\w+)+)`")
_WITHOUT_PATH = re.compile(r"\b(?:(?:PROTOCOL|STYLE),? \w+|ARCHITECTURE|AGREEMENT|LIBP2P|design page)\b")
_FILE_SUFFIXES = frozenset(("toml", "log", "key", "id", "json", "out"))
"""Suffixes that make a name such as `node.toml` a file in a data folder and not a module."""


def anchors(page: Path) -> set[str]:
    """Return a Markdown page's link anchors: those that GitHub derives from its headings, and its invisible ones.

    An invisible anchor, `<a id="NAME"></a>`, keeps old links to a section working after the section has moved to another page.
    """
    text = page.read_text()
    headings = re.findall(r"^#+ (.+)$", text, re.MULTILINE)
    derived = {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
    return derived | set(re.findall(r'<a id="([\w-]+)"></a>', text))


def broken_citations(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each citation in a docstring that leads nowhere."""
    for module in tree:
        for line, text in module.docstrings():
            for problem in _problems(tree, module, text):
                yield f"{module.path}:{line}: {problem}"


def _problems(tree: SourceTree, module: Module, text: str) -> Iterator[str]:
    for path, anchor in _PATH.findall(text):
        if not (tree.root / path).exists():
            yield f"{path} does not exist"
        elif anchor and anchor not in anchors(tree.root / path):
            yield f"{path} has no heading #{anchor}"
    for page in _PAGE.findall(text):
        if not (tree.root / page).exists() and not (tree.root / module.path.parent / page).exists():
            yield f"{page} does not exist: cite it by its path"
    for dotted in _DOTTED.findall(text):
        if _FILE_SUFFIXES.isdisjoint(dotted.split(".")[1:2]) and not _exists(tree, dotted):
            yield f"{dotted} does not exist"
    for name in _WITHOUT_PATH.findall(text):
        yield f"{name} is not a page of the manual: cite one by its path and heading"


def _exists(tree: SourceTree, dotted: str) -> bool:
    module = tree.module_of(dotted)
    return module is not None and set(dotted.removeprefix(module.name).split(".")[1:]) <= module.defined_names

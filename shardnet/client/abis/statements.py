"""Splits Solidity sources into statements, and finds the functions that a call can reach.

Most artifacts have no syntax tree, so this module reads the text. It matches functions by name alone, and so may find too many.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property

_COMMENT_OR_STRING = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL)
_BOUNDARY = re.compile(r"[;{}]|(?<![\w$.])(?=(?:require|assert|revert|if|else)(?![\w$]))|\Z")
_WORD = re.compile(r"[A-Za-z_$][\w$]*")
_CONTRACT = re.compile(r"(?:abstract\s+)?(?:contract|interface)\s+([\w$]+)")
_FUNCTION = re.compile(r"(?:function|modifier)\s+([\w$]+)|(constructor|fallback|receive|function)\s*\(")
CHECKS = ("require", "assert", "revert")


@dataclass(frozen=True, eq=False)
class Statement:
    """A simple statement, or the header of a declaration or of a compound statement such as `if (x > 0)`."""

    file: str
    line: int
    offset: int
    """The position of its first byte in the file."""
    text: str
    """The source text, with spaces in place of comments."""
    code: str
    """The same text, with spaces in place of strings too."""
    contract: str
    """The enclosing contract. It is empty in a library and outside of contracts, because any contract may use that code."""
    function: str
    """The enclosing function or modifier, if any."""
    previous_if: Statement | None
    """The nearest `if` before this statement in the same function."""

    @cached_property
    def words(self) -> list[str]:
        return _WORD.findall(self.code)

    @property
    def keyword(self) -> str:
        return self.words[0] if self.words else ""

    @cached_property
    def shape(self) -> str:
        """A text that is equal for statements which may compile to the same code: a check's reason, or else the operators."""
        if self.keyword == "assert":
            return "assert"
        if self.keyword == "revert":
            return _reason(self.text.removeprefix("revert"))
        if self.keyword == "require":
            return _reason(self.text[self._second_argument() :])
        return "=" + re.sub(r"[\w$\s]", "", self.code)

    def _second_argument(self) -> int:
        depth = 0
        for found in re.finditer(r"[(),]", self.code):
            if found[0] != ",":
                depth += 1 if found[0] == "(" else -1
            elif depth == 1:
                return found.end()
        return len(self.code)


def _reason(arguments: str) -> str:
    """Return the message or the error's name with which a check's arguments begin. Return an empty string if there is none."""
    found = re.search(r"""(?<=["']).*(?=["'])|[A-Za-z_$][\w$]*(?![\w$.])""", arguments, re.DOTALL)
    return found[0] if found else ""


def split_statements(file: str, content: bytes) -> Iterator[Statement]:
    """Yield the statements of a source file in order."""
    # Source maps count bytes, and Latin-1 has one character for each.
    source = content.decode("latin-1")
    text = _COMMENT_OR_STRING.sub(lambda found: _blank(found[0]) if found[0][0] == "/" else found[0], source)
    code = _COMMENT_OR_STRING.sub(lambda found: _blank(found[0]), source)
    scopes = [("", "")]
    previous_if = None
    start = 0
    line = 1
    for boundary in _BOUNDARY.finditer(code):
        end = boundary.start()
        offset = end - len(code[start:end].lstrip())
        line += code.count("\n", start, offset)
        contract, function = scopes[-1]
        if not function:
            previous_if = None
            if declared := _CONTRACT.match(code, offset, end):
                contract = declared[1]
            elif declared := _FUNCTION.match(code, offset, end):
                function = declared[1] or declared[2]
        if offset < end:
            statement = Statement(file, line, offset, text[offset:end], code[offset:end], contract, function, previous_if)
            previous_if = statement if statement.keyword == "if" else previous_if
            yield statement
        if boundary[0] == "{":
            scopes.append((contract, function))
        elif boundary[0] == "}" and len(scopes) > 1:
            scopes.pop()
        line += code.count("\n", offset, end)
        start = boundary.end()


def _blank(text: str) -> str:
    return re.sub(r"[^\n]", " ", text)


def mentioned(first: Iterable[str], mentions: dict[str, set[str]]) -> set[str]:
    """Return the names in `first`, and all names that they mention directly or through others."""
    found = set(first)
    pending = list(found)
    while pending:
        new = mentions.get(pending.pop(), set()) - found
        found |= new
        pending += new
    return found

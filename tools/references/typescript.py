"""Reads the exports of a TypeScript declaration file, with their comments.

`make check` cannot rely on Node.js, so this is no full parser. It splits a file into statements, and compares each statement's outline,
which lacks the contents of brackets and strings, with the few forms that the kit uses. Any other form is an error, so nothing is omitted.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

_TOKEN = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:[^"\\\n]|\\.)*"|=>|\w+|\s+|.', re.DOTALL)
_CLOSERS = {"(": ")", "[": "]", "{": "}", "<": ">"}
_TYPE = r"[^\n,;:]+"
_BLOCK = r"export (?P<kind>interface|class) (?P<name>\w+)(?:<>)?(?: extends [\w<>, ]+)? \{\}"
_EXPORTS = (
    _BLOCK,
    rf"export (?P<kind>function) (?P<name>\w+)(?:<>)?\(\): {_TYPE};",
    rf"export (?P<kind>const) (?P<name>\w+): {_TYPE};",
    rf"export (?P<kind>type) (?P<name>\w+)(?:<>)? = {_TYPE};",
)
_MEMBERS = (rf"(?:readonly )?(?P<name>\w+|\[\])\??: {_TYPE};", rf"(?P<name>\w+)\??(?:<>)?(?P<call>\(\)): {_TYPE};")


class DeclarationError(Exception):
    """A part of the kit that the reference cannot describe. The message gives the place and the remedy."""


@dataclass(frozen=True)
class Declaration:
    """An export, or a member of an interface or class."""

    kind: str
    """An export's keyword, such as `function`. A member is a `method` or a `property`."""
    name: str
    signature: str
    """The source, without `export`, the final semicolon and the members."""
    description: str
    members: tuple[Declaration, ...] = ()


@dataclass(frozen=True)
class Module:
    """The exports of one declaration file."""

    summary: str
    """The `//` comment that opens the file."""
    declarations: list[Declaration]
    reexported: list[Path]
    """The declaration files that `export *` names."""


@dataclass
class _Statement:
    path: Path
    line: int
    comments: list[str]
    """The `/** */` comments before the statement."""
    source: str = ""
    outline: str = ""
    body_start: int = 0
    """The position in `source` after the last opening brace that no other bracket encloses."""
    open_brackets: list[str] = field(default_factory=list)

    def error(self, problem: str) -> DeclarationError:
        start = self.source.partition("\n")[0][:60]
        return DeclarationError(f"{self.path.name}:{self.line}: `{start}` {problem}")

    def add(self, token: str) -> None:
        self.source += token
        if token in _CLOSERS.values() and (not self.open_brackets or _CLOSERS[self.open_brackets.pop()] != token):
            raise self.error(f"has an unmatched {token}: correct its brackets")
        if not self.open_brackets:
            self.outline += '""' if token.startswith('"') else token
            if token == "{":
                self.body_start = len(self.source)
        if token in _CLOSERS:
            self.open_brackets.append(token)


def _statements(path: Path, text: str, line: int) -> Iterator[_Statement]:
    """Yield the statements of a file, or the members in a body. `text` starts at `line`. The last one may be incomplete."""
    comments: list[str] = []
    statement = None
    for token in _TOKEN.findall(text):
        if statement is None and token.startswith("/**"):
            comments.append(token)
        elif statement is not None or not (token.isspace() or token.startswith(("//", "/*"))):
            statement = statement or _Statement(path, line, comments)
            statement.add(token)
            if statement.outline.endswith(";") or (token == "}" and re.fullmatch(_BLOCK, statement.outline)):
                yield statement
                statement = None
                comments = []
        line += token.count("\n")
    if statement is not None:
        yield statement
    elif comments:
        raise DeclarationError(f"{path.name}:{line}: the last comment describes nothing: remove it, or write it with //")


def _description(statement: _Statement) -> str:
    if len(statement.comments) > 1:
        raise statement.error("has several /** comments */: join them")
    text = re.sub(r"^ *(?:\*(?: |$))?", "", "".join(statement.comments)[3:-2], flags=re.MULTILINE).strip()
    if not text:
        raise statement.error("has no description: write a /** comment */ above it")
    if re.search(r"(?:^|[\s{])@\w", text):
        raise statement.error("has a JSDoc tag: write its content as a sentence")
    return text


def _declaration(statement: _Statement, forms: tuple[str, ...]) -> Declaration:
    match = next(filter(None, (re.fullmatch(form, statement.outline) for form in forms)), None)
    if match is None:
        raise statement.error("has an unknown form: rewrite it, or add the form to tools/references/typescript.py")
    kind = match.groupdict().get("kind", "method" if "call" in match.groupdict() else "property")
    has_body = kind in ("interface", "class")
    head = statement.source[: statement.body_start - 1] if has_body else statement.source[:-1]
    if any(token.startswith("/**") for token in _TOKEN.findall(head)):
        raise statement.error("has a description inside its signature: move that type to an exported interface")
    body = statement.source[statement.body_start : -1] if has_body else ""
    members = (_declaration(each, _MEMBERS) for each in _statements(statement.path, body, statement.line + head.count("\n")))
    signature = head.removeprefix("export ").rstrip()
    if forms is _MEMBERS:
        signature = signature.replace("\n  ", "\n")
    return Declaration(kind, match["name"], signature, _description(statement), tuple(members))


def read_module(path: Path) -> Module:
    """Return the exports of a .d.ts file. Raise `DeclarationError` for one that has an unknown form or no description."""
    text = path.read_text()
    declarations = []
    reexported = []
    for statement in _statements(path, text, 1):
        if match := re.fullmatch(r'export \* from "\./([\w-]+)\.js";', statement.source):
            reexported.append(path.with_name(f"{match[1]}.d.ts"))
        elif statement.outline != 'import type {} from "";':
            declarations.append(_declaration(statement, _EXPORTS))
    summary = "\n".join(re.findall(r"// (.*)", re.split(r"(?m)^(?!//)", text)[0]))
    return Module(summary, declarations, reexported)

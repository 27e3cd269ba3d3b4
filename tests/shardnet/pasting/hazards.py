"""Finds the parts of a command that a stock interactive zsh or bash does not read as its author means them.

This is a scanner, not a parser. It tracks only quotes, substitutions and here-documents, which decide what the shell expands.
"""

import re
from collections.abc import Iterator

MEANT_PATTERNS = ("test/*ounter*", "dist/shardnet-*.whl")
"""File patterns that match where the manual uses them. zsh aborts a command whose pattern matches nothing."""

_SPECIAL = "(?:path|cdpath|fpath|manpath|status|pipestatus|argv|options|commands|functions|history|prompt|signals|UID|GID|USERNAME)"
_IN_HERE_DOCUMENT = {
    r"\$\w+:(?:g?[aAcehlPqQrstu&])": "zsh reads a modifier: write ${name}:",
    r"\$\w+\[": "zsh reads a subscript: write ${name}[",
    r"`": "the shell runs the text between backticks: write $(...), or use single quotes",
}
_IN_DOUBLE_QUOTES = {**_IN_HERE_DOCUMENT, r"![^\s=(]": "the shell expands its history: use single quotes"}
_UNQUOTED = {
    **_IN_DOUBLE_QUOTES,
    r"(?<![^\s;])#.*": "zsh has no comments at its prompt: move the remark into the text",
    r"[*?]|\[(?!\[? )": "zsh reads a file pattern: add quotes",
    r"\{[^\s{}]*,[^\s{}]*\}": "the shell expands the braces: add quotes",
    r"(?<=\s)=\S": "zsh looks for a program of this name: add quotes",
    r"<\w[\w -]*(?<! )>": "the shell reads redirections: write the placeholder in capitals",
    rf"(?:^|(?<=[;&|] ))\s*(?:(?:export )?{_SPECIAL}=|for {_SPECIAL} )": "zsh reserves this variable: rename it",
    r"\bfor \w+ in \$\{?\w": "zsh does not split a variable into words: list the words",
}
_HARMLESS = re.compile(r"\\.|\$[?!#*]|\$\{[^}]*\}|\$\(\(.*?\)\)", re.DOTALL)
_LITERAL = re.compile("|".join([r"'[^']*'", r"\w+\(\) \{", *map(re.escape, MEANT_PATTERNS)]))
_HERE_DOCUMENT = re.compile(
    r"""<<-? ?(?P<quote>['"]?)(?P<end>\w+)(?P=quote)(?P<rest>[^\n]*)\n(?P<body>.*?)^(?P=end)$""", re.DOTALL | re.MULTILINE
)


def hazards(commands: str) -> list[str]:
    """Return a cause and a remedy for each part of `commands` that cannot be pasted."""
    expanded = "".join(found["body"] for found in _HERE_DOCUMENT.finditer(commands) if not found["quote"])
    in_documents = [reason for pattern, reason in _IN_HERE_DOCUMENT.items() if re.search(pattern, expanded)]
    return [*in_documents, *_scan(_HERE_DOCUMENT.sub(r"\g<rest>", commands))]


def _scan(text: str) -> Iterator[str]:
    lists = re.findall(r"""\b(\w+)=(?:"[^"$]* [^"]*"|'[^']* [^']*')""", text)
    unquoted = _UNQUOTED | {rf"\$\{{?{name}\b": "zsh does not split a variable into words: use a function" for name in lists}
    closers: list[str] = []
    at = 0
    while at < len(text):
        is_quoted = closers[-1:] == ['"']
        found, reason = _first_rule(_IN_DOUBLE_QUOTES if is_quoted else unquoted, text, at)
        if found:
            yield reason
        if skipped := found or _HARMLESS.match(text, at) or (not is_quoted and _LITERAL.match(text, at)):
            at = skipped.end()
            continue
        character = text[at]
        if closers[-1:] == [character]:
            closers.pop()
        elif character == '"':
            closers.append('"')
        elif character == "(" and (not is_quoted or text[at - 1] == "$"):
            closers.append(")")
            if not re.search(r"(?:[$<]|(?:^|[\n;&|]) *)\Z", text[:at]):
                yield "the shell reads the parentheses: add quotes, or move the remark into the text"
        elif character in "')" and not is_quoted:
            yield f"{character} has no partner: put the word in double quotes"
        at += 1
    yield from (f"the shell waits for {closer}: add it" for closer in closers)


def _first_rule(rules: dict[str, str], text: str, at: int) -> tuple[re.Match[str] | None, str]:
    """Return the match and the reason of the first rule that applies at this position."""
    for pattern, reason in rules.items():
        if found := re.compile(pattern, re.MULTILINE).match(text, at):
            return found, reason
    return None, ""

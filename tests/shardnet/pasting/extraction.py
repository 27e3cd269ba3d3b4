"""Extracts the commands from Markdown, from `--help`, and from the sources that print them.

A value that a source inserts into a command becomes a plain word. If its name suggests a path, a URL or a signature, and it is not quoted,
it becomes `<unquoted NAME>`, which is a hazard. So this finds the usual mistakes, but it does not follow values through variables.
"""

import ast
import re
import textwrap
from collections.abc import Iterator

import click

from shardnet.cli.main import cli

_SUBCOMMANDS = "|".join(cli.list_commands(click.Context(cli)))
_PROGRAMS = (
    "shardnet|shardnet-anvil|anvil|cast|forge|solc|vyper|npm|npx|python3?|pip|pipx|uv|uvx|pytest|make|git|docker|kubectl|"
    "apt|apt-get|brew|cat|cd|chmod|chown|cp|curl|echo|grep|jq|kill|ln|ls|mkdir|mv|rm|ssh|sudo|tar"
)
_COMMAND = re.compile(rf"(?:\S*/)?(?:{_PROGRAMS}|{_SUBCOMMANDS}) (?!= )|--[a-z]|(?:export )?[A-Z_]+=|\w+=\$\(")
"""The start of a code span that users type: a command, also without `shardnet`, an option or an assignment."""
_IN_SENTENCE = re.compile(
    rf"(?:\bshardnet (?:{_SUBCOMMANDS})(?= -| [A-Z<]| [a-z]+ -)|\b(?:npm (?:install|run|test)|npx|pip install|docker compose|kubectl)\b"
    r"|\bcast (?:rpc|send|call)\b|\bforge verify-contract|^cd |\b(?:chmod|chown) |--(?:rpc|rpc-url|verifier-url|data-dir|config) (?=<))"
    r"""(?:'[^'\n]*'|(?<=[ =])"[^"\n]*"|\([^)\n]*\)|(?![,.:;] | \()[^`"'\n)])*"""
)
"""A command in a message. It ends at the sentence's next punctuation."""
_BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
_FREE_TEXT = re.compile(r"(?<![a-z])(?:path|folder|dir|file|config|url|signature|executable|target)(?:\(\w*\))?\W*$")


def in_markdown(text: str) -> Iterator[str]:
    """Yield the shell blocks, the lines after a prompt in other blocks, and the code spans that are commands."""
    for language, block in _BLOCK.findall(text):
        if language in ("sh", "bash", "zsh", "shell") or (not language and _COMMAND.match(block)):
            yield textwrap.dedent(block)
        else:
            yield from re.findall(r"^ *\$ (.*)", block.replace("\\\n", ""), re.MULTILINE)
    yield from _in_spans(_BLOCK.sub("", text))


def in_help(text: str) -> Iterator[str]:
    """Yield each line of the examples without its label, the code spans, and the sample values of ARGS."""
    description, _, examples = text.partition("Example: ")
    yield from (re.sub(r"^ *[A-Z][\w ]*: ", "", line) for line in examples.splitlines())
    yield from _in_spans(description)
    yield from re.findall(r"ARGS are [^.]*?such as (.*?)\. ", " ".join(description.split()))


def in_python(source: str) -> Iterator[str]:
    """Yield the commands in a module's strings, and those that it builds with `shardnet.client.hints`. Docstrings do not count."""
    pending: list[ast.AST] = [ast.parse(source)]
    while pending:
        match node := pending.pop():
            case ast.Expr(ast.Constant()):
                continue
            case ast.Constant(str()) | ast.JoinedStr():
                yield from _in_message(_text(node))
                pending += [part for part in ast.iter_child_nodes(node) if isinstance(part, ast.FormattedValue)]
                continue
            case ast.Call(ast.Name("own_command") | ast.Attribute(attr="command"), [words, *_]):
                yield f"shardnet {_text(words)}"
        pending += ast.iter_child_nodes(node)


def in_other_source(source: str) -> Iterator[str]:
    """Yield the commands in JavaScript or a configuration file."""
    yield from _IN_SENTENCE.findall(re.sub(r"\$\{([^{}]*)\}", lambda found: _value(found[1]), source.replace("\\`", "`")))


def may_print_commands(source: str) -> bool:
    """Return whether a module is worth parsing."""
    return (
        re.search(r"command\(|shardnet [a-z]+ |chmod |chown |npm |npx |pip |docker |kubectl |cast |forge |--[a-z-]+ \{|[rR]un `", source)
        is not None
    )


def _in_spans(text: str) -> Iterator[str]:
    return (" ".join(span.split()) for span in re.findall(r"`([^`]+)`", text) if _COMMAND.match(span))


def _in_message(text: str) -> Iterator[str]:
    yield from _in_spans(text)
    yield from _IN_SENTENCE.findall(text)


def _text(node: ast.AST) -> str:
    match node:
        case ast.Constant(str(text)):
            return text
        case ast.JoinedStr(parts):
            return "".join(map(_text, parts))
        case ast.FormattedValue(value):
            return _value(ast.unparse(value))
    return "VALUE"


def _value(expression: str) -> str:
    found = _FREE_TEXT.search(expression)
    if found is None or re.match(r"shell_word\(|shellWord\(|shlex\.|[\w.]*command\(", expression):
        return "VALUE"
    return f"<unquoted {re.sub('[^a-z]', '', found[0])}>"

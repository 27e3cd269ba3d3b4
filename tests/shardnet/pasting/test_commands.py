"""Every command in the manual, the templates, `--help` and the product's output can be pasted."""

import subprocess
from collections.abc import Iterable
from pathlib import Path

from benchmarks.__main__ import OWN_COMMANDS
from benchmarks.__main__ import main as benchmarks
from tests.shardnet.pasting.extraction import in_help, in_markdown, in_other_source, in_python, may_print_commands
from tests.shardnet.pasting.hazards import hazards
from tools.references.commands import contexts

ROOT = Path(__file__).parents[3]


def files(*patterns: str) -> dict[str, str]:
    """Return the text of the matching files outside the tests, by path. Files that git ignores do not count."""
    listing = ["git", "-c", f"safe.directory={ROOT}", "ls-files", "--cached", "--others", "--exclude-standard", *patterns, ":!tests"]
    names = subprocess.check_output(listing, cwd=ROOT, text=True).splitlines()
    return {name: (ROOT / name).read_text() for name in names if (ROOT / name).is_file()}


def assert_pastable(shown: dict[str, Iterable[str]], *, at_least: int) -> None:
    commands = [(place, command) for place, found in shown.items() for command in found]
    problems = [f"{place}: {command!r}: {reason}" for place, command in commands for reason in dict.fromkeys(hazards(command))]
    assert not problems, "\n".join(problems)
    assert len(commands) >= at_least, "the extraction misses commands"


def test_commands_in_markdown() -> None:
    assert_pastable({name: in_markdown(text) for name, text in files("*.md").items()}, at_least=1000)


def test_commands_in_help() -> None:
    texts = {context.command_path: context.get_help() for context in contexts()}
    texts |= {f"benchmark {command.name}": command.epilog or "" for command in (benchmarks, *OWN_COMMANDS.values())}
    assert_pastable({name: in_help(text) for name, text in texts.items()}, at_least=100)


def test_narrow_terminal_does_not_split_examples() -> None:
    for context in contexts():
        context.terminal_width = 50
        shown = context.get_help()
        assert all(line in shown for line in (context.command.epilog or "").lstrip("\b").splitlines()), context.command_path


def test_commands_that_python_prints() -> None:
    assert_pastable({name: in_python(text) for name, text in files("*.py").items() if may_print_commands(text)}, at_least=200)


def test_commands_in_the_explorer_the_kit_and_configuration_files() -> None:
    texts = files("node/explorer/*.js", "shardnet/kit/*js", "shardnet/template*", "docker/*.yml", ":!*.md")
    assert_pastable({name: in_other_source(text) for name, text in texts.items()}, at_least=10)

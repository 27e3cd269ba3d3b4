"""The layout of --help: options under headings, and defaults without parentheses."""

import re

import click
import pytest

from benchmarks.load.command import load
from shardnet.cli.help_layout import OTHER_OPTIONS, CommandWithSections
from shardnet.cli.main import run_and_exit
from tests.shardnet.cli.test_commands import Captured, run
from tools.references.commands import contexts

WITHOUT_SUBJECT = {"--detach", "--quiet", "--silent", "--json", "--version", "--help"}
OPTIONS_WITHOUT_HEADINGS_MAX = 25
DOUBLED_BRACKETS = re.compile(r"default:\s+\(")


def visible_options(context: click.Context) -> list[click.Option]:
    return [each for each in context.command.get_params(context) if isinstance(each, click.Option) and not each.hidden]


def with_sections() -> list[click.Context]:
    return [context for context in contexts() if isinstance(context.command, CommandWithSections)]


def test_no_default_is_in_parentheses() -> None:
    assert [context.command_path for context in contexts() if DOUBLED_BRACKETS.search(context.get_help())] == []


def test_benchmarks_show_their_defaults_without_parentheses(capsys: Captured) -> None:
    with pytest.raises(SystemExit):
        run_and_exit(load, "shardnet bench load", ["--help"])
    shown = capsys.readouterr().out
    assert "[default:" in shown
    assert not DOUBLED_BRACKETS.search(shown)


def test_workloads_show_their_defaults_without_parentheses(capsys: Captured) -> None:
    assert run("bench", "workload.py", "--help") == 0
    shown = capsys.readouterr().out
    assert "[default:" in shown
    assert not DOUBLED_BRACKETS.search(shown)


def test_start_lists_its_options_by_subject(capsys: Captured) -> None:
    assert run("start", "--help") == 0
    assert re.search(r"^Size:\n  --nodes INTEGER +Number of nodes\.  \[default: 4\]\n  --shards ", capsys.readouterr().out, re.MULTILINE)


def test_commands_with_many_options_have_headings() -> None:
    crowded = [context.command_path for context in contexts() if len(visible_options(context)) > OPTIONS_WITHOUT_HEADINGS_MAX]
    assert crowded == [context.command_path for context in with_sections()]


def test_each_option_is_listed_once_and_under_a_subject() -> None:
    for context in with_sections():
        shown = context.get_help()
        usages = [re.match(r"\S+( \S+)*", line)[0] for line in re.findall(r"^  (-.*)", shown, re.MULTILINE)]
        assert sorted(usages) == sorted(each.get_help_record(context)[0] for each in visible_options(context))
        others = re.findall(r"^  (?:-\w, )?(--[\w-]+)", shown.partition(f"{OTHER_OPTIONS}:")[2], re.MULTILINE)
        assert {"--help"} <= set(others) <= WITHOUT_SUBJECT, context.command_path


def test_sections_list_only_options_that_exist() -> None:
    listed = {name for context in with_sections() for names in context.command.sections.values() for name in names}
    assert listed <= {name for context in with_sections() for each in visible_options(context) for name in each.opts}

"""`shardnet bench` lists every benchmark once, either for users or for maintainers."""

import re

import click
import pytest

from benchmarks.__main__ import NAMES, OWN_COMMANDS, main
from shardnet.cli.verify.bench import bench


def listed(command: click.Command) -> list[str]:
    """Return the benchmarks that have a line in a command's help."""
    return re.findall(r"^    ([a-z][a-z-]*)  +[A-Z]", command.get_help(click.Context(command)), re.MULTILINE)


def test_every_benchmark_has_one_line_of_help() -> None:
    assert sorted([*listed(bench), *listed(main)]) == sorted([*OWN_COMMANDS, *NAMES])


def test_benchmark_with_its_own_options_cannot_follow_another() -> None:
    with pytest.raises(click.UsageError, match="load has its own options"):
        main.main(["engines", "load"], standalone_mode=False)

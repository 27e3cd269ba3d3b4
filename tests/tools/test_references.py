"""Tests of the generators of the reference pages."""

import re
from pathlib import Path

import click
import pytest

import shardnet.testing
from node.config import NodeConfig
from tools.references import commands
from tools.references.__main__ import PAGES, main


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    assert main([], tmp_path) == 0
    return tmp_path


def test_check_fails_for_a_stale_reference_page_and_leaves_it_unchanged(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--check"], folder) == 0
    (folder / "metrics.md").write_text("old")
    assert main(["--check"], folder) == 1
    assert capsys.readouterr().err == "metrics.md differs from the code: run make references\n"
    assert (folder / "metrics.md").read_text() == "old"


def test_reference_pages_cover_subcommands_and_settings_and_metric_labels_and_public_names(folder: Path) -> None:
    pages = {name: (folder / name).read_text() for name in PAGES}
    assert all(text.startswith("<!-- generated") for text in pages.values())
    assert "Usage: shardnet pay open [OPTIONS] URL" in pages["commands.md"]
    assert [name for name in NodeConfig.model_fields if f"|`{name}`|" not in pages["settings.md"]] == []
    assert "|`shardnet_limit_hits_total`|counter|`limit`|" in pages["metrics.md"]
    assert "|`shardnet_executor_restarts_total`|counter|`shard`|" in pages["metrics.md"]
    assert [name for name in shardnet.testing.__all__ if f"## `{name}`" not in pages["testing-api.md"]] == []
    assert "args: Sequence[object] = (), *, shard: int" in pages["testing-api.md"]


def test_reference_of_commands_describes_each_option_in_place_or_where_it_links() -> None:
    helps = [context.get_help() for context in commands.contexts()]
    pieces = re.split(r"^##+ (.+)\n", commands.render(), flags=re.MULTILINE)
    sections = {title.lower().replace(" ", "-"): body for title, body in zip(pieces[1::2], pieces[2::2], strict=True)}
    for context in commands.contexts():
        own = sections[context.command_path.replace(" ", "-")]
        places = {name: anchor for anchor, names in re.findall(r"\]\(#(.+)\): (.+)", own) for name in re.findall(r"`(.+?)`", names)}
        for option in context.command.params:
            if isinstance(option, click.Option) and (record := option.get_help_record(context)):
                text = next((sections[places[name]] for name in option.opts if name in places), own)
                assert "".join("".join(record).split()) in "".join(text.split()), (context.command_path, option.opts)
    assert "".join(sections.values()).count("Node to send requests to.") == 1
    assert "Options as in [shardnet dev]" in sections["shardnet-anvil"]
    assert [context.get_help() for context in commands.contexts()] == helps

"""The statement about disk growth. `tests/benchmarks/test_idle_disk.py` compares its sizes with measured ones."""

import pytest

from node.driver.pruning import ROUNDS_PER_PERIOD
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.generation.growth import KEPT_PERIODS_MAX, configured_nodes, describe_growth, new_nodes
from shardnet.cluster.layout import Layout, Options
from tests.docker.dockerfile import ROOT


def statement(**values):
    options = Options(**values)
    (line,) = describe_growth(options, new_nodes(options))
    return line


@pytest.mark.parametrize(
    ("options", "shards"),
    [
        (Options(), [2] * 4),
        (Options(committees="sampled"), [2] * 4),
        (Options(storage="compact"), [2] * 4),
        (Options(nodes=8), [2] * 2 + [0] * 6),
        (Options(nodes=2, validators_per_node=12, committees="sampled"), [2] * 2),
    ],
)
def test_only_permanently_hosted_shards_count(options, shards, tmp_path):
    write_network(tmp_path, options)
    assert [node.shards for node in new_nodes(options)] == shards
    assert configured_nodes(Layout(tmp_path), options) == new_nodes(options)


@pytest.mark.parametrize("text", ["[", 'keep = "soon"', "shards = 3"])
def test_invalid_configuration_is_left_for_its_node_to_report(text, tmp_path):
    options = Options(nodes=1)
    write_network(tmp_path, options)
    Layout(tmp_path).config(0).write_text(text)
    assert describe_growth(options, configured_nodes(Layout(tmp_path), options)) == []


@pytest.mark.parametrize("keep", ["all", "24h"])
def test_compact_storage_is_recommended_only_where_it_would_help(keep):
    assert "--storage compact" in statement(keep=keep)
    assert "--storage" not in statement(keep=keep, storage="compact")
    assert "--storage" not in statement(keep=keep, nodes=1)
    assert statement(keep=keep, nodes=1, storage="compact") == statement(keep=keep, nodes=1)


def test_kept_history_includes_a_round_of_pruning_and_the_blocks_that_always_stay():
    assert KEPT_PERIODS_MAX == 1 + 1 / ROUNDS_PER_PERIOD
    assert statement(keep="2m") == statement(keep="8m") != statement(keep="20m")


@pytest.mark.parametrize(
    ("page", "values"),
    [("sizing", values) for values in ({}, {"keep": "24h"}, {"idle_block_time_ms": 60_000})]
    + [("sizing", {"nodes": 8}), ("sizing", {"shards": 32}), ("kubernetes", {"nodes": 1})]
    + [
        ("sizing", {"storage": "compact", **values})
        for values in ({}, {"keep": "24h"}, {"idle_block_time_ms": 60_000}, {"nodes": 8}, {"shards": 32})
    ],
)
def test_manual_gives_the_printed_sizes(page, values):
    size = statement(**values).partition("about")[2].partition(" of disk")[0]
    assert size in (ROOT / f"docs/guide/{page}.md").read_text().replace("|", " ")

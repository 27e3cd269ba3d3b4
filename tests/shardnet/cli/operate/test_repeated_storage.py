"""A script may add the `storage` line to a node.toml that already has it."""

import tomllib

import pytest

from node.config import load_config
from primitives.settings.config_text import parse_config, without_repetitions
from shardnet.cluster.generation.storage import configured_compact
from shardnet.cluster.generation.toml_edits import remove_setting, set_values
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_keep import start as start

LINE = 'storage = "compact"\n'


@pytest.mark.parametrize("text", [LINE * 3, LINE + LINE.strip(), f"{LINE}\r\n  'storage'='compact' # saves space\r\n"])
def test_equal_repetition_is_one_setting(text):
    assert parse_config(text) == {"storage": "compact"}
    assert tomllib.loads(set_values(text, {("storage",): "full"})) == {"storage": "full"}
    assert tomllib.loads(remove_setting(text, "storage")) == {}


@pytest.mark.parametrize("text", [f"{LINE}[table]\n{LINE}", f"{LINE}text = '''\n{LINE}'''", f"text = '''\n{LINE}'''\n{LINE}"])
def test_line_in_a_table_or_string_is_no_repetition(text):
    assert without_repetitions(text) == text


@pytest.mark.parametrize(
    ("text", "error"), [(f'{LINE}storage = "full"', "both 'compact' and 'full': delete one"), (f"{LINE}{LINE}a = 1\na = 1\n", "line 4")]
)
def test_other_repetitions_are_rejected(text, error):
    with pytest.raises(ValueError, match=error):
        parse_config(text)


def test_node_and_up_accept_the_added_line(start, tmp_path):
    layout = Layout(tmp_path / "net")
    assert start("--nodes", 2) == 0
    config = layout.config(0)
    assert LINE in config.read_text()
    config.write_text(LINE + config.read_text())
    assert load_config(config, {}).storage == "compact"
    assert configured_compact(layout, require_options(layout)) == [0, 1]
    assert (start(), start("--keep", "24h")) == (0, 0)
    assert load_config(config, {}).keep == "24h"

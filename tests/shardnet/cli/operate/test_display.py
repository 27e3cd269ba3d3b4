"""How `up` and `status` display nodes and prices."""

from pathlib import Path

import pytest

from shardnet.cli.operate.display import TableDisplay
from shardnet.client.format import show_gas_price
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options


@pytest.mark.parametrize(("wei", "shown"), [(7, "7 wei"), (1_840, "1,840 wei"), (1_000_000, "0.001 gwei"), (875_000_000, "0.875 gwei")])
def test_gas_price_is_shown_in_a_readable_unit(wei: int, shown: str) -> None:
    assert show_gas_price(wei) == shown


def test_unresponsive_node_is_shown_as_starting_until_the_network_is_ready(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    options = Options(nodes=1, shards=1)
    write_network(tmp_path, options)
    display = TableDisplay(Layout(tmp_path), options)
    display.polled([None])
    display.ready(1.0)
    before = capsys.readouterr().out
    display.polled([None])
    display.close()
    assert "starting" in before
    assert "no answer" not in before
    assert "no answer" in capsys.readouterr().out

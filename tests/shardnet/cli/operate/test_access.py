"""The options of `up` for origins and the faucet, and where they are stored."""

import pytest

from node.config import load_config
from primitives.errors import InvalidConfig
from shardnet.cluster.generation.storage import is_development_chain
from shardnet.cluster.layout import Layout
from shardnet.cluster.settings.file import SAVED_FILE
from tests.node.controls.test_offer import PHRASE
from tests.shardnet.cli.operate.test_keep import start as start


def settings(layout):
    config = load_config(layout.config(0), {})
    return config.allow_origin, config.faucet


def test_options_persist_until_their_defaults_are_given(start, tmp_path):
    layout = Layout(tmp_path / "net")
    assert (start("--nodes", 1, "--no-cors", "--no-faucet"), settings(layout)) == (0, ((), False))
    assert (start("--allow-origin", "https://App.example/"), settings(layout)) == (0, (("https://app.example",), False))
    assert (start("--fresh", "--yes"), settings(layout)) == (0, (("https://app.example",), False))
    layout.network.unlink()
    assert (start("--fresh", "--yes"), settings(layout)) == (0, (("https://app.example",), False))
    assert (start("--allow-origin", "*"), start(), settings(layout)) == (0, 0, (("*",), False))
    assert start("--allow-origin", "localhost", "--faucet") == 0
    assert not any(
        word in path.read_text() for word in ("faucet", "origin") for path in (layout.network, layout.folder / SAVED_FILE, layout.config(0))
    )


@pytest.mark.parametrize("origin", ["app.example", "https://app.example/page", "http://a\r\nx: y", "/"])
def test_text_that_no_browser_sends_is_rejected(start, tmp_path, origin):
    assert start("--allow-origin", origin) == 2
    assert not (tmp_path / "net").exists()
    with pytest.raises(InvalidConfig, match="is not an origin"):
        load_config(None, {"SHARDNET_ALLOW_ORIGIN": origin}, dict.fromkeys(("genesis", "data_dir", "node_key"), "unused"))


@pytest.mark.parametrize(
    ("nodes", "flags", "has_controls"),
    [(1, "", False), (1, "--dev-controls", True), (1, "--dev-controls --no-save", True), (2, "--dev-controls", False)],
)
def test_private_network_gets_controls_only_at_creation(start, tmp_path, capsys, nodes, flags, has_controls):
    assert start("--nodes", nodes, "--mnemonic", PHRASE, *flags.split()) == 0
    assert is_development_chain(Layout(tmp_path / "net")) == has_controls
    capsys.readouterr()
    assert start("--dev-controls") == 0
    assert ("--nodes 1 --dev-controls" in capsys.readouterr().err) != has_controls

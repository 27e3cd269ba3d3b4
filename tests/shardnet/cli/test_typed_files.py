"""Values as users type them: paths with a ~ that no shell expands, the files that `@` names, and lists."""

from pathlib import Path

import click
import pytest

from node.config import load_config
from primitives.errors import InvalidConfig
from shardnet.cli.named_accounts import read_mnemonic
from shardnet.cli.option_types import Percents, UserPath
from shardnet.cli.options import SENDER, url_or_file
from tests.shardnet.cli.test_conventions import parameters


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def test_every_path_option_expands_the_home_folder(home):
    (home / "folder").mkdir()
    (home / "file").touch(0o700)
    types = [each.type for _, each in parameters() if each.type.name in ("path", "file", "directory")]
    assert types
    for kind in types:
        name = "file" if kind.file_okay else "folder"
        assert Path(kind.convert(f"~/{name}", None, None)) == home / name


@pytest.mark.parametrize("text", ["./~/x", "~no-such-user/x"])
def test_literal_tilde_survives_being_passed_on(text):
    first = UserPath(path_type=Path).convert(text, None, None)
    assert first == Path.cwd() / text == UserPath(path_type=Path).convert(str(first), None, None)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_files_after_an_at_sign_are_found_and_decoded(home, encoding):
    for name, text in (("url", "http://127.0.0.1:8545"), ("key", "0x" + "9d" * 32), ("phrase", "some words")):
        (home / name).write_bytes(f"{text}\r\n".encode(encoding))
    assert url_or_file(click.Context(click.Command("any")), click.Option(["--rpc"]), "@~/url") == "http://127.0.0.1:8545"
    assert SENDER.convert("@~/key", None, None) == "0x" + "9d" * 32
    assert read_mnemonic("@~/phrase") == "some words\r\n"


def test_settings_and_their_variables_expand_the_home_folder(home):
    config = home / "node" / "node.toml"
    config.parent.mkdir()
    config.write_text('genesis = "~/genesis.json"\ndata_dir = "./~"\nnode_key = "key"\nabi = ["~/out"]\n')
    loaded = load_config(config, {"SHARDNET_LOG_FILE": "~/log", "SHARDNET_COMPILERS": '["~/solc"]'})
    assert (loaded.genesis, loaded.data_dir, loaded.abi) == (home / "genesis.json", home / "node" / "~", (home / "out",))
    assert (loaded.log_file, loaded.compilers) == (home / "log", (home / "solc",))


def test_data_in_a_folder_named_tilde_is_never_ignored(home, monkeypatch):
    stored = home / "node" / "~" / "data"
    stored.mkdir(parents=True)
    config = home / "node" / "node.toml"
    config.write_text('genesis = "genesis.json"\ndata_dir = "~/data"\nnode_key = "key"\n')
    refusal = f"~/data stands for {home / 'data'}, but {stored} exists and may hold your data: write the full path"
    with pytest.raises(InvalidConfig, match=refusal):
        load_config(config, {})
    monkeypatch.chdir(config.parent)
    with pytest.raises(InvalidConfig, match=refusal):
        load_config(None, {"SHARDNET_GENESIS": "genesis.json", "SHARDNET_DATA_DIR": "~/data"})
    option = UserPath(path_type=Path)
    with pytest.raises(InvalidConfig, match=refusal):
        option.convert("~/data", None, None)
    assert [option.convert(text, None, None) for text in ("./~/data", str(stored), "~/other")] == [stored, stored, home / "other"]


@pytest.mark.parametrize("text", ["2,5%", "10%,12,5%", "1,05"])
def test_decimal_comma_does_not_become_two_shares(text):
    assert Percents().convert("2%,5%", None, None) == Percents().convert("2,5", None, None) == (2, 5)
    with pytest.raises(click.BadParameter, match="may be part of a number"):
        Percents().convert(text, None, None)

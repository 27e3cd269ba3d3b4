"""Commands take private keys without showing them, and keep the files with secrets out of Git."""

import os
import subprocess
from contextlib import closing

import click
import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.apps.bridge.settings import Settings, write_settings
from shardnet.apps.payments.store import Store
from shardnet.cli.accounts.send import send
from shardnet.cli.main import cli
from shardnet.cli.options import SENDER
from shardnet.client.files import ignore_in_git
from tests.shardnet.cli.test_commands import run

KEY = "0x" + "4c0883a69102937d" * 4
OTHER = "0x" + "11" * 20


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "key.txt").write_text(KEY + "\n")
    (tmp_path / "typo.txt").write_text(KEY[:-1])


def sender(*words):
    return send.make_context("send", [*words, "--to", OTHER]).params["key"]


def test_key_comes_from_a_file_or_the_variable_and_the_option_wins(monkeypatch):
    assert sender("--from", "@key.txt") == KEY
    for value in (KEY, "@key.txt"):
        monkeypatch.setenv("SHARDNET_KEY", value)
        assert (sender(), sender("--from", "1")) == (KEY, TEST_ACCOUNTS[1].key)


def test_every_option_for_a_key_reads_the_variable():
    def without_variable(name, command):
        if isinstance(command, click.Group):
            for each in command.list_commands(None):
                yield from without_variable(f"{name} {each}", command.get_command(None, each))
        yield from (name for each in command.params if each.type is SENDER and each.envvar != "SHARDNET_KEY")

    assert list(without_variable("shardnet", cli)) == ["shardnet stake leave"]


@pytest.mark.parametrize(
    ("variable", "words"),
    [
        ("SHARDNET_KEY", "deploy split"),
        ("SHARDNET_MNEMONIC", "genesis --out network"),
        ("SHARDNET_MNEMONIC", "genesis --kubernetes network"),
        ("SHARDNET_MNEMONIC", "start --data-dir network"),
        ("SHARDNET_MNEMONIC", "balance 0 --rpc http://127.0.0.1:1/shard/0"),
    ],
)
def test_empty_variable_does_not_select_the_public_accounts(variable, words, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv(variable, "")
    assert run(*words.split()) == 2
    assert f"{variable} is empty" in capsys.readouterr().err
    assert not (tmp_path / "network/genesis.json").exists()


@pytest.mark.parametrize(
    "words",
    [
        f"{KEY}",
        f"status {KEY}",
        f"balance {KEY[2:].upper()}",
        f"balance {KEY[:30]}O{KEY[31:]}",
        f"send --from 0 --to={KEY}",
        f"send --from 0 {KEY}",
        f"send --from @{KEY} --to 1",
        "send --from @typo.txt --to 1",
        f"send --from 0 --to 1 --value {KEY}",
        f"deploy {KEY}",
        f"pay list --from 0 {KEY}",
        f"status --rpc {KEY}",
        "status --rpc @key.txt",
        f"status --data-dir {KEY}",
    ],
)
def test_error_does_not_print_a_key(words, capsys):
    assert run(*words.split(), "--json") != 0
    printed = capsys.readouterr()
    assert printed.err.startswith("error: ")
    assert KEY[2:18] not in (printed.out + printed.err).lower()


def staged(folder):
    def git(*words):
        variables = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
        return subprocess.run(["git", *words], cwd=folder, env=variables, capture_output=True, text=True, check=True).stdout

    git("init")
    git("add", ".")
    return {name for name in git("ls-files", "-z").split("\0") if name and not name.endswith(".gitignore")}


def test_only_the_secret_is_ignored_and_the_users_rules_stay(tmp_path):
    (tmp_path / ".gitignore").write_text("*.txt\n!key.txt")
    for name in ("a[1] *.json", "a1 b.json", "sub/key.txt"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    for name in ("key.txt", "typo.txt", "a[1] *.json") * 2:
        ignore_in_git(tmp_path / name)
    assert staged(tmp_path) == {"a1 b.json", "sub/key.txt"}
    assert (tmp_path / ".gitignore").read_text().splitlines() == ["*.txt", "!key.txt", "/key.txt", r"/a\[1]\ \*.json"]


def test_vouchers_and_the_url_of_a_bridge_are_ignored(tmp_path):
    (tmp_path / "bridge.json").write_text("{")
    write_settings(tmp_path, Settings("https://user:password@example.org", 0, OTHER))
    with closing(Store(tmp_path / "payments/party.sqlite")):
        assert staged(tmp_path) == {"key.txt", "typo.txt"}

"""`up` ends with an address to open, and with a command that suits the network."""

import shlex
from dataclasses import replace

import pytest

from shardnet.cli.accounts.send import send
from shardnet.cli.operate import up
from shardnet.cli.operate.display import LineDisplay
from shardnet.cli.operate.next_steps import next_steps
from shardnet.cluster.accounts.stored import write_accounts
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.operate.test_own_accounts import FIRST, OWN, PHRASE


@pytest.mark.parametrize(("shards", "to_shard"), [(1, None), (2, 1)])
def test_advice_comes_before_the_last_line(start, tmp_path, monkeypatch, capsys, shards, to_shard):
    monkeypatch.setattr(up, "start_detached", lambda *arguments: 1.0)
    layout = Layout(tmp_path / "my net [1]")
    assert start("--nodes", 1, "--shards", shards, "--data-dir", layout.folder, "--detach") == 0
    options = require_options(layout)
    *_, address, purpose, command, _, last = capsys.readouterr().out.splitlines()
    assert f"open http://127.0.0.1:{options.metrics_port} " in address
    assert ("shard 1" in purpose) == (shards == 2)
    assert last.startswith("ready after 1.0 s; ")
    _, name, *words = shlex.split(command)
    parsed = send.make_context(name, words).params
    assert (name, parsed["data_dir"], parsed["to_shard"]) == ("send", layout.folder, to_shard)

    LineDisplay(layout, options).ready(1.0)
    assert capsys.readouterr().out.endswith(f"in another terminal:\n{command}\n\nready after 1.0 s; Ctrl-C stops the network\n")


def test_transfer_is_suggested_only_where_it_can_work(start, tmp_path):
    layout = Layout(tmp_path / "net")
    assert start("--nodes", 2, "--mnemonic", PHRASE) == 0

    def suggested(**changes):
        text = next_steps(layout, replace(require_options(layout), **changes), is_detached=True)
        return shlex.split(text.splitlines()[-1])[1]

    assert (suggested(), suggested(only=(1,))) == ("send", "status")
    for accounts in (OWN.without_secrets(), replace(OWN, funded={FIRST: 1})):
        write_accounts(layout.accounts, accounts)
        assert suggested() == "status"
    layout.accounts.unlink()
    assert suggested() == "status"

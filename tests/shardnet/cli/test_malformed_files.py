"""Malformed local files get one sentence, and stay as they are."""

import json
import shutil

import pytest

from node.admission import restart
from primitives.errors import UserError
from shard.database.memory import MemoryDatabase
from shardnet.apps.bridge import settings as bridge
from shardnet.apps.payments.store import Store
from shardnet.apps.zk.pool import Pool
from shardnet.client.abis.files import read_file
from shardnet.client.binding import ChainBinding
from shardnet.client.journal import Journal
from shardnet.cluster.layout import Layout
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.operate.test_own_accounts import PHRASE, SMALL
from tests.shardnet.cli.test_commands import run

DEEP = b"[" * 1_000_000
"""Overflows the C stack of a parser, once py-evm has raised the recursion limit."""
NOT_UTF8 = b'"\xff"'


def with_damaged_field(before: bytes, after: bytes = b"}"):
    """Run a test with documents that fail in each of the ways in which a typed decoder can."""
    contents = {"not UTF-8": before + NOT_UTF8 + after, "deep": before.rpartition(b"{")[0] + b'{"unknown":' + DEEP, "cut": before}
    return pytest.mark.parametrize("content", contents.values(), ids=contents)


@with_damaged_field(b'{"owner":[{"job":', b"}]}")
def test_damaged_journal_is_reported_and_kept(content, tmp_path):
    path = tmp_path / "pending.json"
    path.write_bytes(content)
    with pytest.raises(UserError, match="the list of pending transactions: move the file aside"):
        Journal(path, "owner")
    assert path.read_bytes() == content


@with_damaged_field(b'{"genesis":')
def test_damaged_chain_binding_is_reported_and_not_saved_again(content):
    with pytest.raises(UserError, match=r"the data is damaged, .*: move it"):
        ChainBinding(None, content, pytest.fail, subject="the data", remedy="move it")


@with_damaged_field(b'{"url":')
def test_new_bridge_keeps_a_copy_of_damaged_settings(content, tmp_path):
    (tmp_path / bridge.FILE).write_bytes(content)
    assert bridge.read_settings(tmp_path) is None
    for shard in (0, 1):
        settings = bridge.Settings("http://chain.example", shard, "0x" + "11" * 20)
        bridge.write_settings(tmp_path, settings)
        assert (bridge.read_settings(tmp_path), (tmp_path / bridge.DAMAGED_FILE).read_bytes()) == (settings, content)


@with_damaged_field(b'{"url":')
def test_damaged_payment_channel_is_reported(content, tmp_path):
    store = Store(tmp_path / "payments.sqlite")
    store._rows("insert into channels values (?, ?)", b"id", content)
    with pytest.raises(UserError, match="has a damaged record: restore"):
        store.channels()
    store.close()


def test_damaged_pool_of_a_zk_operator_is_reported():
    database = MemoryDatabase()
    database.write_batch([((7).to_bytes(32), b"[{")], sync=False)
    with pytest.raises(UserError, match="pending operations is damaged: restore"):
        Pool(database, 7, 4, 60)


def test_node_ignores_saved_pools_that_nest_too_deeply(tmp_path):
    (tmp_path / restart.FILE).write_bytes(b"\x81\xa1x" + b"\x91" * 1_000_000)
    assert restart.take(tmp_path, bytes(32)) == {}


@pytest.mark.parametrize("components", [[{"name": "count"}], 7, [None]])
def test_components_of_an_abi_type_other_than_tuple_are_ignored(components, tmp_path):
    output = {"type": "(uint8,bool)", "components": components}
    (tmp_path / "Pair.json").write_text(json.dumps([{"name": "pair", "outputs": [output]}]))
    (contract,) = read_file(tmp_path / "Pair.json")
    assert contract.abi[0]["outputs"] == [{"type": "(uint8,bool)", "name": "", "indexed": False}]


def test_artifact_whose_abi_is_a_deeply_nested_string_is_rejected(tmp_path):
    (tmp_path / "Deep.json").write_text(json.dumps({"abi": DEEP.decode()}))
    with pytest.raises(UserError, match="has a malformed ABI or bytecode"):
        read_file(tmp_path / "Deep.json")


def test_commands_report_each_damaged_file_of_a_network_in_one_line(start, tmp_path, capsys):
    layout = Layout(tmp_path / "net")
    assert start(*SMALL, "--mnemonic", PHRASE, "--engine", "reference", "--save") == 0
    intact = shutil.copytree(layout.folder, tmp_path / "intact")
    infinite = json.loads(layout.accounts.read_text()) | {"funded_wei": {"0": float("inf")}}
    damaged = [(layout.accounts, json.dumps(infinite).encode())]
    for path in (layout.genesis, layout.network, layout.accounts, layout.folder / "saved-settings.json"):
        damaged += [(path, content) for content in (DEEP, NOT_UTF8, b"[1]")]
    for path, content in damaged:
        shutil.copytree(intact, layout.folder, dirs_exist_ok=True)
        path.write_bytes(content)
        capsys.readouterr()
        assert run("chaos", "kill", 0, "--data-dir", layout.folder) != 0
        assert start("--mnemonic", PHRASE, "--rules", 3) != 0, path
        assert [line.partition(":")[0] for line in capsys.readouterr().err.splitlines()] == ["error"] * 2
        assert path.read_bytes() == content

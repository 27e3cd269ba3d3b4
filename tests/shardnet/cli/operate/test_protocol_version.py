"""A new network gets the newest protocol version. A stored one keeps the version and the committees of its genesis file."""

import json
import shutil
from contextlib import closing

import pytest

from node.core.records import GENESIS_KEY, genesis_marker
from node.hosting.genesis import load_genesis
from node.hosting.names import STORE
from primitives.rules import NEWEST, VERSIONS
from primitives.upgrades import version_of
from shard.database import LevelDatabase
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_start import command as command
from tests.shardnet.cli.operate.test_start import layout as layout
from tests.shardnet.cli.operate.test_start import rules_of, supervised
from tests.shardnet.cli.test_commands import run

STARTS = pytest.mark.parametrize("name", ["start", "up"])


def stored(layout):
    values = json.loads(layout.network.read_text())
    return values["rules"], values["committees"]


def committees_of(layout):
    return json.loads(layout.genesis.read_text())["parameters"]["committees"]


def unresolve(layout):
    """Rewrite `network.json` as releases up to 0.10.0 stored it for a network without options."""
    values = json.loads(layout.network.read_text())
    del values["was_committees_auto"]
    layout.network.write_text(json.dumps(values | {"rules": None, "committees": "auto"}))


def edit_parameters(layout, **changes):
    genesis = json.loads(layout.genesis.read_text())
    genesis["parameters"] |= changes
    layout.genesis.write_text(json.dumps(genesis))


@pytest.fixture
def older(command, layout):
    """A network of protocol version 3, whose `network.json` has `null` and `auto`."""
    assert command("up", "--rules 3") == 0
    unresolve(layout)
    return layout


@pytest.mark.parametrize("name", ["start", "up", "genesis"])
def test_new_network_gets_the_newest_version_and_stores_resolved_values(command, layout, name):
    assert (run(name, "--out", layout.folder) if name == "genesis" else command(name)) == 0
    assert (rules_of(layout), stored(layout)) == (NEWEST, (NEWEST, "everyone"))


@STARTS
@pytest.mark.parametrize("words", ["", "--rules 3 --committees auto", "--committees everyone --messages-per-block 500"])
def test_stored_network_resumes_unchanged(command, older, name, words):
    genesis = older.genesis.read_bytes()
    assert (command(name, words), older.genesis.read_bytes()) == (0, genesis)
    with supervised(older):
        assert command("start", words) == 0


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        (f"--rules {NEWEST}", f"created with --rules 3, not --rules {NEWEST}: leave that option out to resume it (then `shardnet upgrade"),
        ("--committees sampled", "created with --committees everyone, not sampled"),
    ],
)
def test_option_that_contradicts_the_genesis_file_is_rejected(command, older, capsys, words, cause):
    assert [command("start", words), command("up", words)] == [2, 2]
    with supervised(older):
        assert command("start", words) == 2
    assert capsys.readouterr().err.count(cause) == 3


def test_rewritten_options_have_the_values_of_the_genesis_file(command, older):
    edit_parameters(older, committees="wide")  # No size lets `auto` choose this, so the value can only come from that file.
    assert (command("up", "--keep 24h"), stored(older)) == (0, (3, "wide"))
    assert command("up", "--committees auto") == 0


@STARTS
@pytest.mark.parametrize(("words", "rules"), [("", NEWEST), ("--rules 3", 3)])
def test_fresh_creates_the_newest_version_unless_another_is_given(command, older, name, words, rules):
    assert command(name, f"--fresh --yes {words}") == 0
    assert (rules_of(older), stored(older)) == (rules, (rules, "everyone"))


@STARTS
def test_upgraded_network_resumes_with_either_version(command, older, name):
    genesis = load_genesis(older.genesis)
    with closing(LevelDatabase(older.node(0) / STORE)) as database:
        database.write_batch([(GENESIS_KEY, genesis_marker(genesis.root, version_of(4, "osaka")))], sync=True)
    assert [command(name, words) for words in ("", "--rules 3", "--rules 4", "--rules 2")] == [0, 0, 0, 2]
    assert require_options(older).rules == 3


def test_network_of_version_1_resumes_and_moves_but_fresh_creates_the_newest(command, layout):
    assert command("up", "--rules 2") == 0
    unresolve(layout)
    edit_parameters(layout, rules_version=1, rules_draft=VERSIONS[1].draft)
    assert [command("up", "--host 127.0.0.2"), command("start")] == [0, 0]
    assert stored(layout) == (1, "everyone")
    assert (command("up", "--fresh --yes"), rules_of(layout)) == (0, NEWEST)


@pytest.mark.parametrize(
    ("first", "is_unresolved", "chosen"), [("", True, "wide"), ("", False, "wide"), ("--committees everyone", False, "everyone")]
)
def test_fresh_chooses_the_committees_again_only_if_auto_chose_them(command, layout, first, is_unresolved, chosen):
    assert command("up", first) == 0
    if is_unresolved:
        unresolve(layout)
    assert command("up", "--keep 24h") == 0
    assert (command("up", "--fresh --yes --nodes 8"), committees_of(layout)) == (0, chosen)


def test_folders_of_several_machines_keep_their_version(tmp_path):
    generated = Layout(tmp_path / "all")
    assert run("genesis", "--out", generated.folder, "--hosts", "a,b", "--rules", 3) == 0
    unresolve(generated)
    for folder in (generated.folder, generated.hosts / "b"):
        options = require_options(Layout(folder))
        assert (options.rules, options.messages_per_block, options.committees) == (3, None, "everyone")


def test_one_machine_resumes_with_the_options_of_its_genesis(command, older):
    older.network.unlink()
    shutil.rmtree(older.node(0))
    given = ("", "--rules 3 --committees auto", "--committees everyone", f"--rules {NEWEST}", "--committees wide")
    assert [command("start", words) for words in given] == [0, 0, 0, 2, 2]

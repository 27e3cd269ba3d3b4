"""The options that select the rules version and the hard fork."""

import json
from contextlib import closing
from functools import partial

import pytest

from node.core.records import GENESIS_KEY, genesis_marker
from node.hosting.names import STORE
from primitives.errors import StartupRefused
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.genesis import parse_genesis
from primitives.rules import NEWEST
from shard.database import LevelDatabase
from shardnet.cluster.fork_options import FORK_OPTIONS, describe_forks, require_same_forks
from shardnet.cluster.given import fresh_options, merge_options
from shardnet.cluster.layout import Layout, Options, read_options
from shardnet.cluster.upgrading.adopted import stored_upgrade
from tests.shardnet.cli.test_commands import run


def created(folder, options):
    assert run("genesis", "--out", folder, "--nodes", 1, *options.split()) == 0
    return parse_genesis(Layout(folder).genesis.read_bytes())


@pytest.mark.parametrize(
    ("options", "version", "forks", "has_cap"),
    [
        ("", NEWEST, "osaka osaka osaka", False),
        ("--hardfork osaka --transaction-gas-cap", NEWEST, "osaka osaka osaka", True),
        ("--hardfork prague", NEWEST, "prague prague prague", False),
        ("--osaka-after 60", NEWEST, "prague prague osaka", False),
        ("--hardfork amsterdam --transaction-gas-cap", NEWEST, "amsterdam amsterdam amsterdam", True),
        ("--amsterdam-after 0", NEWEST, "amsterdam amsterdam amsterdam", False),
        ("--hardfork osaka --amsterdam-after 60", NEWEST, "osaka osaka amsterdam", False),
        ("--osaka-after 59 --amsterdam-after 60", NEWEST, "prague osaka amsterdam", False),
        ("--rules 2", 2, "prague prague prague", False),
        ("--rules 2 --hardfork prague", 2, "prague prague prague", False),
    ],
)
def test_rules_and_hardfork_options_reach_the_genesis_file(tmp_path, options, version, forks, has_cap):
    genesis = created(tmp_path, options)
    chain = genesis.parameters.chain_config(0)
    assert (genesis.parameters.rules_version, chain.has_gas_cap) == (version, has_cap)
    assert [chain.fork_at(genesis.timestamp + seconds, GENESIS_VERSION).name for seconds in (0, 59, 60)] == forks.split()
    assert ("amsterdam_time" in Layout(tmp_path).genesis.read_text()) == ("amsterdam" in options)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("", ""),
        ("--hardfork prague", ""),
        ("--osaka-after 10", ""),
        ("--osaka-after 60", "The shards run Prague, and change to Osaka in 40 s"),
        ("--osaka-after 10 --amsterdam-after 60", "The shards run Osaka, and change to Amsterdam (partly tested) in 40 s"),
        (
            "--osaka-after 30 --amsterdam-after 60",
            "The shards run Prague, and change to Osaka in 10 s and to Amsterdam (partly tested) in 40 s",
        ),
        ("--hardfork amsterdam", "The shards run Amsterdam (partly tested)"),
    ],
)
def test_start_names_coming_and_provisional_forks(tmp_path, options, said):
    genesis = created(tmp_path, options)
    assert describe_forks(Layout(tmp_path).genesis, genesis.timestamp + 20) == said


@pytest.mark.parametrize("command", ["up --data-dir", "genesis --out", "genesis --kubernetes"])
@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("--rules 1", f"must be 2 to {NEWEST}"),
        (f"--rules {NEWEST + 1}", f"must be 2 to {NEWEST}"),
        ("--osaka-after -1", "must be 0 to"),
        ("--hardfork prague --osaka-after 60", "use only one of the two"),
        ("--amsterdam-after -1", "must be 0 to"),
        ("--hardfork amsterdam --amsterdam-after 60", "use only one of the two"),
        ("--hardfork prague --amsterdam-after 60", "use --osaka-after to start on Prague"),
        ("--osaka-after 61 --amsterdam-after 60", "Amsterdam cannot begin before Osaka"),
        ("--rules 2 --hardfork amsterdam", "version 2 cannot schedule Amsterdam"),
        ("--rules 2 --amsterdam-after 5", "version 2 cannot schedule Amsterdam"),
        ("--rules 2 --hardfork osaka", "version 2 has no Osaka"),
        ("--rules 2 --osaka-after 0", "version 2 has no Osaka"),
        ("--rules 2 --transaction-gas-cap", "version 2 does not support --transaction-gas-cap"),
        ("--hardfork prague --transaction-gas-cap", "Prague does not support --transaction-gas-cap"),
    ],
)
def test_invalid_fork_options_give_a_one_line_error_and_write_nothing(tmp_path, capsys, command, options, said):
    assert run(*command.split(), tmp_path, *options.split()) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert said in line
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("options", "other", "said"),
    [
        ("--rules 3", "--rules 2", "--rules 3, not --rules 2"),
        ("", "--hardfork prague", "--hardfork osaka, not --hardfork prague"),
        ("", "--transaction-gas-cap", "--no-transaction-gas-cap, not --transaction-gas-cap"),
        ("--osaka-after 60", "--hardfork osaka", "--osaka-after 60, not --hardfork osaka"),
        ("--osaka-after 60", "--osaka-after 61", "--osaka-after 60, not --osaka-after 61"),
        ("", "--amsterdam-after 0", "--hardfork osaka, not --hardfork amsterdam"),
        ("--amsterdam-after 60", "--hardfork osaka", "--amsterdam-after 60, not --hardfork osaka"),
        ("--osaka-after 5 --amsterdam-after 60", "--amsterdam-after 60", "--osaka-after 5 --amsterdam-after 60, not --amsterdam-after 60"),
        ("--rules 2", "--osaka-after 5", "--hardfork prague, not --osaka-after 5"),
    ],
)
def test_up_command_rejects_fork_options_that_differ_from_the_existing_network(tmp_path, capsys, options, other, said):
    created(tmp_path, options)
    assert run("up", "--data-dir", tmp_path, *other.split()) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert f"this network was created with {said}: " in line


def test_up_command_names_the_upgrade_to_a_later_fork(tmp_path, capsys):
    created(tmp_path, "")
    assert run("up", "--data-dir", tmp_path, "--hardfork", "amsterdam") == 2
    assert "`shardnet upgrade --hardfork amsterdam` changes it and keeps the chains" in capsys.readouterr().err


def test_upgraded_network_resumes_with_its_first_or_its_present_options(tmp_path):
    genesis = created(tmp_path, "--rules 2")
    layout = Layout(tmp_path)

    def resume(**given):
        require_same_forks(layout.genesis, given, partial(stored_upgrade, layout, read_options(layout)))

    with pytest.raises(StartupRefused, match=r"resume it \(then `shardnet upgrade --rules 3` changes it and keeps the chains\)"):
        resume(rules=3)
    with closing(LevelDatabase(layout.node(0) / STORE)) as store:
        store.write_batch([(GENESIS_KEY, genesis_marker(genesis.root, 32))], sync=True)
    resume(rules=2, hardfork="prague")
    resume(rules=3, hardfork="amsterdam")
    with pytest.raises(
        StartupRefused, match=r"upgraded to rules 3, amsterdam\), not --hardfork osaka: leave that option out to resume it, "
    ):
        resume(hardfork="osaka")


def test_start_names_an_adopted_fork_instead_of_its_schedule(tmp_path):
    genesis = created(tmp_path, "--osaka-after 60 --amsterdam-after 90")
    said = [describe_forks(Layout(tmp_path).genesis, genesis.timestamp, UPGRADES[version]) for version in (31, 32)]
    assert said == ["The shards run Osaka, and change to Amsterdam (partly tested) in 90 s", "The shards run Amsterdam (partly tested)"]


def test_network_without_stored_fork_options_keeps_its_rules(tmp_path):
    created(tmp_path, "--rules 2")
    layout = Layout(tmp_path)
    stored = json.loads(layout.network.read_text())
    layout.network.write_text(json.dumps({name: value for name, value in stored.items() if name not in FORK_OPTIONS}))
    given = {"rules": 2, "hardfork": "prague", "transaction_gas_cap": False}
    require_same_forks(layout.genesis, given)
    assert merge_options(read_options(layout), given) == read_options(layout)
    assert fresh_options(layout, {}) == Options(nodes=1)


def test_fresh_start_keeps_the_hardfork_setting_unless_another_is_given(tmp_path):
    created(tmp_path, "--osaka-after 60 --amsterdam-after 90")
    assert fresh_options(Layout(tmp_path), {}) == Options(nodes=1, osaka_after=60, amsterdam_after=90)
    assert fresh_options(Layout(tmp_path), {"hardfork": "prague"}) == Options(nodes=1, hardfork="prague")

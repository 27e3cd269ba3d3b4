"""The option --messages-per-block of `up` and `genesis`."""

from contextlib import closing

import pytest

from node.core.records import GENESIS_KEY, genesis_marker
from node.hosting.names import STORE
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.genesis import parse_genesis
from primitives.limits import limit_parameters
from primitives.parameters import Parameters
from primitives.rules import NEWEST, VERSIONS
from primitives.settings.message_limit import SendingLimit
from shard.database import LevelDatabase
from shard.inbound_budget import deliveries_max
from shardnet.cli.operate.display import print_addresses
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_fork_options import created
from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.test_commands import run


def genesis_of(folder):
    return parse_genesis(Layout(folder).genesis.read_bytes())


@pytest.mark.parametrize(
    ("options", "limits"),
    [
        ("--rules 3", (500, 200_000, 10_000)),
        ("", (4096, 1_638_400, 40_960)),
        ("--rules 4 --messages-per-block 1 --hardfork amsterdam", (1, 200_000, 10_000)),
        ("--messages-per-block 2000", (2000, 800_000, 20_000)),
        ("--rules 2 --messages-per-block 4096", (4096, 1_638_400, 40_960)),
    ],
)
def test_options_reach_the_genesis_file(tmp_path, capsys, options, limits):
    parameters = created(tmp_path, options).parameters
    assert parameters.limits(GENESIS_VERSION) == limits
    assert deliveries_max(parameters, GENESIS_VERSION) >= min(limits[0], 3571)  # The default gas limit holds no more credits of rules 3.
    printed = capsys.readouterr()
    assert (f"a block may send {limits[0]:,} message" in printed.out) == bool(options)
    assert ("OutboxFull()" in printed.err) == (limits[0] == 1)
    assert ("messages" in Layout(tmp_path).network.read_text()) == ("messages" in options)


@pytest.mark.parametrize("bad", ["0", "4097", "many"])
def test_bad_limit_is_refused_before_anything_is_written(start, tmp_path, capsys, bad):
    assert [start("--messages-per-block", bad), run("genesis", "--out", tmp_path / "net", "--messages-per-block", bad)] == [2, 2]
    assert ["--messages-per-block" in line for line in capsys.readouterr().err.splitlines()] == [True, True]
    assert not (tmp_path / "net").exists()


def test_limit_outlasts_fresh_and_a_lost_network_file(start, tmp_path, capsys):
    layout = Layout(tmp_path / "net")
    assert [start("--nodes", 1, "--messages-per-block", 2000), start(), start("--fresh", "--yes")] == [0] * 3
    layout.network.unlink()
    assert start("--fresh", "--yes") == 0
    print_addresses(layout, require_options(layout))
    assert f"The network follows rules {NEWEST}, and a block may send 2,000 messages" in capsys.readouterr().out


def test_resuming_takes_the_first_limit_or_the_one_that_an_upgrade_has_set(start, tmp_path, capsys):
    folder = tmp_path / "net"
    assert [start("--nodes", 1, "--rules", 3), start("--messages-per-block", 500)] == [0, 0]
    before = files(folder)
    assert (start("--messages-per-block", 4096), files(folder)) == (2, before)
    assert "500, not --messages-per-block 4096: leave that option out to resume it (then `shardnet upgrade" in capsys.readouterr().err
    with closing(LevelDatabase(Layout(folder).node(0) / STORE)) as store:
        store.write_batch([(GENESIS_KEY, genesis_marker(genesis_of(folder).root, 41))], sync=True)
    assert [start("--messages-per-block", count) for count in (500, 4096, 2000)] == [0, 0, 2]
    assert "has since raised it to 4096), not --messages-per-block 2000: leave that option out to resume it, " in capsys.readouterr().err


@pytest.mark.parametrize("rules", [2, 3, 4])
@pytest.mark.parametrize("messages", [None, 100, 4096])
def test_limit_of_the_commands_equals_that_of_the_rules(rules, messages):
    parameters = Parameters(rules_version=rules, rules_draft=VERSIONS[rules].draft, **limit_parameters(rules, messages))
    limit = SendingLimit.chosen(rules, messages)
    assert limit.messages == parameters.limits(GENESIS_VERSION).receipts_per_block_max
    for version, upgrade in UPGRADES.items():
        if upgrade.rules_version >= rules:
            assert limit.under(upgrade.rules_version).messages == parameters.limits(version).receipts_per_block_max


@pytest.mark.parametrize(
    ("rules", "messages", "can_create", "can_upgrade"),
    [(1, 500, True, False), (2, 500, True, True), (4, 500, True, False), (3, 4096, False, False)],
)
def test_remedy_names_only_what_raises_the_limit(rules, messages, can_create, can_upgrade):
    remedy = SendingLimit(rules, messages).remedy
    assert ("a higher --messages-per-block" in remedy, "upgrade --rules 5" in remedy) == (can_create, can_upgrade)

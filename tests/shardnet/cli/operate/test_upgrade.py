"""`shardnet upgrade` with nodes that cannot follow, after an interruption, with wrong options, and on `dev`."""

import json
from dataclasses import replace

import pytest

from primitives.forks import UPGRADES
from primitives.limits import BlockLimits
from primitives.parameters import Parameters
from primitives.rules import NEWEST
from primitives.upgrades import unknown_version_message, upgrade_error
from shardnet.client.rpc import CallRefused
from shardnet.cluster.layout import Layout
from shardnet.cluster.processes import explain_unresponsive
from shardnet.cluster.upgrading.checks import Committee, Report
from shardnet.cluster.upgrading.consequences import Limits
from shardnet.cluster.upgrading.versions import Version, Versions, choose_version, upgrade_advice
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, running

OSAKA = Version(1, 3, "osaka")
AMSTERDAM = Version(32, 3, "amsterdam", is_provisional=True)
RULES_4 = Version(41, 4, "osaka")
RULES_4_AMSTERDAM = Version(42, 4, "amsterdam", is_provisional=True)
OLD_RELEASE = {"release": "0.10.0", "versions": Versions(OSAKA, None, (AMSTERDAM,))}
SLOTNUM = {"data": "0x4b5f5260205ff3"}
"""A call that only Amsterdam can run."""


class Network:
    """Stands in for four nodes with one validator each. It adopts a version once three have accepted it."""

    def __init__(self):
        self.nodes = [FakeNode(self, index) for index in range(4)]
        self.active = OSAKA
        self.available = (AMSTERDAM, RULES_4, RULES_4_AMSTERDAM)
        self.shard_seats = range(4)
        self.limits = Limits(150_000_000, False, 2, False, BlockLimits(500, 200_000, 10_000))

    @property
    def accepting(self):
        return [node.index for node in self.nodes if node.accepted]


class FakeNode:
    def __init__(self, network, index):
        self.network, self.index, self.name = network, index, f"node {index}"
        self.accepted = self.refusal = None
        self.changes = {}
        self.is_interrupted = False

    def versions(self):
        active = self.network.active
        return Versions(OSAKA, self.accepted, self.network.available) if active == OSAKA else Versions(active, None, ())

    def report(self):
        healthy = Report(self.name, None, "0.10.0", self.versions(), is_ready=True, beacon_height=50, validators=(self.index,))
        return replace(healthy, **self.changes)

    def check(self, version):
        return self.refusal

    def accept(self, version):
        if self.is_interrupted:
            raise KeyboardInterrupt
        self.accepted = version if self.refusal is None else None
        if len(self.network.accepting) >= 3:
            self.network.active = version
        return self.refusal

    def committees(self):
        return [
            Committee("the beacon chain", 0, dict.fromkeys(range(4), 32)),
            Committee("shard 0", 1, dict.fromkeys(self.network.shard_seats, 1)),
        ]

    def limits(self):
        return self.network.limits

    def shard_count(self):
        return 1

    def crosslinked_block(self, shard, version):
        return 7 if self.network.active == version else None


@pytest.fixture
def network(monkeypatch):
    network = Network()
    monkeypatch.setattr("shardnet.cli.operate.upgrade._folder_nodes", lambda layout: network.nodes)
    return network


def upgrade(*words):
    return run("upgrade", "--data-dir", "unused", "--timeout", "0", *(words or ("--hardfork", "amsterdam")))


OBSTACLES = {
    "cannot be asked": {"failure": "no response", "versions": None, "validators": ()},
    "runs release 0.10.0": {"versions": Versions(OSAKA, None, ())},
    "is unhealthy": {"problems": ("no peers",)},
    "is behind (": {"is_ready": False},
    "is behind": {"beacon_height": 3},
}


@pytest.mark.parametrize("words", OBSTACLES)
def test_one_node_that_cannot_follow_needs_force_and_two_are_too_many(network, words, capsys):
    network.nodes[3].changes = OBSTACLES[words]
    assert upgrade() == 1
    assert f"node 3 {words}" in capsys.readouterr().err
    network.nodes[2].changes = OBSTACLES[words]
    assert upgrade("--hardfork", "amsterdam", "--force") == 1
    assert "the beacon chain would lack a quorum" in capsys.readouterr().err
    assert network.accepting == []
    network.nodes[2].changes = {}
    assert upgrade("--hardfork", "amsterdam", "--force") == 0
    assert f"warning: node 3 {words}" in capsys.readouterr().err
    assert network.active == AMSTERDAM


def test_force_needs_more_than_two_thirds_of_a_shards_next_committee(network, capsys):
    network.nodes[3].changes = {"is_ready": False}
    network.shard_seats = (1, 2, 3)
    assert upgrade("--hardfork", "amsterdam", "--force") == 1
    assert "shard 0 would lack a quorum in epoch 1" in capsys.readouterr().err


def test_one_wrong_secret_keeps_all_nodes_from_accepting(network, capsys):
    network.nodes[3].refusal = "wrong node key"
    assert upgrade() == 1
    assert "node 3 would not accept it (wrong node key)" in capsys.readouterr().err
    assert network.accepting == []


def test_folder_with_only_some_nodes_needs_accept_only(network, capsys):
    del network.nodes[2:]
    assert upgrade() == 1
    assert "validator 2, 3 runs on none of the given nodes" in capsys.readouterr().err
    assert upgrade("--hardfork", "amsterdam", "--accept-only") == 0
    assert (network.accepting, network.active) == ([0, 1], OSAKA)


def test_interrupted_command_can_be_withdrawn_or_repeated(network, capsys):
    network.nodes[2].is_interrupted = True
    assert upgrade() == 1
    assert "still vote for it" in capsys.readouterr().err
    assert network.accepting == [0, 1]
    assert upgrade("--withdraw") == 0
    assert network.accepting == []
    assert upgrade() == 1
    network.nodes[2].is_interrupted = False
    assert upgrade() == 0
    assert capsys.readouterr().out.endswith("the network runs rules 3, amsterdam\n")
    assert upgrade() == 0
    assert capsys.readouterr().out.endswith("the network already runs rules 3, amsterdam\n")
    assert upgrade("--hardfork", "osaka") == 2
    assert "no way back to rules 3, osaka: create a new network instead" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"gas_limit": 102_000_000}, []),
        ({"gas_limit": 40_000_000}, ["gas limit of 40,000,000 fits contracts of at most about 25,700 bytes"]),
        ({"gas_limit": 30_000_000}, ["gas limit of 30,000,000", "bundled applications"]),
        ({"shards": 1}, ["could stay locked: stop sending, and let the relayer run"]),
        ({"shards": 1, "has_gas_cap": True}, []),
    ],
)
def test_consequences_of_the_networks_limits_are_shown_before_the_question(network, changes, expected, monkeypatch, capsys):
    network.limits = replace(network.limits, **changes)
    shown = []
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("click.confirm", lambda text: shown.append(capsys.readouterr().err))
    assert upgrade() == 1
    assert all(words in shown[0] for words in expected)
    for topic in ("gas limit", "bundled", "locked"):
        assert (topic in shown[0]) == (topic in " ".join(expected))


@pytest.mark.parametrize(
    ("accepted", "words", "code", "outcome"),
    [
        (AMSTERDAM, "--hardfork osaka", 0, "take it back with --withdraw"),
        (AMSTERDAM, "--hardfork prague", 2, "take it back with --withdraw"),
        (AMSTERDAM, "--hardfork amsterdam", 0, "which this upgrade repeats"),
        (RULES_4, "--hardfork amsterdam", 0, "which this upgrade replaces with rules 3, amsterdam"),
    ],
)
def test_pending_acceptance_is_always_named(network, accepted, words, code, outcome, capsys):
    network.nodes[1].accepted = accepted
    assert upgrade(*words.split()) == code
    line = capsys.readouterr().err.splitlines()[0]
    assert line.startswith(f"warning: node 1 has a pending acceptance of {accepted}")
    assert line.endswith(outcome)


@pytest.mark.parametrize("old", [0, 3], ids=["the first node", "the last node"])
def test_node_that_does_not_know_the_rules_is_named_and_can_be_left_behind(network, old, capsys):
    network.nodes[old].changes = OLD_RELEASE
    assert upgrade("--rules", "4") == 1
    assert f"node {old} runs release 0.10.0, which cannot follow" in capsys.readouterr().err
    assert upgrade("--rules", "4", "--force") == 0
    assert (network.active, old in network.accepting) == (RULES_4, False)


def test_rules_that_no_node_knows_need_a_newer_release(network, capsys):
    network.available = (AMSTERDAM,)
    assert upgrade("--rules", "4") == 2
    assert "install this release on them first" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("words", "messages", "expected"),
    [
        ("--rules 4", (500, 200_000, 10_000), ["20,400", "10,500", "more calls", "500 to 4,096", "to 1,638,400", "10,000 to 40,960"]),
        ("--rules 4 --hardfork amsterdam", (4096, 2_000_000, 10_000), ["42,000", "10,500", "more calls", "10,000 to 40,960"]),
        ("--hardfork amsterdam", (500, 200_000, 10_000), []),
    ],
)
def test_new_gas_and_limits_are_shown_before_the_question(network, words, messages, expected, monkeypatch, capsys):
    network.limits = replace(network.limits, messages=BlockLimits(*messages))
    shown = []
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("click.confirm", lambda text: shown.extend(capsys.readouterr().err.splitlines()))
    assert upgrade(*words.split()) == 1
    changes = [line for line in shown if line.startswith("change: ")]
    assert all(part in line for part, line in zip(expected, changes, strict=True))


@pytest.mark.parametrize(
    ("active", "rules", "hardfork", "chosen"),
    [
        (21, None, "amsterdam", 22),
        (21, 3, None, 31),
        (21, 4, None, 41),
        (31, None, "amsterdam", 32),
        (32, None, "amsterdam", 32),
        (32, 4, None, 42),
        (41, None, "amsterdam", 42),
    ],
)
def test_only_the_named_part_of_a_version_changes(active, rules, hardfork, chosen):
    known = {number: Version(number, each.rules_version, each.fork.name) for number, each in UPGRADES.items()}
    later = tuple(known[number] for number in known if not upgrade_error(Parameters(rules_version=2), active, number, 0))
    assert choose_version(Versions(known[active], None, later), rules, hardfork).number == chosen


def test_dev_reports_and_applies_the_gas_and_limits_of_rules_4_until_a_revert(capsys):
    def state():
        sent = dev("eth_getTransactionReceipt", dev.send_across())
        parameters = dev("beacon_getParameters")
        assert (parameters["rulesVersion"], parameters["receiptsPerBlockMax"]) == ("0x3", hex(500))
        gas = int(sent["gasUsed"], 16), int(dev("eth_getBlockByNumber", "latest", False, shard=1)["gasUsed"], 16)
        return parameters["activeVersion"]["rules"], [int(each, 16) for each in parameters["activeLimits"].values()], gas

    with running("--rules", "3") as dev:
        dev.send_across()  # The first message also creates the channel's words.
        snapshot = dev("evm_snapshot")
        assert (before := state()) == ("0x3", [500, 200_000, 10_000], (49_869, 21_000))
        assert run("upgrade", "--rpc", dev.url, "--rules", "4") == 0
        assert "rises from 500 to 4,096" in capsys.readouterr().err
        assert state() == ("0x4", [4096, 1_638_400, 40_960], (29_469, 10_500))
        assert run("upgrade", "--rpc", dev.url, "--rules", "3") == 2
        assert run("upgrade", "--rpc", dev.url, "--hardfork", "amsterdam") == 0
        assert "change: " not in capsys.readouterr().err
        assert dev("beacon_getParameters")["activeVersion"]["number"] == hex(42)
        assert dev("evm_revert", snapshot)
        assert state() == before


def test_status_recommends_the_newest_rules_until_the_network_has_adopted_them(capsys):
    with running("--rules", "4") as dev:
        assert run("status", "--rpc", dev.url) == 0
        advice, _verdict = capsys.readouterr().out.splitlines()[-2:]
        assert advice.startswith("recommendation: protocol version 4 can lose coins")
        assert advice.endswith(f" upgrade --rules {NEWEST} --rpc {dev.url}")
        assert run("upgrade", "--rpc", dev.url, "--rules", str(NEWEST)) == 0
        assert capsys.readouterr().err.count("change: ") == 4
        assert run("status", "--rpc", dev.url) == 0
        assert "recommendation" not in capsys.readouterr().out


@pytest.mark.parametrize(("active", "remedy"), [(Version(1, 1, "prague"), "create a new network"), (OSAKA, "install this release")])
def test_recommendation_says_what_an_upgrade_needs_first(active, remedy):
    assert f"so {remedy}" in upgrade_advice([Versions(active, None, (RULES_4,))], "shardnet upgrade")


def test_staying_names_a_node_whose_acceptance_is_unknown(network, capsys):
    assert upgrade("--hardfork", "osaka") == 0
    assert capsys.readouterr().err == ""
    network.nodes[3].changes = OBSTACLES["cannot be asked"]
    assert upgrade("--hardfork", "osaka") == 0
    assert "node 3 does not respond, and may have a pending acceptance" in capsys.readouterr().err


def test_named_contract_size_is_the_one_that_fits_after_the_upgrade(capsys):
    def deployment(size):
        return {"data": f"0x62{size:06x}80600b5f395ff3" + "5b" * size}

    with running() as dev:
        dev("evm_setBlockGasLimit", hex(30_000_000))
        assert run("upgrade", "--rpc", dev.url, "--hardfork", "amsterdam") == 0
        assert "about 19,200 bytes" in (warnings := capsys.readouterr().err)
        assert "raise it to 102000000 with evm_setBlockGasLimit" in warnings
        assert dev("eth_estimateGas", deployment(19_200))
        with pytest.raises(CallRefused):
            dev("eth_estimateGas", deployment(19_500))
        dev("evm_setBlockGasLimit", hex(102_000_000))
        dev("evm_mine")
        assert dev("eth_estimateGas", deployment(65_536))


@pytest.mark.parametrize(("words", "is_named"), [("--hardfork amsterdam", True), ("--amsterdam-after 60", True), ("", False)])
def test_genesis_with_amsterdam_names_a_low_gas_limit(tmp_path, words, is_named, capsys):
    assert run("genesis", "--out", str(tmp_path), "--nodes", "1", "--gas-limit", "30000000", *words.split()) == 0
    assert ("gas limit of 30,000,000" in capsys.readouterr().err) == is_named


def test_terminal_user_must_confirm(network, monkeypatch):
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("click.confirm", lambda text: False)
    assert upgrade() == 1
    assert network.accepting == []
    assert upgrade("--hardfork", "amsterdam", "--yes") == 0


@pytest.mark.parametrize(
    "words", ["--yes", "--rules 9", "--withdraw --rules 3", "--rules 3 --force --accept-only", "--rules 3 --node-key node.key"]
)
def test_wrong_options_change_nothing(network, words):
    assert upgrade(*words.split()) == 2
    assert network.accepting == []


@pytest.mark.parametrize("automine", [True, False])
def test_dev_adopts_a_hard_fork_at_once_until_a_revert(automine, capsys):
    with running() as dev:
        dev("evm_setAutomine", automine)
        snapshot, before = dev("evm_snapshot"), dev.heights()
        pending = None if automine else dev.send()
        assert run("upgrade", "--rpc", dev.url, "--hardfork", "amsterdam", "--json") == 0
        assert json.loads(capsys.readouterr().out.splitlines()[-1])["version"]["hardfork"] == "amsterdam"
        assert dev.heights() == [height + 1 for height in before]
        assert all(dev("eth_call", SLOTNUM, "latest", shard=shard) for shard in (0, 1))
        assert pending is None or dev.balance(RECEIVER) == 0
        assert run("status", "--rpc", dev.url) == 0
        assert f"runs rules {NEWEST}, amsterdam (partly tested)" in capsys.readouterr().out
        assert dev("evm_revert", snapshot)
        dev("evm_mine")
        assert dev("beacon_getParameters")["activeVersion"]["hardfork"] == "osaka"
        with pytest.raises(CallRefused):
            dev("eth_call", SLOTNUM, "latest")


def test_status_says_that_a_node_stopped_at_an_unknown_version(tmp_path):
    layout = Layout(tmp_path)
    layout.node(1).mkdir()
    layout.output(1).write_text(f"error: {unknown_version_message(33, 9, is_first=True)}\n")
    assert "install a newer shardnet" in explain_unresponsive(layout, {0: 1}, 1)

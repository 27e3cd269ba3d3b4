"""The output of `shardnet placement`, given scripted responses."""

import re

import msgspec
import pytest
from click.testing import CliRunner

from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import UserError
from shard.placement.record import BlockLoad, Gas, Run
from shardnet.apps.placement.apply import ContractMove
from shardnet.cli.apps import placement
from shardnet.client.api.reading import InvalidResult
from tests.shardnet.beacon_results import head_result, parameters_result
from tests.shardnet.cli.fake_rpc import FakeClient

ROUTER, POOL, OTHER, LEAVING = ("0x" + byte * 20 for byte in ("71", "72", "73", "74"))
LOADS = {
    "shards": [
        {
            "shard": "0x0",
            "load": {
                "block": "0x9",
                "gas": hex(70),
                "usersGas": hex(50),
                "creditsGas": hex(5),
                "callsGas": hex(15),
                "fullest": {"limit": "calls", "gas": hex(910), "max": hex(1000)},
                "transactions": hex(100),
                "crossing": hex(41),
                "split": hex(14),
                "latencyMs": hex(2100),
            },
        },
        {
            "shard": "0x1",
            "load": {
                "block": "0x9",
                "gas": hex(30),
                "usersGas": hex(10),
                "creditsGas": hex(5),
                "callsGas": hex(15),
                "fullest": {"limit": "gas", "gas": hex(22), "max": hex(100)},
                "transactions": hex(100),
                "crossing": hex(38),
                "split": hex(14),
                "latencyMs": hex(2100),
            },
        },
        {"shard": "0x2", "load": None},
    ]
}
PAIR = {
    "contracts": [{"shard": "0x1", "address": ROUTER, "everywhere": False}, {"shard": "0x0", "address": POOL, "everywhere": False}],
    "calls": hex(312),
    "gas": hex(53_000_000),
    "changes": "0x0",
    "milliseconds": hex(2100),
}
MOVE = {
    "contracts": [{"shard": "0x0", "address": POOL}, {"shard": "0x0", "address": OTHER}],
    "target": "0x1",
    "cost": "0x1",
    "saving": "0x1",
    "epochs": "0x2",
    "before": {"transactions": hex(100), "crossing": hex(41), "gas": [hex(70), hex(30)]},
    "after": {"transactions": hex(100), "crossing": hex(12), "gas": [hex(52), hex(48)]},
    "warnings": [{"contract": POOL, "message": "It reads block.number, which differs between shards."}],
}
RUN = Run(0, 1, 50_000, ((1, 2, 1, 60_000),))
RECORD = BlockLoad(5, 100, Gas(110_000), 0, 1, 0, 0, (b"\xa1" * 20, b"\x71" * 20, b"\x72" * 20), (RUN,), 0)
HOMES = {ROUTER: ["0x0"], POOL: ["0x0"], OTHER: ["0x0", "0x1"], LEAVING: ["0x0"]}


def locations(address):
    period = {"from": "0x1", "to": "0x9" if address == LEAVING else None}
    return [{"shard": shard, "chainId": hex(1000 + int(shard, 16)), "codeHash": "0x01"} | period for shard in HOMES.get(address, [])]


ANSWERS = {
    "shard_getLoad": lambda: LOADS,
    "shard_getAffinity": lambda: [PAIR],
    "shard_advisePlacement": lambda: {"unknown": ["0x2"], "moves": [MOVE]},
    "beacon_getParameters": lambda: parameters_result(
        shardCount="0x2", epochLength=hex(60), gasLimit=hex(30_000_000), inboundGasSharePercent=hex(50), inboundCallGasMax=hex(1_000_000)
    ),
    "beacon_getHead": head_result,
    "shard_locate": locations,
    "eth_getCode": lambda address, tag: "0x",
}


@pytest.fixture
def run(monkeypatch):
    # shard 0 has one block, and shard 1 none
    blocks = [[{"number": "0x1", "load": "0x" + msgspec.msgpack.encode(RECORD).hex()}], []]
    answers = {**ANSWERS, "shard_getRecordedLoad": lambda first: {"blocks": blocks.pop(0), "next": None}}
    monkeypatch.setattr(placement, "open_client", lambda *place: FakeClient(answers))
    return lambda *words: CliRunner().invoke(placement.placement, words, catch_exceptions=False)


def test_placement_show_prints_the_load_of_each_shard(run):
    assert run("show").output.splitlines() == [
        "shard  load     fullest limit       crossing  split",
        "0      70 %     inbound calls 91 %  41 %      14 %",
        "1      30 %     gas 22 %            38 %      14 %",
        "2      unknown",
        "most expensive pair: 312 calls per epoch, 53.0 M gas, 2.1 s per call",
        f"  {ROUTER} on shard 1",
        f"  {POOL} on shard 0",
    ]


def test_placement_advise_prints_moves_with_their_effect_and_warnings(run):
    assert run("advise").output.splitlines() == [
        "The load of shard 2 is unknown, because no node that runs it answers.",
        f"#1 Move {POOL} from shard 0 to shard 1. Pays for itself in 2 epochs.",
        f"   With it moves {OTHER}.",
        "   Crossing: 41 % to 12 %. Load: 70/30 to 52/48 %.",
        "   Warning for 0x7272…7272: It reads block.number, which differs between shards.",
    ]


def test_placement_simulate_compares_load_before_and_after_a_move(run):
    assert run("simulate", "--move", f"{POOL}=1").output.splitlines() == [
        "replayed transactions: 1, blocks: 1",
        "",
        "now: crossing 0 %, split 0 %, at least 0.0 full blocks",
        "shard  load   fullest limit",
        "0      100 %  gas 0 %",
        "1      0 %    gas 0 %",
        "",
        "moved: crossing 100 %, split 100 %, at least 0.1 full blocks",
        "shard  load  fullest limit",
        "0      71 %  inbound calls 5 %",
        "1      29 %  inbound calls 8 %",
    ]


@pytest.mark.parametrize(
    ("move", "sentence"),
    [
        (f"{ROUTER}=2", "there is no shard 2: this network has shards 0 to 1"),
        (f"0x{'99' * 20}=1", f"0x{'99' * 20} is not a contract on any shard: check the address"),
        (f"{POOL}=0", f"{POOL} is on shard 0 already: name another shard"),
        (f"{LEAVING}=1", f"{LEAVING} is moving between two shards: wait until the move ends"),
        (f"{OTHER}=1", f"{OTHER} is on every shard already, so there is nothing to move: choose another contract"),
    ],
)
def test_placement_simulate_rejects_an_impossible_move(run, move, sentence):
    with pytest.raises(UserError) as refused:
        run("simulate", "--move", move)
    assert str(refused.value) == sentence


def test_move_option_without_a_shard_is_rejected(run):
    refused = run("simulate", "--move", ROUTER)
    assert refused.exit_code == 2
    assert "is not CONTRACT=SHARD: write the contract's address, = and a shard number" in refused.output


def test_placement_apply_fails_when_no_move_is_advised(run, monkeypatch):
    client = FakeClient({"shard_advisePlacement": lambda: {"unknown": [], "moves": []}})
    monkeypatch.setattr(placement, "open_client", lambda *place: client)
    with pytest.raises(UserError, match="there is no placement advice: name contracts with --move"):
        run("apply", "1", "--from", "faucet")


def test_placement_apply_succeeds_if_all_steps_of_a_resumed_move_are_pruned(run, monkeypatch):
    monkeypatch.setattr("shardnet.apps.placement.apply.ContractMove.steps", lambda *_, **__: iter(()))
    assert run("apply", "1", "--from", "faucet", "--epochs", "0").exit_code == 0


def test_placement_apply_rejects_an_advice_number_that_does_not_exist(run):
    refused = run("apply", "2", "--from", "faucet")
    assert refused.exit_code == 2
    assert re.search(r"there is no advice number 2: \S*shardnet placement advise lists only 1", refused.output)


def test_text_from_the_node_cannot_control_the_terminal(run, monkeypatch):
    erase = "\x1bcerased"
    load = LOADS["shards"][0]["load"] | {"fullest": {"limit": erase, "gas": "0x1", "max": "0x2"}}
    results = {
        "shard_getLoad": lambda: {"shards": [{"shard": "0x0", "load": load}]},
        "shard_advisePlacement": lambda: {"unknown": [], "moves": [MOVE | {"warnings": [{"contract": POOL, "message": erase}]}]},
        "shard_chooseShard": lambda *arguments: {"shard": "0x0", "chainId": "0x1", "endpoint": erase, "reasons": []},
    }
    monkeypatch.setattr(placement, "open_client", lambda *place: FakeClient(ANSWERS | results))
    for command in (["show"], ["advise"], ["choose"]):
        output = run(*command).output
        assert " cerased" in output
        assert "\x1b" not in output


def test_advised_move_without_contracts_is_an_invalid_result(run, monkeypatch):
    client = FakeClient({"shard_advisePlacement": lambda: {"unknown": [], "moves": [MOVE | {"contracts": []}]}})
    monkeypatch.setattr(placement, "open_client", lambda *place: client)
    with pytest.raises(InvalidResult, match=r"moves\[0\].contracts"):
        run("advise")


def encoded(**changes):
    return "0x" + msgspec.msgpack.encode(msgspec.structs.replace(RECORD, **changes)).hex()


INVALID_PAGES = {
    "odd length": ("0x1", None),
    "empty": ("0x", None),
    "not a record": ("0x01", None),
    "unlisted sender": (encoded(runs=(Run(3, 1, 1),)), None),
    "unlisted callee": (encoded(runs=(Run(0, 1, 1, calls=((1, 3, 1, 1),)),)), None),
    "unlisted receiver": (encoded(runs=(Run(0, 1, 1, sent=((1, 0, 1, 1, -1, 1),)),)), None),
    "endless pages": (encoded(), "0x0"),
}


@pytest.mark.parametrize(("load", "following"), INVALID_PAGES.values(), ids=INVALID_PAGES)
def test_unusable_page_of_recorded_load_is_an_invalid_result(run, monkeypatch, load, following):
    page = {"blocks": [{"number": "0x1", "load": load}], "next": following}
    monkeypatch.setattr(placement, "open_client", lambda *place: FakeClient(ANSWERS | {"shard_getRecordedLoad": lambda first: page}))
    with pytest.raises(InvalidResult, match="shard_getRecordedLoad"):
        run("simulate", "--move", f"{POOL}=1")


def test_move_reports_a_step_that_only_a_newer_node_knows():
    step = {"step": "sealed", "shard": "0x1", "blockNumber": "0x7", "timestamp": "0x1", "transactionHash": "0x01"}
    move = {"id": "0x01", "source": "0x0", "target": "0x1", "sender": OTHER, "state": "opened", "due": "0x1", "steps": [step]}
    client = FakeClient({"shard_getMove": lambda id: move | {"group": [POOL], "assets": [], "next": []}})
    steps = ContractMove(client, FAUCET_ACCOUNT.key, 1).follow("0x01", "resume")
    assert [each.sentence for each in steps] == ["sealed on shard 1 in block 7"]

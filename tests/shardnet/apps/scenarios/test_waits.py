"""Every wait of a scenario ends, also on a network that keeps making blocks and epochs but never does what the scenario waits for."""

import ast
import math
import sys
import traceback
from collections import Counter
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from primitives.parameters import Parameters
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.executor.blocks.terms import adjusted_base_fee
from shardnet.apps import scenarios
from shardnet.apps.scenarios import crowd
from shardnet.apps.scenarios.chain import Message, NotPlayed, Receipt, ScenarioShard
from shardnet.apps.scenarios.delegating import Delegators
from shardnet.apps.scenarios.epochs import Epochs
from shardnet.apps.scenarios.messages import follow
from shardnet.apps.scenarios.packs import fees, inflation, staking
from shardnet.apps.scenarios.stage import Stage
from shardnet.apps.scenarios.validators import instruct, stakes
from shardnet.scenario import Table
from tests.shardnet.beacon_results import ROOT, head_result, parameters_result
from tests.shardnet.network_results import network_result
from tests.shardnet.staking_results import delegation, proposal, stakes_result

BEACON = 2
PAYMENT_GAS = 61_960
ENDLESS_SECONDS = 2_000
PARAMETERS = parameters_result(Parameters(rules_version=3), shardCount="0x2", epochLength="0x4", idleBlockTimeMs=hex(1_000))
STAKING_RESULTS = {
    "beacon_getDelegations": [delegation(tickets=[{"order": "0x1", "delegated": "0x1", "undelegated": "0x0", "ready": False}])],
    "beacon_getProposals": [proposal(takesEffect="0x12")],
    "beacon_getStakes": stakes_result(),
    "beacon_getStakingOperation": None,
    "beacon_sendOperation": "0x",
    "beacon_sendEvidence": True,
}


class Network:
    """Two shards and their clock. Each sleep takes a second, in which every chain that is not `halted` makes a block."""

    def __init__(self):
        self.seconds = 0
        self.heights = [0, 0, 0]
        self.shards = 2
        self.halted = ()
        self.gas_limit = 2_000_000
        self.payments_max = 1_000
        self.has_crosslinks = True
        self.fees = [crowd.FEE_START] * 2
        self.pools = [], []
        self.nonces = Counter()

    def monotonic(self):
        return self.seconds

    def sleep(self, seconds):
        self.seconds += 1
        assert self.seconds < ENDLESS_SECONDS, "the wait does not end"
        self.heights = [height + (chain not in self.halted) for chain, height in enumerate(self.heights)]
        for shard, pool in enumerate(self.pools):
            if shard not in self.halted:
                count = min(len(pool), self.payments_max, self.gas_limit // PAYMENT_GAS) * (self.fees[shard] <= crowd.FEE_MAX)
                self.nonces.update((shard, pool.pop(0).to) for _ in range(count))
                self.fees[shard] = adjusted_base_fee(self.fees[shard], count * PAYMENT_GAS, self.gas_limit)

    def batch(self, calls, path):
        shard = int(path.rpartition("/")[2])
        results = self._results(shard)
        return [hex(self.nonces[shard, values[0]]) if method == "eth_getTransactionCount" else results[method] for method, values in calls]

    def _results(self, shard):
        height = hex(self.heights[shard])
        links = [
            {"shard": hex(number), "number": hex(height if self.has_crosslinks else 0), "hash": ROOT, "baseFeePerGas": "0x7"}
            for number, height in enumerate(self.heights[: self.shards])
        ]
        return {
            "eth_chainId": "0x1",
            "eth_blockNumber": height,
            "eth_getBalance": "0x0",
            "eth_getBlockByNumber": {"number": height, "baseFeePerGas": hex(self.fees[shard]), "timestamp": "0x0"},
            "shard_getNetwork": network_result(),
            "eth_getTransactionReceipt": None,
            "beacon_getHead": head_result(number=hex(self.heights[BEACON]), epoch=hex(self.heights[BEACON] // 4), crosslinks=links),
            "beacon_getCrosslinks": [],
            "beacon_getParameters": PARAMETERS | {"gasLimit": hex(self.gas_limit)},
            **STAKING_RESULTS,
        }


def simulated_network(monkeypatch):
    """Return a `Network` that receives the scenarios' payments and replaces their clock."""
    network = Network()
    for name, module in list(sys.modules.items()):
        if name.startswith(scenarios.__name__) and hasattr(module, "time"):
            monkeypatch.setattr(module, "time", network)
    monkeypatch.setattr(ScenarioShard, "send", lambda chain, payments, fee: network.pools[chain.shard].extend(payments) or [])
    monkeypatch.setattr("shardnet.apps.scenarios.validators.sign_instruction", lambda *arguments: "0x")
    return network


@pytest.fixture
def network(monkeypatch):
    return simulated_network(monkeypatch)


@pytest.fixture
def stage(network):
    stage = Stage(network, 2, 2, b"", 10, 0, Random(1))
    stage.validator_key = lambda index: (1).to_bytes(32, "big")
    return stage


def play_fees(stage):
    return fees.play(stage, fees.cast(stage))


def pay_until_epoch(stage):
    places = {stage.actor("payer"): shard for shard in range(2)}
    crowd.Crowd(stage).pay("", places, lambda: stage.chains[0].ask("beacon_getHead")["epoch"] == "0x5")


def settle(stage):
    actor = stage.actor("delegator", 1)
    Delegators(stage, {actor: 0}).settle([actor])


def follow_message(stage):
    follow(None, dict(enumerate(stage.chains)), 2, Receipt(ROOT, 1, 0, (), (Message(ROOT, 1),)), 10)


def follow_endless_replies(stage):
    sent = {"address": "0x" + OUTBOX.hex(), "topics": ["0x" + OUTBOX_CONTRACT.topics["Sent"].hex(), ROOT, "0x01"], "data": "0x"}
    delivery = dict.fromkeys(("status", "blockNumber", "gasUsed", "effectiveGasPrice"), "0x1") | {"transactionHash": ROOT, "logs": [sent]}
    stage.chain(1).ask = lambda method, id: stage.chain(1).pause(math.inf, "") or delivery
    follow_message(stage)


CASES = [
    ("crowd.pay", play_fees, {"payments_max": 12}, "does not fill the blocks of shard 0 enough to raise the base fee"),
    ("crowd.pay", pay_until_epoch, {"payments_max": 0}, "has mined none of the pending payments"),
    ("crowd.pay", pay_until_epoch, {"halted": [1]}, "shard 1 makes no blocks"),
    ("crowd.pay", pay_until_epoch, {"halted": [BEACON]}, "waits for the beacon chain"),
    ("delegating.settle", settle, {}, "shard 1 waits for the beacon chain"),
    ("epochs.wait_for", Epochs, {"halted": [BEACON]}, "sees no new epoch"),
    ("epochs._await_crosslinks", Epochs, {"has_crosslinks": False, "heights": [1, 1, 1]}, "waits for the beacon chain"),
    ("inflation._epochs_without_proposal", lambda stage: inflation.play(stage, {}), {}, "another proposal"),
    ("messages.follow", follow_message, {}, "shard 1 waits for a message"),
    ("messages.follow", follow_endless_replies, {}, "shard 1 keeps sending messages"),
    ("stage.wait", lambda stage: stage.wait(5), {}, "makes no blocks"),
    ("staking._slash", staking._slash, {}, "waits for the beacon chain"),
    ("validators.instruct_all", lambda stage: instruct(stage, 0, "VOTE"), {}, "waits for the beacon chain"),
]
"""The function with the loop, a way to reach it, the state of the network, and the expected reason."""
FINITE = {
    "epochs._last_crosslinked": "counts down to block 0",
    "storage._make_blocks": "each turn mines a block or times out",
    "trees.__init__": "halves a list",
}


@pytest.mark.parametrize(("loop", "wait", "state", "reason"), CASES, ids=[case[0] for case in CASES])
def test_hopeless_wait_ends_with_a_reason(network, stage, loop, wait, state, reason):
    vars(network).update(state)
    with pytest.raises(NotPlayed, match=reason) as raised:
        wait(stage)
    assert loop in {f"{Path(frame.filename).stem}.{frame.name}" for frame in traceback.extract_tb(raised.tb)}


def test_users_scenarios_get_plain_json_and_integers(stage):
    epochs = Epochs(stage)
    assert stakes(stage) == stakes_result()
    assert (type(epochs.first), type(epochs.now)) == (int, int)


def test_every_while_loop_has_a_case():
    loops = [
        f"{path.stem}.{function.name}"
        for path in Path(scenarios.__file__).parent.rglob("*.py")
        for function in ast.walk(ast.parse(path.read_text()))
        if isinstance(function, ast.FunctionDef)
        for statement in ast.walk(function)
        if isinstance(statement, ast.While)
    ]
    assert sorted(loops) == sorted({*FINITE, *(case[0] for case in CASES)})


@pytest.mark.parametrize(
    ("gas_limit", "per_block", "fee"),
    [
        *((limit, crowd.PER_BLOCK, crowd.FEE_START) for limit in (2_000_000, 3_000_000, crowd.GAS_LIMIT_MAX)),
        pytest.param(2_000_000, 0.6, crowd.FEE_START, id="the manual's experiment"),
        pytest.param(crowd.GAS_LIMIT_MAX, crowd.PER_BLOCK, 7, id="several nodes"),
    ],
)
def test_crowd_reaches_its_fee_cap_and_the_fee_falls_after_it_splits(network, stage, monkeypatch, gas_limit, per_block, fee):
    network.gas_limit = gas_limit
    network.fees = [fee, fee]
    monkeypatch.setattr(fees, "PER_BLOCK", per_block)
    monkeypatch.setattr(Epochs, "close", lambda epochs: SimpleNamespace(fees=[], flow=lambda name: 0, accounts=lambda stage: {}))
    monkeypatch.setattr(fees, "_proposers", lambda stage, period: Table((), []))
    seen = []
    stage.tell = lambda sentence: seen.append(network.fees[0])
    play_fees(stage)
    _, together, apart = seen
    assert together > 0.8 * crowd.FEE_MAX > 2 * apart

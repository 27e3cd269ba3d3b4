"""The fast engine's shortcuts for coins between shards, compared with the reference engine, which runs Outbox's bytecode."""

import dataclasses
import random

import pytest

from primitives.blocks import CHANNEL_CLOSED, RETURN_CHANNEL_CLOSED, ChannelTerms
from primitives.errors import InvalidTransaction
from primitives.forks import AMSTERDAM, GENESIS_VERSION, OSAKA
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import BLOCK_RULES, VERSIONS
from shard.contracts import OUTBOX, OUTBOX_CODES, OUTBOX_CONTRACT
from shard.engine.fast import FastEngine, block
from shard.engine.fast.outbox import DELIVERY_TYPES, plan_transfer
from shard.engine.reference import ReferenceEngine
from shard.prices import sending_rebate
from tests.shard.engine.support import COINBASE, GWEI, Shard, address

SLOTS = OUTBOX_CONTRACT.slots
RECEIVER = b"\x77" * 20


class Twins:
    """The same shard on both engines. Every step must give the same result on both."""

    def __init__(self, monkeypatch, is_amsterdam=False, **parameters):
        self.shards = [Shard(shard=1, engine=engine, **parameters) for engine in (ReferenceEngine, FastEngine)]
        self.version = 10 * self.shards[0].parameters.rules_version + AMSTERDAM.number if is_amsterdam else GENESIS_VERSION
        self.shortcuts = 0

        def counted(*arguments):
            plan = plan_transfer(*arguments)
            self.shortcuts += plan is not None
            return plan

        monkeypatch.setattr(block, "plan_transfer", counted)

    def begin(self, supply=None, **terms):
        context = dataclasses.replace(self.shards[0].context(**terms), supply=supply, version=self.version)
        self.blocks = [shard.engine.begin(shard.root, context) for shard in self.shards]

    def send(self, data, value=1, gas=400_000, sender=0):
        """Return the outcome of a call to Outbox, or None if the block rejects it."""
        nonce, outcomes = self.blocks[0]._accounts.get_nonce(address(sender)), []
        transaction = self.shards[0].transaction(sender, OUTBOX, value, data, gas, nonce)
        for each in self.blocks:
            try:
                outcomes.append(each.apply(transaction, address(sender)))
            except InvalidTransaction as error:
                outcomes.append(str(error))
        assert outcomes[0] == outcomes[1]
        return None if isinstance(outcomes[0], str) else outcomes[0]

    def deliver(self, receipt):
        assert self.blocks[0].deliver(receipt) == self.blocks[1].deliver(receipt)

    def finish(self):
        reference, fast = (shard.finish(each) for shard, each in zip(self.shards, self.blocks, strict=True))
        assert reference == fast


def transfer(shard, receiver=RECEIVER):
    return OUTBOX_CONTRACT.encode_call("transfer", shard, receiver)


def test_native_outbox_transfer_recognizes_the_outbox_code_of_every_version():
    assert {keccak256(OUTBOX_CODES[version]): rules.receipt_type for version, rules in VERSIONS.items()} == DELIVERY_TYPES


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("is_amsterdam", [False, True])
def test_native_outbox_transfer_succeeds_with_exact_gas_and_fails_with_one_less(version, is_amsterdam, monkeypatch):
    probe, twins = (Twins(monkeypatch, is_amsterdam, rules_version=version) for _ in range(2))
    rebate = sending_rebate(BLOCK_RULES[version], (AMSTERDAM if is_amsterdam else OSAKA).prices)
    # Three slots are new at first, then none, then two.
    for shards in ((0, 0, 2), (2,)):
        probe.begin()
        twins.begin()
        for shard in shards:
            gas, before = probe.send(transfer(shard)).gas_used + rebate, twins.shortcuts
            assert twins.send(transfer(shard), gas=gas - 1).status == 0
            assert twins.send(transfer(shard), gas=gas).status == 1
            assert twins.shortcuts == before + 1
        probe.finish()
        twins.finish()


@pytest.mark.parametrize("version", VERSIONS)
def test_native_outbox_transfer_matches_the_evm_for_mutated_call_data(version, monkeypatch):
    twins, good = Twins(monkeypatch, rules_version=version), transfer(2)
    twins.begin()
    for at in range(len(good)):
        twins.send(good[:at] + bytes([good[at] ^ 1]) + good[at + 1 :])
    assert twins.shortcuts == len(RECEIVER)
    assert [twins.send(data).status for data in (good[:-1], good + b"\0", good[:4], b"")] == [0, 1, 0, 0]
    twins.finish()


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("limit", [{"receipts_per_block_max": 4}, {"outbox_bytes_per_block_max": 14 * 384}])
def test_native_outbox_transfer_matches_the_evm_on_random_blocks(version, limit, monkeypatch):
    is_amsterdam = "receipts_per_block_max" in limit
    chance, twins, delivered, statuses = random.Random(version), Twins(monkeypatch, is_amsterdam, rules_version=version, **limit), 0, set()
    call = OUTBOX_CONTRACT.encode_call("send", 2, RECEIVER, 0, 50_000, RECEIVER, b"hello")
    for closed in (0, CHANNEL_CLOSED, RETURN_CHANNEL_CLOSED, 0):
        twins.begin(to_0=ChannelTerms(GWEI, closed))
        for to in (RECEIVER, OUTBOX, COINBASE, address(0), chance.randbytes(20), chance.randbytes(20)):
            amount, fee = chance.choice((0, 1, 10**20)), chance.choice((0, 0, 5))
            twins.deliver(CrossShardReceipt(2, 1, delivered, ReceiptKind.CREDIT, address(1), to, amount, 0, fee, bytes(20), b""))
            delivered += 1
        for _ in range(30):
            if chance.random() < 0.1:
                twins.send(call, 10**15)
            data = transfer(chance.choice((0, 0, 0, 2, 2, 2, 1, 3, 4, 64, 2**32 - 1)), chance.choice((RECEIVER, bytes(20), b"\xff" * 20)))
            statuses.add(twins.send(data, chance.choice((0, 1, 10**18)), sender=chance.randrange(3)).status)
        twins.finish()
    assert statuses == {0, 1}
    assert twins.shortcuts >= 8


def test_native_outbox_transfer_cannot_send_more_than_the_recorded_supply(monkeypatch):
    twins = Twins(monkeypatch)
    twins.begin(supply=10**18)
    assert [twins.send(transfer(0), 4 * 10**17) is not None for _ in range(3)] == [True, True, False]
    twins.finish()


def test_native_outbox_transfer_reverts_when_totals_would_overflow(monkeypatch):
    twins = Twins(monkeypatch)
    twins.begin()
    for each in twins.blocks:
        each._accounts.set_storage(OUTBOX, SLOTS["totals"], (2**192 - 3) << 64)
        each._accounts.end_transaction()
    assert [twins.send(transfer(0), value).status for value in (3, 2, 1, 0)] == [0, 1, 0, 1]

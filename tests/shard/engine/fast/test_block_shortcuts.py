"""System calls without the EVM, and caches that a block inherits. Results must equal those of the reference engine."""

import dataclasses

import pytest

from primitives.rules import VERSIONS
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES, OUTBOX, OUTBOX_CONTRACT
from shard.engine.fast import FastEngine, inheritance
from shard.engine.reference import ReferenceEngine, messages
from shard.engine.state.accounts import Accounts
from tests.shard.engine.support import Shard, address

COUNTER = b"\xc1" * 20
COUNTER_CODE = bytes.fromhex("5f546001015f55")
"""Increments slot 0."""


class CountedNodes(dict):
    reads = 0

    def get(self, key):
        self.reads += 1
        return super().get(key)


def twins(**parameters):
    shards = [Shard({COUNTER: COUNTER_CODE}, engine=engine, **parameters) for engine in (ReferenceEngine, FastEngine)]
    fast = shards[1]
    fast.nodes = CountedNodes(fast.nodes)
    fast.engine = FastEngine(fast.parameters, 0, fast.nodes, fast.engine._replay)
    fast.engine.inherit_caches()
    return shards


def mine(shard, **context):
    block = shard.engine.begin(shard.root, dataclasses.replace(shard.context(), **context))
    shard.send(block, 0, COUNTER)
    return shard.finish(block)


def change_state(shard, change):
    accounts = Accounts(shard.nodes, shard.root)
    change(accounts)
    shard.root = accounts.commit(shard.nodes)


@pytest.mark.parametrize("version", VERSIONS)
def test_native_system_calls_match_the_evm_when_the_history_ring_buffer_wraps(version, monkeypatch):
    reference, fast = twins(rules_version=version)
    assert mine(reference) == mine(fast)
    contexts = [{"number": number, "timestamp": number - 1} for number in (8191, 8192, 8193, 2**63)]
    expected = [mine(reference, **context) for context in contexts]
    monkeypatch.delattr(messages, "system_call")
    assert [mine(fast, **context) for context in contexts] == expected


@pytest.mark.parametrize("contract", [BEACON_ROOTS, BLOCK_HASHES, OUTBOX])
def test_system_contract_with_nonstandard_code_runs_in_the_evm(contract):
    reference, fast = twins(rules_version=2)
    for shard in (reference, fast):
        change_state(shard, lambda accounts: accounts.set_code(contract, COUNTER_CODE))
    assert mine(reference) == mine(fast)


def test_overflow_of_the_outbox_fee_total_fails_the_block_on_both_engines():
    for shard in twins(rules_version=3):
        change_state(shard, lambda accounts: accounts.set_storage(OUTBOX, OUTBOX_CONTRACT.slots["fees"], 2**256 - 1))
        with pytest.raises(AssertionError, match="system call"):
            mine(shard)


def test_next_block_and_head_reads_reuse_trie_nodes_cached_by_the_parent():
    _, fast = twins()
    mine(fast)
    fast.nodes.reads = 0
    assert fast.engine.account(fast.root, address(0)).nonce == 1
    mine(fast)
    assert fast.nodes.reads == 0


def test_abandoned_blocks_do_not_affect_the_results_of_later_blocks():
    reference, fast = twins()
    assert mine(reference) == mine(fast)
    for is_finished in (False, True):
        block = fast.begin()
        fast.send(block, 1, COUNTER, value=5)
        fast.nonces[1] = 0
        if is_finished:
            block.finish()
        assert fast.engine.account(fast.root, COUNTER) == reference.engine.account(reference.root, COUNTER)
        assert mine(reference) == mine(fast)


def test_simulating_a_block_does_not_replace_the_caches_of_the_head_block():
    _, fast = twins()
    mine(fast)
    last = fast.engine.inheritance.last
    fast.engine.with_overlay({}).begin(fast.root, fast.context()).finish()
    assert fast.engine.inheritance.last is last is not None


@pytest.mark.parametrize("limit", ["INHERITED_ENTRIES_MAX", "INHERITED_CODES_MAX"])
def test_caches_over_the_size_limit_are_not_passed_to_the_next_block(limit, monkeypatch):
    monkeypatch.setattr(inheritance, limit, 2)
    _, fast = twins()
    mine(fast)
    assert fast.engine.inheritance.last is None

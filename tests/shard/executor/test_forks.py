"""Everything that executes code follows the fork of its block's time, with the same executor and caches before and after Osaka."""

import json

import msgspec
import pytest

from primitives.errors import InvalidBlock, TransactionReason
from primitives.forks import TRANSACTION_GAS_CAP
from primitives.genesis import GenesisAccount
from primitives.receipts import EMPTY_CHANNEL
from shard.engine.precompiles.self_check import P256_SIGNATURE
from shard.executor.queries.block_simulation import BlockSimulator
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.queries.tracing import BlockTracer
from shard.rollup.rules import ROLLUP, parameters_of
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.views import AccountOverride, BlockOverride, CallRequest, TraceConfig, big
from tests.shard.engine.tracing.support import message, no_meter
from tests.shard.executor.support import COINBASE, address, build, make_executor, make_genesis, reference, transfer

OSAKA_TIME = 2000
P256, MODEXP = (0x100).to_bytes(20, "big"), (5).to_bytes(20, "big")
COUNTER, VERIFIER, TOUCHER = b"\x61" * 20, b"\x62" * 20, b"\x63" * 20
RETURN_TOP = "5f5260205ff3"
CODES = {
    COUNTER: "60011e" + RETURN_TOP,  # returns CLZ(1)
    VERIFIER: "365f5f37" + "60205f365f6101005afa" + "3d5ff3",  # returns what 0x100 returns for the call data
    TOUCHER: "61010031",  # BALANCE of 0x100
}
ONE = (1).to_bytes(32, "big")


class Chain:
    def __init__(self, **parameters):
        genesis = make_genesis(**(parameters or {"rules_version": 3, "osaka_time": OSAKA_TIME}))
        accounts = [GenesisAccount(address=at, nonce=1, code=bytes.fromhex(code)) for at, code in CODES.items()]
        self.genesis = genesis.model_copy(update={"accounts": (*genesis.accounts, *accounts)})
        self.executor = make_executor(self.genesis)
        self.reader = ShardReader(self.executor)
        self.calls = CallSimulator(self.executor, self.reader)
        self.nonce = 0

    def build(self, timestamp, *sent, **given):
        """Build and finalize a block with transactions given as (to, data, gas)."""
        signed = [transfer(self.genesis, 0, self.nonce + i, to, 0, gas, data) for i, (to, data, gas) in enumerate(sent)]
        built = build(self.executor, signed, view=self.executor.latest.result.number + 1, timestamp=timestamp, **given)
        self.executor.finalize(built.result.hash)
        self.nonce += len(built.result.transaction_hashes)
        return built

    def mine(self, timestamp, *sent, **given):
        return list(self.executor.store.transactions(self.build(timestamp, *sent, **given).result.hash))

    def call(self, timestamp, to, data=b"", **fields):
        return self.calls.call("latest", request_at(timestamp, to, data, **fields), no_meter)


def request_at(timestamp, to, data=b"", **fields):
    return CallRequest(address(0), to, None, big(0), big(0), data, block=BlockOverride(timestamp=timestamp), **fields)


def modexp(base_bytes):
    return b"".join(size.to_bytes(32, "big") for size in (base_bytes, 1, 1)) + bytes([3] * base_bytes + [5, 7])


def test_osaka_rules_apply_from_the_fork_timestamp_on_proposer_and_follower():
    chain = Chain()
    sent = [(COUNTER, b"", 100_000), (TOUCHER, b"", 100_000), (VERIFIER, b"", 100_000), (MODEXP, modexp(1025), 500_000)]
    before, after = chain.mine(OSAKA_TIME - 1, *sent), chain.mine(OSAKA_TIME, *sent)
    assert [t.status for t in before] == [0, 1, 1, 1]
    assert [t.status for t in after] == [1, 1, 1, 0]
    assert (before[1].gas_used, after[1].gas_used) == (21_003 + 2600, 21_003 + 100), "0x100 is warm only as a precompile"
    assert after[2].gas_used - before[2].gas_used == 6900 - 2500
    follower = make_executor(chain.genesis)
    for block in chain.executor.blocks(1, 2):
        result = follower.execute(block, reference(), COINBASE)
    assert result.hash == chain.executor.latest.result.hash


def test_each_call_uses_the_fork_of_its_timestamp_regardless_of_earlier_calls():
    chain = Chain()
    for timestamp in (OSAKA_TIME - 1, OSAKA_TIME) * 2:
        counted, is_osaka = chain.call(timestamp, COUNTER), timestamp == OSAKA_TIME
        assert (counted.success, counted.output) == ((True, (255).to_bytes(32, "big")) if is_osaka else (False, b""))
        assert counted.error.startswith("invalid opcode") != is_osaka
        for to in (VERIFIER, P256):
            assert chain.call(timestamp, to, P256_SIGNATURE).output == (ONE if is_osaka else b"")
        assert (chain.calls.estimate_gas("latest", request_at(timestamp, COUNTER), no_meter).gas is not None) == is_osaka
        listed = chain.calls.create_access_list("latest", request_at(timestamp, TOUCHER), no_meter).access_list
        assert listed == (() if is_osaka else ((P256, ()),))


@pytest.mark.parametrize("parameters", [{"rules_version": 1}, {"rules_version": 2}, {"rules_version": 3, "osaka_time": None}], ids=str)
def test_networks_without_osaka_time_stay_on_prague(parameters):
    chain = Chain(**parameters)
    assert not chain.call(2**62, COUNTER).success
    assert chain.call(2**62, VERIFIER, P256_SIGNATURE).output == b""


def test_rollups_stay_on_prague():
    assert not parameters_of(777, 400_000).chain_config(ROLLUP).schedule


def test_state_override_can_replace_the_p256_precompile():
    overrides = (AccountOverride(P256, code=bytes.fromhex("602a" + RETURN_TOP)),)
    chain = Chain()
    for timestamp in (OSAKA_TIME - 1, OSAKA_TIME):
        assert chain.call(timestamp, VERIFIER, P256_SIGNATURE, overrides=overrides).output == (42).to_bytes(32, "big")
    assert chain.call(OSAKA_TIME, VERIFIER, P256_SIGNATURE).output == ONE


def test_traces_use_the_fork_of_the_traced_block():
    chain = Chain()
    mined = [chain.mine(timestamp, (COUNTER, b"", 100_000))[0] for timestamp in (OSAKA_TIME - 1, OSAKA_TIME)]
    tracer = BlockTracer(chain.executor, chain.reader, chain.calls)
    before, after = (json.loads(tracer.transaction(t.hash, TraceConfig(), no_meter)) for t in mined)
    assert (before["failed"], before["structLogs"][1]["op"]) == (True, "opcode 0x1e not defined")
    assert (after["failed"], after["structLogs"][1]["op"], after["structLogs"][1]["gasCost"]) == (False, "CLZ", 5)
    frames = [json.loads(tracer.transaction(t.hash, TraceConfig(tracer="callTracer"), no_meter)) for t in mined]
    assert ["error" in frame for frame in frames] == [True, False]


def test_simulated_blocks_switch_to_osaka_rules_at_the_fork_time():
    chain = Chain()
    calls = tuple(CallToSimulate(address(0), to, None, 100_000, big(0), big(0), big(0), P256_SIGNATURE) for to in (COUNTER, VERIFIER))
    blocks = [BlockToSimulate(1 + i, OSAKA_TIME - 1 + i, calls=calls) for i in range(2)]
    made = BlockSimulator(chain.executor, chain.reader).simulate("latest", blocks, False, False, no_meter)
    assert [(block.calls[0].outcome.success, block.calls[1].outcome.output) for block in made] == [(False, b""), (True, ONE)]


@pytest.mark.parametrize("timestamp", [OSAKA_TIME - 1, OSAKA_TIME])
def test_cross_shard_call_uses_the_same_fork_and_gas_prices_as_a_transaction(timestamp):
    chain = Chain()
    sent = [(COUNTER, b"", 100_000), (VERIFIER, P256_SIGNATURE, 100_000), (P256, P256_SIGNATURE, 100_000)]
    receipts = tuple(message(i, to=to, data=data, amount=0) for i, (to, data, _) in enumerate(sent))
    inbound = (EMPTY_CHANNEL, EMPTY_CHANNEL.add(receipts, chain.genesis.parameters.receipt_form), EMPTY_CHANNEL)
    mined = chain.mine(timestamp, *sent, available={1: receipts}, inbound=inbound)
    assert [t.status for t in mined] == [int(timestamp == OSAKA_TIME), 1, 1] * 2
    if timestamp == OSAKA_TIME:
        assert [t.gas_used for t in mined[:3]] == [t.gas_used for t in mined[3:]]


def test_transaction_gas_cap_applies_from_osaka_and_only_when_enabled():
    over = (TOUCHER, b"", TRANSACTION_GAS_CAP + 1)
    capped, free = Chain(rules_version=3, osaka_time=OSAKA_TIME, transaction_gas_cap=True), Chain()
    assert len(capped.mine(OSAKA_TIME - 1, over)) == 1
    built = capped.build(OSAKA_TIME, (TOUCHER, b"", TRANSACTION_GAS_CAP), over)
    assert len(built.result.transaction_hashes) == 1
    assert [rejected.code for rejected in built.rejected] == [TransactionReason.GAS_CAP.code] == ["exceeds_transaction_gas_cap"]
    block = free.build(OSAKA_TIME, over)
    assert len(block.result.transaction_hashes) == 1
    with pytest.raises(InvalidBlock, match="transaction gas limit too high"):
        make_executor(capped.genesis).execute(block.block, reference(), COINBASE)


@pytest.mark.parametrize(("to", "error"), [(None, "max code size exceeded"), (COUNTER, "max initcode size exceeded")])
def test_gas_estimate_under_the_cap_names_a_size_limit(to, error):
    overrides = (AccountOverride(COUNTER, code=bytes.fromhex("61c0015f5ff0")),)
    call = msgspec.structs.replace(request_at(OSAKA_TIME, COUNTER, overrides=overrides), to=to, data=bytes.fromhex("6160015ff3"))
    calls = Chain(rules_version=3, osaka_time=OSAKA_TIME, transaction_gas_cap=True).calls
    assert calls.estimate_gas("latest", call, no_meter).failure.error == error


def test_gas_estimate_does_not_exceed_the_transaction_gas_cap():
    # The code fails unless it has more gas than the cap.
    overrides = (AccountOverride(COUNTER, code=bytes.fromhex("63010000005a11600b57fe5b")),)
    calls = Chain(rules_version=3, osaka_time=OSAKA_TIME, transaction_gas_cap=True).calls
    before, after = (calls.estimate_gas("latest", request_at(OSAKA_TIME + i, COUNTER, overrides=overrides), no_meter) for i in (-1, 0))
    assert before.gas > TRANSACTION_GAS_CAP
    assert (after.gas, after.failure.error) == (None, "gas required exceeds allowance (16777216)")

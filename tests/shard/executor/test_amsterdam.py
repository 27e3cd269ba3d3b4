"""Building, estimates, simulations and traces under Amsterdam, on both engines."""

import json

import msgspec
import pytest

from primitives.forks import TRANSACTION_GAS_CAP
from primitives.genesis import GenesisAccount
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt
from shard.contracts import SYSTEM_ADDRESS
from shard.engine.reference.tracing.simulate import TRANSFER_ADDRESS
from shard.executor.queries.block_simulation import BlockSimulator
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.message_simulation import MessageSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.queries.tracing import BlockTracer
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.views import AccountOverride, CallRequest, NextBlock, TraceConfig, big
from tests.shard.engine.tracing.support import message, no_meter
from tests.shard.executor.support import (
    COINBASE,
    LOOP,
    Clock,
    address,
    build,
    context,
    make_executor,
    make_genesis,
    reference,
    slow_work,
    transfer,
)

NEW, SETTER, CLEARER, PAYER = (bytes([0x70 + i]) * 20 for i in range(4))
CODES = {
    SETTER: "60015f55",
    CLEARER: "60015f55" + "5f5f55",  # sets a slot, and clears it again
    PAYER: "5f5f5f5f600173" + NEW.hex() + "5af100",  # sends 1 wei to a new account
}
ACCOUNT_GAS, SLOT_GAS = 183_600, 97_920
DEPLOYS_100_BYTES = bytes.fromhex("60645ff3")


class Chain:
    def __init__(self, clock=None, **parameters):
        genesis = make_genesis(senders=12, **{"rules_version": 3, "osaka_time": 0, "amsterdam_time": 0} | parameters)
        accounts = [GenesisAccount(address=at, nonce=1, balance=9, code=bytes.fromhex(code)) for at, code in CODES.items()]
        self.genesis = genesis.model_copy(update={"accounts": (*genesis.accounts, *accounts)})
        self.executor = make_executor(self.genesis, clock=clock)
        self.reader = ShardReader(self.executor)
        self.calls = CallSimulator(self.executor, self.reader)

    def next_block(self, *transactions):
        return NextBlock(self.executor.latest.result.hash, 1001, COINBASE, reference().encode(), 1001, transactions)

    def mine(self, *transactions):
        """Mine transactions, check that a follower accepts the block, and return the `BuiltBlock`."""
        built = build(self.executor, transactions)
        self.executor.finalize(built.result.hash)
        assert make_executor(self.genesis).execute(built.block, reference(), COINBASE).hash == built.result.hash
        return built

    def trace(self, to, value=0, gas=1_000_000, data=b"", **config):
        """Mine one transaction, and return its trace."""
        (sent,) = self.mine(transfer(self.genesis, 0, 0, to, value, gas, data)).result.transaction_hashes
        return json.loads(BlockTracer(self.executor, self.reader, self.calls).transaction(sent, TraceConfig(**config), no_meter))

    def simulate(self, *calls, timestamp=1001, **fields):
        block = BlockToSimulate(1, timestamp, calls=calls, **fields)
        return BlockSimulator(self.executor, self.reader).simulate("latest", [block], False, True, no_meter)[0]


def request(to, value=0, gas=None, data=b"", **fields):
    return CallRequest(address(0), to, gas, big(0), big(value), data, **fields)


def simulated(to, value=0, gas=None):
    return CallToSimulate(address(0), to, None, gas, big(0), big(0), big(value), b"")


@pytest.mark.parametrize("has_cap", [False, True])
def test_estimates_of_transfers_are_exact(has_cap):
    calls = Chain(transaction_gas_cap=has_cap).calls
    wanted = {(address(0), 1): 12_000, (address(1), 0): 15_000, (address(1), 1): 21_000, (NEW, 0): 15_000, (NEW, 1): 204_600}
    assert {key: calls.estimate_gas("latest", request(*key), no_meter).gas for key in wanted} == wanted
    assert calls.estimate_gas("latest", request(address(0), gas=12_000), no_meter).gas == 12_000


@pytest.mark.parametrize("has_cap", [False, True])
@pytest.mark.parametrize(("to", "data"), [(SETTER, b""), (CLEARER, b""), (PAYER, b""), (None, DEPLOYS_100_BYTES)])
def test_estimate_covers_state_gas_even_if_it_is_refilled(to, data, has_cap):
    calls = Chain(transaction_gas_cap=has_cap).calls
    gas = calls.estimate_gas("latest", request(to, data=data), no_meter).gas
    enough, short = (calls.call("latest", request(to, gas=each, data=data), no_meter) for each in (gas, gas * 98 // 100))
    assert gas > SLOT_GAS
    assert (enough.success, enough.failed_calls, short.success) == (True, 0, False)


def test_estimate_exceeds_the_cap_if_state_gas_needs_the_reservoir():
    chain = Chain(transaction_gas_cap=True)
    deploys_16_kib = bytes.fromhex("6140005ff3")
    gas = chain.calls.estimate_gas("latest", request(None, data=deploys_16_kib), no_meter).gas
    assert 16_384 * 1530 < gas < 16_384 * 1530 + 250_000
    assert "error" not in chain.trace(b"", gas=gas, data=deploys_16_kib, tracer="callTracer")


def test_access_list_names_the_slots_and_accounts_that_a_call_changes():
    calls = Chain().calls
    assert calls.create_access_list("latest", request(SETTER), no_meter).access_list == ((SETTER, (bytes(32),)),)
    assert calls.create_access_list("latest", request(PAYER), no_meter).access_list == ((NEW, ()),)


def test_simulated_transaction_pays_state_gas_but_a_simulated_delivery_does_not():
    found = {}
    for name, chain in (("osaka", Chain(amsterdam_time=None)), ("amsterdam", Chain())):
        simulator = MessageSimulator(chain.executor, chain.calls)
        receipt = CrossShardReceipt.encode(message(0, to=SETTER, data=b"", amount=0))
        found[name] = (
            simulator.transaction(chain.next_block(), request(SETTER), no_meter).gas_needed,
            simulator.delivery(chain.next_block(), None, receipt, False, no_meter).gas_needed,
        )
    assert found["osaka"][0] < SLOT_GAS < found["amsterdam"][0]
    assert found["osaka"][1] == found["amsterdam"][1] < SLOT_GAS


def test_pending_block_lists_a_transaction_that_does_not_raise_its_gas_used():
    chain = Chain()
    sent = transfer(chain.genesis, 0, 0, NEW, 1, 204_600), transfer(chain.genesis, 1, 0, address(2))
    pending = chain.calls.pending.block(chain.next_block(*sent), no_meter)
    assert (len(pending.transactions), ShardHeader.decode(pending.header).gas_used) == (2, ACCOUNT_GAS)


def test_builder_drops_a_transaction_that_amsterdam_rejects_and_continues():
    chain = Chain()
    built = chain.mine(transfer(chain.genesis, 0, 0, gas=22_000, data=b"\1" * 20), transfer(chain.genesis, 1, 0, address(1), gas=12_000))
    assert ([rejected.code for rejected in built.rejected], built.result.gas_used) == (["intrinsic_gas"], 12_000)


def test_gas_above_the_cap_needs_room_only_for_state():
    chain = Chain(transaction_gas_cap=True)
    built = chain.mine(transfer(chain.genesis, 0, 0, address(1)), transfer(chain.genesis, 1, 0, SETTER, 0, 30_000_000))
    assert len(built.result.transaction_hashes) == 2
    assert len(chain.simulate(simulated(address(1)), simulated(SETTER, gas=30_000_000)).calls) == 2


def test_builder_postpones_a_transaction_that_lacks_room_for_state():
    chain = Chain(transaction_gas_cap=True)
    built = chain.mine(transfer(chain.genesis, 0, 0, SETTER, 0, 200_000), transfer(chain.genesis, 1, 0, SETTER, 0, 29_950_000))
    assert (len(built.result.transaction_hashes), built.rejected) == (1, ())


def test_endless_loops_do_not_crowd_out_a_transfer_to_a_new_account():
    chain = Chain(Clock(0.01))
    loops = [transfer(chain.genesis, i, 0, LOOP, 0, 200_000) for i in range(10)]
    built = build(chain.executor, [*loops, transfer(chain.genesis, 10, 0, NEW, 1, 204_600)], budget_ms=500)
    assert built.result.gas_used == ACCOUNT_GAS


def test_slow_transaction_with_a_reservoir_is_reported_if_it_runs_out_of_gas():
    chain = Chain(transaction_gas_cap=True)
    halting = transfer(chain.genesis, 0, 0, b"", 0, TRANSACTION_GAS_CAP + 1_000_000, b"\xfe")
    long_view = msgspec.structs.replace(context(work_ms_max=500), slow_work=slow_work(60_000, (halting,)))
    built = chain.executor.build(chain.executor.latest.result.hash, long_view, [], 1000)
    assert len(built.too_slow) == 1


def test_simulated_block_counts_the_larger_of_execution_gas_and_state_gas():
    block = Chain().simulate(simulated(NEW, 1), simulated(address(1), 1), gas_limit=220_000)
    assert [call.outcome.gas_used for call in block.calls] == [204_600, 21_000]
    assert ShardHeader.decode(block.header).gas_used == ACCOUNT_GAS


@pytest.mark.parametrize(("timestamp", "emitter"), [(1999, TRANSFER_ADDRESS), (2000, SYSTEM_ADDRESS)])
def test_traced_transfer_has_one_log_on_both_sides_of_the_fork(timestamp, emitter):
    destructs = AccountOverride(SETTER, code=b"\x73" + NEW + b"\xff")
    block = Chain(amsterdam_time=2000).simulate(simulated(PAYER, 5), simulated(SETTER), timestamp=timestamp, overrides=(destructs,))
    assert [[(log.address, log.data[-1]) for log in call.logs] for call in block.calls] == [[(emitter, 5), (emitter, 1)], [(emitter, 9)]]


@pytest.mark.parametrize(("to", "gas"), [(NEW, 21_000), (b"", 100_000)])
def test_transaction_that_cannot_pay_for_its_new_account_is_traced_as_out_of_gas(to, gas):
    frame = Chain().trace(to, 1, gas, tracer="callTracer")
    assert (frame["error"], int(frame["gasUsed"], 16)) == ("out of gas", gas)
    assert Chain().trace(to, 1, gas, tracer="parity")["trace"][0]["error"] == "Out of gas"
    assert Chain().trace(to, 1, gas) == {"gas": gas, "failed": True, "returnValue": "0x", "structLogs": []}
    assert "0x" + NEW.hex() not in Chain().trace(to, 1, gas, tracer="prestateTracer", diff_mode=True)["post"]


def test_call_tracer_puts_each_transfer_log_into_the_frame_that_receives_the_value():
    top = Chain().trace(PAYER, 5, tracer="callTracer", with_log=True)
    logs = [[(log["address"], int(log["data"], 16), log["index"]) for log in frame["logs"]] for frame in (top, *top["calls"])]
    assert logs == [[("0x" + SYSTEM_ADDRESS.hex(), 5, "0x0")], [("0x" + SYSTEM_ADDRESS.hex(), 1, "0x1")]]


def test_parity_trace_of_a_creation_includes_the_code_deposit():
    (created,) = Chain().trace(b"", data=DEPLOYS_100_BYTES, tracer="parity")["trace"]
    assert int(created["result"]["gasUsed"], 16) == 17 + 4 * 6 + 100 * 1530
    assert Chain().trace(b"", gas=300_000, data=DEPLOYS_100_BYTES, tracer="callTracer")["error"] == "out of gas"


def costs(trace, name):
    return [(step["gasCost"], step.get("stateGasCost")) for step in trace["structLogs"] if step["op"] == name]


@pytest.mark.parametrize("reservoir", [0, 50_000, 500_000])
def test_struct_logs_separate_state_gas_wherever_it_comes_from(reservoir):
    trace = Chain(transaction_gas_cap=True).trace(CLEARER, gas=TRANSACTION_GAS_CAP + reservoir)
    assert costs(trace, "SSTORE") == [(12_100, SLOT_GAS), (100, -SLOT_GAS)]
    assert trace["structLogs"][0].get("stateGasReservoir") == (reservoir or None)
    assert costs(trace, "PUSH0") == [(2, None)] * 3


def test_struct_logs_show_the_state_gas_of_a_call_but_not_of_a_step_that_halts():
    trace = Chain().trace(PAYER)
    left = trace["structLogs"][-2]["gas"] - 3000 - 11_300 - ACCOUNT_GAS
    assert costs(trace, "CALL") == [(3000 + 11_300 + left - left // 64, ACCOUNT_GAS)]
    last = Chain().trace(SETTER, gas=100_000)["structLogs"][-1]
    assert (last["gasCost"], last.get("stateGasCost"), last["error"]) == (0, None, "out of gas")

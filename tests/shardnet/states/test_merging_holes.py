"""`merge_adapter_states` loses no outcome, even if a scenario observes forgotten data in a roundabout way.

A check that rejects a lost outcome would pass. So each test compares all outcomes of the merged search with those of the exact one.
"""

from functools import partial

import pytest

from primitives.dev_accounts import JOB_RUNNER
from primitives.errors import UserError
from primitives.evm.opcodes import Op
from primitives.hashing import keccak256
from shard.contracts import SYSTEM_ADDRESS
from shard.transactions.rlp import creation_address
from shardnet.testing import Step, start_network
from tests.shardnet.states.couriers import COINS, DEV_OPTIONS, Couriers, Operation, encode_call, run_data

release = pytest.mark.release
pytestmark = pytest.mark.long
SPY = "0x" + "51" * 20
ARGUMENT = (Op.PUSH0, Op.CALLDATALOAD)
RETURN_WORD = (Op.PUSH0, Op.MSTORE, Op.MSIZE, Op.PUSH0, Op.RETURN)
SPIES = {
    "content": (Op.PUSH1, 255, Op.PUSH0, Op.PUSH0, *ARGUMENT, Op.EXTCODECOPY, Op.MSIZE, Op.PUSH0, Op.RETURN),
    "hash": (*ARGUMENT, Op.EXTCODEHASH, *RETURN_WORD),
    "size": (*ARGUMENT, Op.EXTCODESIZE, *RETURN_WORD),
    "gas": (Op.GAS, *ARGUMENT, Op.BALANCE, Op.POP, Op.GAS, Op.SWAP1, Op.SUB, *RETURN_WORD),
}
"""Code that returns something about the account in its call data. `gas` is the price of an access, which is lower for a warm account."""


@pytest.fixture(scope="module")
def shared_network(probes_folder):
    with start_network(shards=2, args=DEV_OPTIONS, folder=probes_folder) as started:
        yield started


@pytest.fixture
def network(shared_network):
    start = shared_network.snapshot()
    yield shared_network
    shared_network.revert(start)


def search(network, users, observe, *, merges, **options):
    """Return all results of `observe` at the end of an ordering, and the number of states."""
    outcomes = set()

    def invariant():
        outcomes.add(observe())
        return True

    options = {"delay_arrivals": False, "advance_clock": False, **options}
    exploration = network.explore(users, invariant, search="states", merge_adapter_states=merges, orders_max=1, **options)
    assert exploration.is_complete
    return outcomes, exploration.states


def assert_nothing_is_lost(network, users, observe, **options):
    exact, _ = search(network, users, observe, merges=False, **options)
    assert len(exact) > 1, "the outcome depends on the ordering"
    assert search(network, users, observe, merges=True, **options)[0] == exact


def sends(couriers, user, payload, coins=COINS):
    """Return a step that sends a payload from shard 0 to shard 1."""
    return couriers.runs(user, 0, run_data(Operation.ADD, 0, couriers.adapter.address, coins, couriers._message(1, payload)), "sends")


def two_senders(couriers):
    """Return users whose messages commute, and differ in their content and length."""
    return {name: [sends(couriers, user, run_data(Operation.ADD, user) + bytes(user))] for user, name in enumerate(("alice", "bob"))}


def future_blob(couriers, later=0):
    """Return the address of the next contract that the adapter on shard 1 will create, or of a later one."""
    adapter = couriers.adapter.address
    nonce = int(couriers.network.shards[1].rpc("eth_getTransactionCount", adapter, "latest"), 16)
    return "0x" + creation_address(bytes.fromhex(adapter[2:]), nonce + later).hex()


def spying(couriers, kind, address):
    """Place a spy on shard 1. Return the call data with which the `Courier` there stores what the spy finds about an address."""
    couriers.network.shards[1].rpc("anvil_setCode", SPY, "0x" + bytes(SPIES[kind]).hex())
    return run_data(Operation.KEEP_OUTPUT, 0, SPY, 0, int(address, 16).to_bytes(32))


@pytest.mark.parametrize("kind", ["content", pytest.param("hash", marks=release), pytest.param("size", marks=release)])
def test_a_job_reads_the_stored_content_of_a_finished_job(network, kind):
    couriers = Couriers(network, "hyperlane", True)
    recover = [sends(couriers, 2, spying(couriers, kind, future_blob(couriers)))]
    assert_nothing_is_lost(network, two_senders(couriers), couriers.describe, recover=recover)


@release
@pytest.mark.parametrize("kind", ["content", "gas"])
def test_a_job_finds_out_where_its_own_content_is_stored(network, kind):
    couriers = Couriers(network, "hyperlane", True)
    users = two_senders(couriers) | {"alice": [sends(couriers, 0, spying(couriers, kind, future_blob(couriers)))]}
    assert_nothing_is_lost(network, users, couriers.describe)


@release
@pytest.mark.parametrize("reader", ["contract", "eth_getCode", "eth_getTransactionCount"])
def test_an_address_holds_content_in_only_some_orderings(network, reader):
    couriers = Couriers(network, "erc7786", True)
    # The gateway uses up a nonce to collect Alice's coins. So the second address is empty if her message is the first.
    users = {"alice": [sends(couriers, 0, run_data(Operation.ADD, 1))], "bob": [sends(couriers, 1, run_data(Operation.ADD, 2), coins=0)]}
    address = future_blob(couriers, later=1)
    if reader == "contract":
        assert_nothing_is_lost(network, users, couriers.describe, recover=[couriers.runs(2, 1, spying(couriers, "size", address))])
    else:
        assert_nothing_is_lost(network, users, partial(network.shards[1].rpc, reader, address, "latest"))


@release
def test_a_call_has_the_system_address_as_its_sender(network):
    couriers = Couriers(network, "hyperlane", True)
    data = encode_call("latestDispatchedId", [])
    call = {"from": "0x" + SYSTEM_ADDRESS.hex(), "to": couriers.adapter.address, "data": "0x" + data.hex()}
    assert_nothing_is_lost(network, two_senders(couriers), partial(network.shards[0].rpc, "eth_call", call, "latest"))


@release
def test_a_transaction_erases_the_storage_of_an_empty_account(network):
    network.adapter("hyperlane", strict=True)
    shard = network.shards[1]
    users = {
        "alice": [Step("stores", partial(shard.rpc, "anvil_setStorageAt", SPY, "0x0", "0x" + "01" * 32))],
        "bob": [Step("touches", partial(shard.send, SPY))],
    }
    assert_nothing_is_lost(network, users, partial(shard.rpc, "eth_getStorageAt", SPY, "0x0", "latest"))


@release
@pytest.mark.parametrize("observed", ["payment", "existence"])
def test_the_fee_recipient_gets_coins_in_only_some_orderings(network, observed):
    couriers = Couriers(network, "hyperlane", True)
    shard = network.shards[1]
    recipient = shard.rpc("eth_getBlockByNumber", "latest", False)["miner"]
    shard.rpc("anvil_setBalance", recipient, "0x0")
    shard.rpc("anvil_setCode", SPY, "0x" + bytes(SPIES["hash"]).hex())

    def send_without_tip(user, to, data=b"", value=0):
        fields = {"to": to, "data": "0x" + data.hex(), "value": hex(value), "maxPriorityFeePerGas": "0x0", "maxFeePerGas": "0xff"}
        shard.rpc("eth_sendTransaction", {"from": network.accounts[user], **fields})

    def pay():
        send_without_tip(1, "0x" + JOB_RUNNER.hex() if couriers.on[1].read.value() else recipient, value=COINS)

    def can_pay():
        try:
            return shard.rpc("eth_call", {"from": recipient, "to": couriers.address, "value": hex(COINS)}, "latest") == "0x"
        except UserError:
            return False

    users = {
        "alice": [Step("pays", pay)],
        "bob": [Step("sets", partial(send_without_tip, 2, couriers.address, run_data(Operation.SET, 1)))],
    }
    if observed == "payment":
        shard.rpc("anvil_setBalance", recipient, hex(COINS // 2))
    code_hash = partial(shard.call, SPY, int(recipient, 16).to_bytes(32))
    assert_nothing_is_lost(network, users, can_pay if observed == "payment" else code_hash)


@release
def test_a_security_module_sees_the_estimated_gas_of_a_job(probes_folder):
    # In such small blocks, a job gets the gas that it needs. That depends on its place in the mailbox's list.
    with start_network(shards=2, args=[*DEV_OPTIONS, "--gas-limit", "8000000"], folder=probes_folder) as network:
        couriers = Couriers(network, "hyperlane", True)
        shard = network.shards[1]
        # The module adds up the gas of its calls, other than the static ones for its getters, and always returns 1 or its type.
        getter = (Op.PUSH1, 4, Op.CALLDATASIZE, Op.GT, Op.PUSH1, 28, Op.JUMPI)
        module_type = (*ARGUMENT, Op.PUSH1, 248, Op.SHR, Op.PUSH1, keccak256(b"moduleType()")[0], Op.EQ, Op.PUSH1, 6, Op.MUL, *RETURN_WORD)
        verify = (Op.JUMPDEST, Op.GAS, Op.PUSH0, Op.SLOAD, Op.ADD, Op.PUSH0, Op.SSTORE, Op.PUSH1, 1, *RETURN_WORD)
        shard.rpc("anvil_setCode", SPY, "0x" + (bytes(getter + module_type).ljust(28, b"\0") + bytes(verify)).hex())
        shard.rpc("anvil_setStorageAt", couriers.address, "0x2", "0x" + SPY[2:].zfill(64))
        users = {"alice": [sends(couriers, 0, run_data(Operation.ADD, 1))] * 3}
        assert_nothing_is_lost(network, users, partial(shard.rpc, "eth_getStorageAt", SPY, "0x0", "latest"))


@release
def test_a_check_asks_the_receive_library_whether_a_finished_message_was_attested(network):
    couriers = Couriers(network, "layerzero", True)
    source, destination = couriers.adapter.ids
    endpoint = couriers.adapter.on[1]
    library = endpoint.read.defaultReceiveLibrary(source)
    config = endpoint.read.getConfig(couriers.address, library, source, 2)
    app = bytes.fromhex(couriers.address[2:].zfill(64))
    # The setup has sent the first message on this path.
    path = (2).to_bytes(8) + source.to_bytes(4) + app + destination.to_bytes(4) + app
    hashes = keccak256(b"\1" + path) + keccak256(keccak256(path) + run_data(Operation.ADD, 0))
    selector = keccak256(b"verifiable((uint64,uint8,uint8,uint8,address[],address[]),bytes32,bytes32)")[:4]
    data = selector + (96).to_bytes(32) + hashes + config[32:]
    assert_nothing_is_lost(network, two_senders(couriers), partial(network.shards[1].call, library, data))


@release
@pytest.mark.parametrize("standard", ["hyperlane", "layerzero", "erc7786"])
def test_strict_adapters_and_long_messages_merge_as_well_as_short_messages_on_basic_adapters(network, standard):
    counts = set()
    for is_strict, padding in ((False, 0), (True, 0), (True, 2500)):
        couriers = Couriers(network, standard, is_strict)
        users = {name: [sends(couriers, user, run_data(Operation.ADD, user) + bytes(padding))] for user, name in enumerate("ab")}
        counts.add(search(network, users, couriers.describe, merges=True)[1])
    assert len(counts) == 1


@release
@pytest.mark.parametrize("standard", ["hyperlane", "layerzero"])
def test_long_messages_differ_only_in_their_first_part(network, standard):
    couriers = Couriers(network, standard, True)
    users = {name: [sends(couriers, user, run_data(Operation.MIX, user) + bytes(2500))] for user, name in enumerate(("alice", "bob"))}
    assert_nothing_is_lost(network, users, couriers.describe, delay_arrivals=True)

"""The Replay contract: its output for valid, invalid and unpostable blocks, and who may call it."""

import tracemalloc
from unittest.mock import Mock

import pytest
from eth_abi import encode

from primitives.errors import Interrupted, InvalidTransaction, TransactionReason
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt, ReceiptKind, empty_summary
from shard.contracts import OUTBOX, REPLAY, REPLAY_OPCODE
from shard.database import MemoryDatabase
from shard.engine.fast import FastEngine
from shard.engine.interface import BadWitness
from shard.engine.reference import ReferenceEngine
from shard.engine.reference.rollup import RollupEngine
from shard.executor.blocks.rules import genesis_header
from shard.rollup.replay import InvalidRollupBlock, WitnessRecorder, encode_witness, execute_block, replay
from shard.rollup.rules import CONTRACT, ROLLUP, Output, PostedBlock
from shard.system import receipt_of_log
from shard.transactions.rlp import creation_address, encode_list
from shardnet.apps.rollup.ledger import Ledger
from tests.shard.engine.support import COINBASE, Shard, address
from tests.shard.rollup.claims import CALLED, Claim, calling
from tests.shardnet.apps.rollup.lab import CHAIN_ID, GAS, Lab

COIN = 10**18
ENGINES = (ReferenceEngine, FastEngine)


def credit(i, nonce=0, amount=COIN):
    return CrossShardReceipt(CONTRACT, ROLLUP, nonce, ReceiptKind.CREDIT, address(i), address(i), amount, 0, 0, bytes(20), b"")


@pytest.fixture
def ledger():
    return Ledger(MemoryDatabase(), CHAIN_ID, GAS)


@pytest.fixture
def block():
    return PostedBlock(1, COINBASE, (credit(0),), ())


def run(ledger, block, witness=None):
    data = block.encode()
    return replay(CHAIN_ID, GAS, ledger.entry(0).id, data, witness or ledger.witness(1, data))


def test_rollup_block_replays_from_its_witness_alone(ledger, block):
    assert run(ledger, block) == ledger.add(block).id


def test_incomplete_witness_raises_bad_witness_instead_of_invalidating_the_block(ledger, block):
    read = []
    ledger.judge(1, block.encode(), read.append)
    header, nodes = ledger.entry(0).header, read[0].found
    for missing in nodes:
        with pytest.raises(BadWitness):
            run(ledger, block, encode_witness(header, {key: node for key, node in nodes.items() if key != missing}))
    with pytest.raises(BadWitness):
        replay(CHAIN_ID, GAS, b"\1" * 32, block.encode(), encode_witness(header, nodes))


def test_omitting_any_witness_node_cannot_disprove_a_valid_block():
    """A challenger can omit any node, so every read must detect a missing one."""
    lab = Lab()
    lab.queue = [credit(0, amount=COIN), credit(1, 1, COIN)]
    setting = b"".join(b"\x60\x01\x60" + bytes([slot]) + b"\x55" for slot in range(1, 13))
    clearing = b"".join(b"\x5f\x60" + bytes([slot]) + b"\x55" for slot in range(1, 8))
    # without data it clears words, calls itself with some, and pays its creator; with data it reads one word
    body = b"\x36\x60%a\x57" + clearing + b"\x5f\x5f\x60\x01\x5f\x5f\x30\x5a\xf1\x50\x33\xff\x5b\x60\x0c\x54\x00"
    code = body.replace(b"%a", bytes([len(body) - 1 - 5]))
    init = setting + b"\x60" + bytes([len(code), 0x80, 0x60, len(setting) + 9, 0x5F, 0x39, 0x5F, 0xF3]) + code
    lab.block(lab.transaction(0, None, 10**15, init, 370_000), deposits=lab.queue[:1])
    made = creation_address(address(0), 0)
    lab.ledger.add(PostedBlock(lab.world.time, address(0), lab.queue[1:], ()))
    withdrawal = lab.withdrawal(1, 10**15)
    data = PostedBlock(lab.world.time, address(0), (), (lab.transaction(0, made, gas=150_000), withdrawal)).encode()
    read, number = [], lab.ledger.head + 1
    judged = lab.ledger.judge(number, data, read.append)
    assert [outcome.status for outcome in judged.result.outcomes] == [1, 1]
    parent, nodes = lab.ledger.entry(number - 1), read[0].found
    assert len(nodes) > 15
    for missing in nodes:
        witness = encode_witness(parent.header, {key: node for key, node in nodes.items() if key != missing})
        with pytest.raises(BadWitness):
            replay(CHAIN_ID, GAS, parent.id, data, witness)


@pytest.mark.parametrize(
    "change",
    [
        {"transactions": (b"\x02\x01",)},
        {"receipts": (credit(0, nonce=1),)},
        {"receipts": (credit(0), credit(0, nonce=1, amount=2**256 - 1))},
        {"receipts": tuple(credit(0, nonce) for nonce in range(GAS // 2 // 21_000 + 1))},
        {"timestamp": 2**63},
    ],
)
def test_replay_of_an_invalid_rollup_block_returns_a_zero_output(ledger, block, change):
    assert run(ledger, block._replace(**change)) == bytes(32)


@pytest.mark.parametrize(("size", "is_valid"), [(16_000, True), (16_384, False)])
def test_block_too_long_to_post_is_invalid(size, is_valid):
    claim, sign = Claim({CALLED: b"\0"}), Lab.__new__(Lab)
    sign.nonces = {}
    transaction = sign.transaction(0, CALLED, data=bytes(size), gas=200_000)
    if is_valid:
        assert claim.judge([transaction], calls=0).output.id == claim.replay()
    else:
        with pytest.raises(InvalidRollupBlock, match="too large"):
            claim.judge([transaction], calls=0)


LARGE = {bytes([i]) * 20: bytes(24_000) + bytes([i]) for i in range(1, 9)}


def test_rollup_block_exceeding_the_read_limit_is_invalid_and_can_be_disproved():
    claim, sign = Claim({**LARGE, CALLED: calling(*LARGE)}), Lab.__new__(Lab)
    sign.nonces = {}
    with pytest.raises(InvalidRollupBlock, match="reads too much"):
        claim.judge([sign.transaction(0, CALLED, gas=200_000)], calls=0)
    assert sum(map(len, claim.reader.found.values())) > 90_000
    assert claim.replay() == bytes(32)


@pytest.mark.parametrize(("read", "works"), [(1, True), (2, False), (8, False)])
def test_inbound_call_that_reads_too_much_state_fails_without_invalidating_the_block(read, works):
    """Otherwise the later inbound calls could never be included."""
    claim = Claim({**LARGE, CALLED: calling(*list(LARGE)[:read])})
    judged = claim.judge()
    assert judged.result.outcomes[0].status == works
    sent = [receipt_of_log(log, ROLLUP) for log in judged.result.outcomes[0].logs]
    assert [(receipt.to, receipt.amount) for receipt in sent] == ([] if works else [(address(0), 2 * COIN)])
    assert claim.replay() == judged.output.id


def test_state_with_modified_system_contracts_is_rejected_without_execution(ledger, block):
    nodes = {}
    engine = RollupEngine(ledger.genesis.parameters, ROLLUP, nodes, replay)
    state = engine.genesis([])
    nodes.update(state.writes)
    genuine = ShardHeader.decode(ledger.entry(0).header)
    accounts = engine._state(state.state_root, Shard(shard_count=2).context()).accounts
    accounts.set_code(OUTBOX, b"\x5b\x5f\x56")  # an endless loop with the gas of system calls
    root = accounts.commit(nodes)
    parent = genesis_header(engine.parameters, genuine.timestamp, root, empty_summary(2))
    reader = WitnessRecorder(nodes, 0)
    with pytest.raises(InvalidRollupBlock, match="unexpected code"):
        execute_block(CHAIN_ID, GAS, Output.of(parent, empty_summary(2)).id, block.encode(), parent, reader)


def calls(ledger, block, times=1):
    """Return code that calls Replay and stores the last outcome, and the call data for it."""
    data = block.encode()
    found = encode(["uint256", "bytes32", "bytes", "bytes"], [CHAIN_ID, ledger.entry(0).id, data, ledger.witness(1, data)])
    ask = b"\x36\x5f\x5f\x37" + b"\x60\x20\x5f\x36\x5f\x5f\x61" + REPLAY[18:] + b"\x5a\xf1"
    return ask * times + b"\x5f\x55", found  # the outcome of the last call is stored


@pytest.mark.parametrize("engine", ENGINES)
def test_only_one_transaction_per_block_can_call_the_replay_contract(engine, ledger, block):
    code, data = calls(ledger, block)
    twice, _ = calls(ledger, block, times=2)
    shard = Shard({b"\x0c" * 20: code, b"\x0d" * 20: twice}, engine=engine, rules_version=2)
    made = shard.begin()
    outcome = shard.send(made, 0, b"\x0c" * 20, data=data, gas=3_000_000)
    assert outcome.gas_used > shard.parameters.replay_gas
    with pytest.raises(InvalidTransaction) as refused:
        shard.send(made, 1, b"\x0c" * 20, data=data, gas=3_000_000)
    assert refused.value.reason is TransactionReason.REPLAY_TAKEN
    shard.finish(made)
    assert shard.engine.storage(shard.root, b"\x0c" * 20, 0) == 1
    shard.nonces.clear()
    made = shard.begin()
    shard.send(made, 2, b"\x0d" * 20, data=data, gas=3_000_000)
    shard.finish(made)
    assert shard.engine.storage(shard.root, b"\x0d" * 20, 0) == 0


@pytest.mark.parametrize("engine", ENGINES)
def test_replay_does_not_count_as_code_gas(engine, ledger, block):
    """A challenge has a deadline, so it must not wait for a leader's limit on code gas to rise."""
    code, data = calls(ledger, block)
    shard = Shard({b"\x0c" * 20: code, CALLED: b"\x5f"}, engine=engine, rules_version=2)
    made, charged = shard.begin(), []
    made.apply(shard.transaction(0, b"\x0c" * 20, data=data, gas=3_000_000), address(0), None, charged.append)
    made.apply(shard.transaction(1, CALLED), address(1), None, charged.append)
    assert 20_000 < charged[0] < 30_000
    assert charged[1] == 2


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("cause", ["time", "code gas"])
def test_discarded_transaction_does_not_use_up_the_replay_of_its_block(engine, cause, ledger, block):
    """It pays nothing, so anybody could otherwise keep a challenge out of every block for free."""
    code, data = calls(ledger, block)
    shard = Shard({b"\x0c" * 20: code}, engine=engine, rules_version=2)
    made = shard.begin()

    def interrupt_after_the_replay(*_):
        if made._state.replayed_by is not None and not made.is_replaying:
            raise Interrupted("test")

    callbacks = {"time": [interrupt_after_the_replay], "code gas": [None, interrupt_after_the_replay]}[cause]
    with pytest.raises(Interrupted):
        made.apply(shard.transaction(0, b"\x0c" * 20, data=data, gas=3_000_000), address(0), *callbacks)
    assert shard.send(made, 1, b"\x0c" * 20, data=data, gas=3_000_000).gas_used > shard.parameters.replay_gas


@pytest.mark.parametrize("engine", ENGINES)
def test_cross_shard_call_cannot_use_the_replay_contract(engine, ledger, block):
    code, _ = calls(ledger, block)
    shard = Shard({b"\x0c" * 20: code}, engine=engine, rules_version=2)
    made = shard.begin()
    receipt = CrossShardReceipt(1, 0, 0, ReceiptKind.CALL, address(0), b"\x0c" * 20, 0, 900_000, COIN, address(0), b"")
    assert made.deliver(receipt).status == 1
    shard.finish(made)
    assert shard.engine.storage(shard.root, b"\x0c" * 20, 0) == 0


def test_replay_is_unavailable_before_rules_version_2_and_outside_the_replay_contract():
    old = Shard()
    assert old.engine.code(old.root, REPLAY) == b""
    new = Shard({b"\x0c" * 20: bytes([REPLAY_OPCODE])}, rules_version=2)
    made = new.begin()
    assert new.send(made, 0, b"\x0c" * 20).status == 0


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("length", [2**62, 2**63, 2**256 - 1])
def test_replay_contract_reverts_on_an_invalid_length_field_in_its_input(engine, length):
    shard = Shard(engine=engine, rules_version=2)
    data = encode(["uint256"] * 5, [CHAIN_ID, 0, 128, 128, length])
    assert shard.send(shard.begin(), 0, REPLAY, data=data, gas=3_000_000).status == 0


def test_deeply_nested_witness_or_block_is_rejected_with_little_memory():
    witness = b""
    for _ in range(5000):
        witness = encode_list(witness)
    tracemalloc.start()
    try:
        with pytest.raises(BadWitness):
            replay(CHAIN_ID, GAS, bytes(32), b"", encode_list(b"\x80" + witness))
        with pytest.raises(InvalidTransaction, match="block: got 1 items"):
            PostedBlock.decode(witness)
        assert tracemalloc.get_traced_memory()[1] < 1_000_000
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("engine", ENGINES)
def test_failed_call_to_the_replay_contract_returns_no_revert_data(engine):
    """An error message from a library could differ between nodes."""
    # calls Replay without input, and logs as many bytes as it returned
    caller = b"\x5f" * 5 + b"\x73" + REPLAY + b"\x5a\xf1\x3d\x5f\xa0"
    shard = Shard({CALLED: caller}, engine=engine, rules_version=2)
    assert [log.data for log in shard.send(shard.begin(), 0, CALLED).logs] == [b""]


def test_memory_error_propagates_instead_of_invalidating_the_block(ledger, block, monkeypatch):
    witness = ledger.witness(1, block.encode())
    monkeypatch.setattr(PostedBlock, "decode", Mock(side_effect=MemoryError))
    with pytest.raises(MemoryError):
        run(ledger, block, witness)


def test_storing_a_contracts_code_costs_no_gas():
    lab = Lab()
    lab.block(deposits=[credit(0)])
    deploys_4_kib = lab.transaction(0, None, data=bytes.fromhex("6110005ff3"), gas=60_000)
    data = PostedBlock(lab.world.time, address(0), (), (deploys_4_kib,)).encode()
    assert [outcome.status for outcome in lab.ledger.judge(lab.ledger.head + 1, data, lambda read: None).result.outcomes] == [1]

"""An observer learns which values of its block a contract reads."""

import pytest

from primitives.errors import Interrupted
from primitives.evm.opcodes import Op
from shard.engine.fast.frames import OutermostCall, PlainContext
from shard.engine.native.host import Counts, Inputs, encode_block, run_message
from shard.engine.native.loading.known_answers import CONTRACT, GAS, new_state

VARYING = [Op.TIMESTAMP, Op.NUMBER, Op.PREVRANDAO, Op.BASEFEE, Op.GASPRICE]


def run(code, observer):
    state = new_state()
    message = OutermostCall(GAS, CONTRACT, CONTRACT, 0, b"", code)
    return run_message(Inputs(state, message, PlainContext(0, CONTRACT), encode_block(state), on_block_read=observer), Counts())


def test_each_value_is_reported_once_per_message_and_changes_no_result():
    sums = bytes(each for opcode in [*VARYING, Op.CHAINID, Op.COINBASE] * 3 for each in (opcode, Op.ADD))
    code = bytes([Op.PUSH0]) + sums + bytes.fromhex("5f5260205ff3")
    for _ in range(2):
        reads = []
        assert run(code, reads.append) == run(code, None)
        assert [(read.opcode, read.address) for read in reads] == [(opcode, CONTRACT) for opcode in VARYING]


@pytest.mark.parametrize("opcode", [Op.TIMESTAMP, Op.BALANCE])
def test_exception_of_the_observer_ends_the_message_and_hides_no_later_read(opcode):
    def interrupt(read):
        raise Interrupted("enough")

    code = bytes([Op.PUSH1, 0x77, opcode])
    with pytest.raises(Interrupted):
        run(code, interrupt)
    reads = []
    assert run(code, reads.append) == run(code, None)
    assert [read.opcode for read in reads] == [opcode]


def test_each_account_whose_balance_is_read_is_reported_once():
    accesses = [(0x77, Op.EXTCODEHASH), (0x77, Op.BALANCE), (0x78, Op.EXTCODEHASH), (0x79, Op.BALANCE), (0x77, Op.BALANCE)]
    sums = bytes(each for address, opcode in accesses for each in (Op.PUSH1, address, opcode, Op.ADD))
    code = bytes([Op.SELFBALANCE]) + sums + bytes.fromhex("5f5260205ff3")
    reads = []
    assert run(code, reads.append) == run(code, None)
    assert [(read.opcode, int.from_bytes(read.address)) for read in reads] == [(Op.BALANCE, 0x77), (Op.BALANCE, 0x79)]

"""The engines, the client and the explorer agree with every entry of `FORKS`. A new fork is tested here without any change."""

import json
import re

import pytest

from node.explorer.site import FOLDER
from primitives.evm.opcodes import Op
from primitives.forks import AMSTERDAM, FORKS, OSAKA, PRAGUE, genesis_times
from shard.engine import precompiles
from shard.engine.reference.computation import ShardComputation
from shard.views import AccountOverride, TraceConfig
from shardnet.client.gas import rules_of
from tests.shard.engine.fast.both import Both, no_meter, request
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.fast.random_programs import LATER_PRECOMPILES

TARGET = b"\xe7" * 20
ENDINGS = (Op.STOP, Op.RETURN, Op.REVERT, Op.SELFDESTRUCT, Op.JUMP, Op.ACCOUNTS, Op.REPLAY)
"""The instructions after which no other one runs here."""
DEEP = (Op.DUPN, Op.SWAPN, Op.EXCHANGE)
"""The instructions whose stack use depends on the next byte."""
RETURN_TOP = bytes.fromhex("5f5260205ff3")

each_fork = pytest.mark.parametrize("fork", FORKS, ids=lambda fork: fork.name)


def engines(fork):
    return Both({}, fast_engine=NativeEngine, rules_version=3, **genesis_times(fork))


def with_code(code):
    return {"overrides": (AccountOverride(TARGET, code=code),)}


def test_released_forks_gain_no_opcode_and_no_precompile():
    sizes = [(len(fork.instructions), len(fork.precompiles)) for fork in (PRAGUE, OSAKA, AMSTERDAM)]
    assert sizes == [(150, 17), (151, 18), (155, 18)], "a change of a released fork must be a new entry of FORKS"


def test_every_opcode_belongs_to_a_fork():
    assert {*Op, *ShardComputation.opcodes} - {Op.INVALID} == FORKS[-1].instructions.keys()


def test_every_implemented_precompile_belongs_to_a_fork():
    assert precompiles._IMPLEMENTATIONS.keys() == {spec.variant or spec.name for fork in FORKS for spec in fork.precompiles.values()}


@each_fork
def test_each_instruction_has_its_stack_use_and_the_same_price_and_result_on_both_engines(fork):
    both = engines(fork)
    shard = both.reference
    for opcode, instruction in fork.instructions.items():
        code = with_code(b"\x5f" * instruction.inputs + bytes([opcode]) + bytes(33))
        # The call fails if the gas differs. The trace shows py-evm's stack.
        both.call(TARGET, **code)
        trace = shard.engine.trace_call(shard.root, shard.context(), request(TARGET, **code), TraceConfig(), no_meter)
        steps = [step for step in json.loads(trace)["structLogs"] if step["depth"] == 1][instruction.inputs :]
        assert opcode in (*ENDINGS, *DEEP) or len(steps[1]["stack"]) == instruction.outputs, hex(opcode)
        operands = b"".join(bytes([Op.PUSH1, 3 + index]) for index in range(instruction.inputs))
        both.call(TARGET, **with_code(operands + bytes([opcode]) + RETURN_TOP))
        if instruction.inputs:
            short = with_code(b"\x5f" * (instruction.inputs - 1) + bytes([opcode]))
            assert both.call(TARGET, **short).error == "stack underflow"


@each_fork
def test_every_other_opcode_is_invalid(fork):
    both = engines(fork)
    invalid = both.call(TARGET, **with_code(bytes([Op.INVALID]))).error
    for opcode in range(256) - fork.instructions.keys():
        assert both.call(TARGET, **with_code(b"\x5f" * 20 + bytes([opcode, 0x80]))).error == invalid, hex(opcode)


@each_fork
def test_transfer_to_a_precompile_runs_it_only_in_forks_that_have_it(fork):
    both = engines(fork)
    plain = both.mine(b"\xee" * 20, value=1).gas_used
    for address in FORKS[-1].precompiles:
        gas_used = both.mine(address, value=1).gas_used
        assert address in fork.precompiles or gas_used == plain


@each_fork
@pytest.mark.parametrize("address", LATER_PRECOMPILES, ids=lambda address: hex(int.from_bytes(address)))
def test_contract_reaches_a_later_precompile_only_in_forks_that_have_it(fork, address):
    both = engines(fork)
    gas_used = both.call(TARGET, **with_code(bytes.fromhex(f"5f5f5f5f73{address.hex()}5afa") + RETURN_TOP)).gas_used
    to_nobody = both.call(TARGET, **with_code(bytes.fromhex(f"5f5f5f5f73{'ee' * 20}5afa") + RETURN_TOP)).gas_used
    assert (gas_used != to_nobody) == (address in fork.precompiles)


@each_fork
def test_client_recognizes_the_prices_of_each_fork_from_its_blocks(fork):
    block = {"gasLimit": "0x1", **({"evmSlotNumber": "0x0"} if Op.SLOTNUM in fork.instructions else {})}
    assert rules_of(block).prices is fork.prices, "give the fork's blocks a field by which rules_of and this test recognize it"


def test_explorer_knows_every_precompile():
    source = (FOLDER / "lib/contracts.js").read_text()
    ranges = re.findall(r"\[(0x\w+)n, (0x\w+)n\]", re.search("PRECOMPILE_RANGES = .*", source)[0])
    known = {address for first, last in ranges for address in range(int(first, 16), int(last, 16) + 1)}
    assert known == {spec.address for spec in FORKS[-1].precompiles.values()}, "update PRECOMPILE_RANGES in contracts.js"

"""Fast versions of EXTCODESIZE and of the call instructions that transfer no value. py-evm executes all other calls.

Each function takes the call frame and its remaining gas. The result of a call is 1 for success and 0 for failure.
"""

from __future__ import annotations

from typing import Any

from eth.constants import STACK_DEPTH_LIMIT
from eth.exceptions import OutOfGas, VMError
from eth.vm.opcode_values import CALL, DELEGATECALL, STATICCALL

from shard.engine.fast.frames import InnerCall
from shard.engine.fast.steps import by_library, grow
from shard.engine.state.account import DELEGATION_PREFIX

LOGS_COPIED_MAX = 32
"""Maximum number of logs that a finished frame copies to its caller. Copying more at every depth would take quadratic time."""
_COLD_ACCOUNT_GAS = 2600
_WARM_ACCOUNT_GAS = 100
_ADDRESS_MASK = 2**160 - 1


def code_size(frame: Any, gas: int, word: int) -> tuple[int, int]:
    """Execute EXTCODESIZE. Return the gas left and the size."""
    if frame.meter is not None:
        frame.meter()
    address = (word & _ADDRESS_MASK).to_bytes(20)
    gas -= _WARM_ACCOUNT_GAS if address in frame.accounts.warm_addresses else _first_access_gas(frame, address)
    if gas < 0:
        raise OutOfGas
    return gas, len(frame.accounts.get_code(address))


def _first_access_gas(frame: Any, address: bytes) -> int:
    """Return the price of accessing an account for the first time, and mark it as warm. Precompiles are always warm (EIP-2929)."""
    if address in frame.state.fork.precompiles:
        return _WARM_ACCOUNT_GAS
    frame.accounts.mark_address_warm(address)
    return _COLD_ACCOUNT_GAS


def call(frame: Any, gas: int, limit: int, to: int, value: int, start: int, size: int, out: int, out_size: int) -> tuple[int, int]:
    """Execute CALL. Return the gas left and the result."""
    result = (
        None
        if value
        else _call_contract(frame=frame, gas=gas, opcode=CALL, limit=limit, to=to, start=start, size=size, out=out, out_size=out_size)
    )
    return result or by_library(frame, gas, CALL, (limit, to, value, start, size, out, out_size))


def static_call(frame: Any, gas: int, limit: int, to: int, start: int, size: int, out: int, out_size: int) -> tuple[int, int]:
    """Execute STATICCALL. Return the gas left and the result."""
    result = _call_contract(frame=frame, gas=gas, opcode=STATICCALL, limit=limit, to=to, start=start, size=size, out=out, out_size=out_size)
    return result or by_library(frame, gas, STATICCALL, (limit, to, start, size, out, out_size))


def delegate_call(frame: Any, gas: int, limit: int, to: int, start: int, size: int, out: int, out_size: int) -> tuple[int, int]:
    """Execute DELEGATECALL. Return the gas left and the result."""
    result = _call_contract(
        frame=frame, gas=gas, opcode=DELEGATECALL, limit=limit, to=to, start=start, size=size, out=out, out_size=out_size
    )
    return result or by_library(frame, gas, DELEGATECALL, (limit, to, start, size, out, out_size))


def _call_contract(
    frame: Any, gas: int, opcode: int, limit: int, to: int, start: int, size: int, out: int, out_size: int
) -> tuple[int, int] | None:
    """Fast path for an ordinary call to a contract. Return the gas left and the result.

    Return None, with no effect, if the call needs the general path. Examples are calls to precompiles and calls that may fail early.
    """
    memory = frame.memory
    accounts = frame.accounts
    outer = frame.msg
    end = start + size if size else 0
    if out_size and out + out_size > end:
        end = out + out_size
    words = (end + 31) >> 5
    # A frame that cannot pay for the callee's account must not read it, because a witness need not contain that account.
    if gas < _COLD_ACCOUNT_GAS + 3 * words + (words * words >> 9) or outer.depth >= STACK_DEPTH_LIMIT or frame.is_traced:
        return None
    address = (to & _ADDRESS_MASK).to_bytes(20)
    code = accounts.get_code(address)
    if not code or code[0] == DELEGATION_PREFIX[0] or address in frame.state.precompiles:
        return None
    if end > len(memory):
        gas = grow(memory, gas, end)
    gas -= _WARM_ACCOUNT_GAS if address in accounts.warm_addresses else _first_access_gas(frame, address)
    # The caller keeps at least a 64th of its gas (EIP-150).
    given = gas - (gas >> 6)
    if limit < given:
        given = limit
    data = bytes(memory[start : start + size])
    is_static = outer.is_static or opcode == STATICCALL
    if opcode == DELEGATECALL:
        message = InnerCall(
            gas=given,
            to=frame.here,
            sender=outer.sender,
            value=outer.value,
            data=data,
            code=code,
            code_address=address,
            depth=outer.depth + 1,
            is_static=is_static,
        )
    else:
        message = InnerCall(
            gas=given,
            to=address,
            sender=frame.here,
            value=0,
            data=data,
            code=code,
            code_address=address,
            depth=outer.depth + 1,
            is_static=is_static,
        )
    frame._gas_meter.gas_remaining = gas - given
    child = _run_child(frame, message)
    if out_size:
        output = frame.return_data[:out_size]
        memory[out : out + len(output)] = output
    return gas - given + child._gas_meter.gas_remaining, 1 if child._error is None else 0


def _run_child(frame: Any, message: InnerCall) -> Any:
    """Run a message in a new frame, and merge the new frame's effects and return data into `frame`. Return the finished frame."""
    state = frame.state
    accounts = frame.accounts
    snapshot = accounts.snapshot()
    child = type(frame)(state, message, frame.transaction_context)
    child.contracts_created = frame.contracts_created
    try:
        child.run(state.programs)
    except VMError as error:
        child.fail(error)
        accounts.revert(snapshot)
    if child._error is not None or child.has_effects or len(child._log_entries) > LOGS_COPIED_MAX:
        frame.add_child_computation(child)
        return child
    # The child leaves only logs and a refund. They become the caller's own, because they are lost exactly if the caller fails.
    frame._log_entries += child._log_entries
    frame._gas_meter.gas_refunded += child._gas_meter.gas_refunded
    frame.return_data = child._output
    state.out_of_gas_depth = None
    frame._note_call(child)
    if state.tracks_spare_gas:
        frame.note_gas_for(child)
    return child

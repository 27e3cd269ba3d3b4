"""The instructions for storage (EIP-2200, EIP-2929, EIP-3529, EIP-8038) and transient storage (EIP-1153)."""

from __future__ import annotations

from shard.engine.native.machine.journal import set_slot, warm_slot
from shard.engine.native.machine.layout import PRICES, REGISTERS
from shard.engine.native.machine.records import Frame, Slot, Storage
from shard.engine.native.machine.stack import drop, operand, replace
from shard.engine.native.machine.state_gas import pay_state_gas, refill_state_gas
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask, find_slot, lacks_code, look_up_slot
from shard.engine.native.subset import Word


def load(frame: Frame) -> Step:
    """Run SLOAD."""
    if lacks_code(frame.here):
        return ask(Step.READ_CODE, frame.here.at)
    slot = find_slot(frame.here.storage.at, operand(frame, 0))
    slot.is_accessed = True
    if not slot.is_read:
        return ask(Step.READ_SLOT, slot.at)
    frame.gas -= PRICES.warm_access if slot.is_warm else PRICES.cold_slot
    if frame.gas < 0:
        return Step.OUT_OF_GAS
    warm_slot(slot)
    return replace(frame, 1, slot.value)


def store(frame: Frame) -> Step:
    """Run SSTORE."""
    if frame.is_static:
        return Step.WRITE_PROTECTION
    if frame.gas < PRICES.store_reserve:
        return Step.OUT_OF_GAS
    if lacks_code(frame.here):
        return ask(Step.READ_CODE, frame.here.at)
    slot = find_slot(frame.here.storage.at, operand(frame, 0))
    if not slot.is_read:
        return ask(Step.READ_SLOT, slot.at)
    frame.spare_gas = min(frame.spare_gas, frame.gas - PRICES.store_reserve)
    value = operand(frame, 1)
    is_change = value != slot.value
    is_new = is_change and not slot.value and not slot.original
    frame.gas -= _first_change_price(slot) if is_change and slot.value == slot.original else PRICES.warm_access
    if frame.gas < 0:
        return Step.OUT_OF_GAS
    if is_change:
        REGISTERS.refund += _refund(slot, value)
        set_slot(slot, value)
        _list_as_changed(slot)
    # As in py-evm, a cold slot is paid for last. So it counts as changed even if the gas ends here.
    slot.is_accessed = True
    if not slot.is_warm:
        frame.gas -= PRICES.store_cold
        warm_slot(slot)
    if frame.gas < 0:
        return Step.OUT_OF_GAS
    if is_new and not pay_state_gas(frame, PRICES.slot_state):
        return Step.OUT_OF_GAS
    if is_change and not value and not slot.original:
        refill_state_gas(frame, PRICES.slot_state)
    return drop(frame, 2)


def _first_change_price(slot: Slot) -> int:
    return PRICES.store_again if slot.original else PRICES.store_new


def _refund(slot: Slot, value: Word) -> int:
    """Return the refund for changing a slot to `value`. It is negative if the change takes back an earlier refund."""
    refund = 0
    if slot.original and not value:
        refund += PRICES.clear_refund
    if slot.original and not slot.value:
        refund -= PRICES.clear_refund
    if value == slot.original:
        refund += _first_change_price(slot) - PRICES.warm_access
    return refund


def _list_as_changed(slot: Slot) -> None:
    if not slot.is_changed:
        storage = Storage(slot.owner)
        slot.is_changed = True
        slot.next_changed = storage.last_changed
        storage.last_changed = slot


def load_transient(frame: Frame) -> Step:
    """Run TLOAD."""
    slot = look_up_slot(frame.here.at, operand(frame, 0))
    return replace(frame, 1, slot.value if slot.at else Word(0))


def store_transient(frame: Frame) -> Step:
    """Run TSTORE."""
    if frame.is_static:
        return Step.WRITE_PROTECTION
    # A zero in a slot that was never set needs no entry.
    if operand(frame, 1) or look_up_slot(frame.here.at, operand(frame, 0)).at:
        set_slot(find_slot(frame.here.at, operand(frame, 0)), operand(frame, 1))
    return drop(frame, 2)

"""The optional fields of a struct log, as geth, anvil and Hardhat 2 write them. Each field is JSON with a leading comma, or empty."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from eth.exceptions import Revert, VMError

from shard.engine.reference.tracing.errors import geth_error
from shard.views import StepFormat

WORD_BYTES = 32


def _strings(items: list[str], prefix: str = "") -> str:
    return f'["{prefix}' + f'","{prefix}'.join(items) + '"]' if items else "[]"


def _words(memory: bytearray) -> list[str]:
    return memory.hex(" ", WORD_BYTES).split()


class GethFields:
    """Writes the fields as the execution API specification does. Most empty fields are omitted."""

    prevrandao = "PREVRANDAO"
    """Name of opcode 0x44."""
    repeats_storage = False
    """True if every struct log has `storage`. Otherwise only those of SLOAD and SSTORE have it."""
    sums_refunds = True
    """True if `refund` is that of the whole transaction. Otherwise it is that of the current frame."""
    counts_creation_gas = False
    """True if the `gasCost` of CREATE and CREATE2 includes the gas for the new frame, as that of a call always does."""
    shows_attempt = False
    """True if a step that halts its frame shows the gas and the slot that it asked for. Otherwise it costs 0 and has no `storage`."""

    def shows_stop(self, *, has_code: bool, is_creation: bool, is_first: bool) -> bool:
        """Return whether a STOP gets a struct log. A frame without code runs one too. `is_first` is true for the trace's first step."""
        return has_code

    def refund(self, gas: int) -> str:
        return f',"refund":{gas}' if gas else ""

    def stack(self, words: Iterable[int]) -> str:
        return ',"stack":' + _strings([*map(hex, words)])

    def memory(self, memory: bytearray) -> str:
        return ',"memory":' + _strings(_words(memory), "0x") if memory else ""

    def return_data(self, data: bytes) -> str:
        return f',"returnData":"0x{data.hex()}"' if data else ""

    def storage(self, slots: Mapping[int, int]) -> str:
        return ',"storage":{' + ",".join(f'"0x{slot:064x}":"0x{word:064x}"' for slot, word in slots.items()) + "}"

    def error(self, error: VMError) -> str:
        return "" if isinstance(error, Revert) else f',"error":"{geth_error(type(error).__name__)}"'

    def return_value(self, output: bytes) -> str:
        """Return the value of the whole trace's field `returnValue`."""
        return "0x" + output.hex()


class AnvilFields(GethFields):
    """Writes the fields as anvil and Hardhat 3 do. Empty fields are present."""

    prevrandao = "DIFFICULTY"
    sums_refunds = False
    shows_attempt = True
    counts_creation_gas = True

    def shows_stop(self, *, has_code: bool, is_creation: bool, is_first: bool) -> bool:
        return has_code or is_creation

    def refund(self, gas: int) -> str:
        return f',"refund":{max(0, gas)}'

    def memory(self, memory: bytearray) -> str:
        return ',"memory":' + _strings(_words(memory), "0x")

    def return_data(self, data: bytes) -> str:
        return f',"returnData":"0x{data.hex()}"'


class Hardhat2Fields(GethFields):
    """Writes the fields as Hardhat 2 does. Words have 64 digits and no `0x`."""

    prevrandao = "DIFFICULTY"
    repeats_storage = True
    shows_attempt = True
    counts_creation_gas = True

    def shows_stop(self, *, has_code: bool, is_creation: bool, is_first: bool) -> bool:
        return (has_code or is_creation) and not is_first

    def refund(self, gas: int) -> str:
        return ""

    def stack(self, words: Iterable[int]) -> str:
        return ',"stack":' + _strings([f"{word:064x}" for word in words])

    def memory(self, memory: bytearray) -> str:
        return ',"memory":' + _strings(_words(memory))

    def return_data(self, data: bytes) -> str:
        return ""

    def storage(self, slots: Mapping[int, int]) -> str:
        return ',"storage":{' + ",".join(f'"{slot:064x}":"{word:064x}"' for slot, word in slots.items()) + "}"

    def error(self, error: VMError) -> str:
        return ""

    def return_value(self, output: bytes) -> str:
        return "0x" + output.hex() if output else ""


FIELDS: dict[StepFormat, GethFields] = {"geth": GethFields(), "anvil": AnvilFields(), "hardhat2": Hardhat2Fields()}

"""erc7562Tracer: the state and opcodes that a validation uses, following geth's tracer."""

from shard.views import AccountOverride, big
from tests.shard.engine.tracing.support import LOGGING, LOGGING_CODE, Chain, call

ACCOUNT = b"\x71" * 20
OTHER = b"\x72" * 20
CODE = bytes.fromhex(
    "600154"
    + "600154"
    + "50"
    + "6007600155"
    + "600154"
    + "50"  # SLOAD 1 twice, SSTORE 1, SLOAD 1
    + "6009600255"
    + "600254"
    + "50"  # SSTORE 2, SLOAD 2
    + "60055c50"
    + "600160055d"  # TLOAD 5, TSTORE 5
    + "73"
    + OTHER.hex()
    + "3b15"
    + "50"  # EXTCODESIZE ISZERO
    + "73"
    + OTHER.hex()
    + "3f50"  # EXTCODEHASH
    + "5a50"  # GAS that is not followed by a call
    + "602a5f52"
    + "60205f2050"  # KECCAK256 of a word
    + "42"
    + "50"  # TIMESTAMP
    + call("f1", LOGGING, value=True)
    + call("f1", OTHER, value=True, gas="6010")
    + "00"
)


def word(value: int) -> str:
    return f"0x{value:064x}"


def test_erc_7562_trace_matches_the_geth_format() -> None:
    overrides = (AccountOverride(ACCOUNT, balance=big(9), code=CODE), AccountOverride(OTHER, code=bytes.fromhex("5b600056")))
    traced = Chain().trace_call(ACCOUNT, tracer="erc7562Tracer", overrides=overrides)
    assert traced["accessedSlots"] == {
        "reads": {word(1): [word(0)]},
        "writes": {word(1): 1, word(2): 1},
        "transientReads": {word(5): 1},
        "transientWrites": {word(5): 1},
    }
    assert traced["extCodeAccessInfo"] == ["0x" + OTHER.hex()], "the check for code alone is allowed"
    assert traced["contractSize"] == {
        "0x" + OTHER.hex(): {"contractSize": 4, "opcode": 0x3B},
        "0x" + LOGGING.hex(): {"contractSize": len(LOGGING_CODE), "opcode": 0xF1},
    }
    assert traced["usedOpcodes"] == {
        "0x0": 1,
        "0x20": 1,
        "0x3b": 1,
        "0x3f": 1,
        "0x42": 1,
        "0x52": 1,
        "0x54": 4,
        "0x55": 2,
        "0x5a": 1,
        "0x5c": 1,
        "0x5d": 1,
        "0xf1": 2,
    }
    assert traced["keccak"] == [word(42)]
    inner, endless = traced["calls"]
    assert (traced["outOfGas"], inner["outOfGas"], endless["outOfGas"]) == (False, False, True)
    assert inner["accessedSlots"]["reads"] == {word(2): [word(9)]}
    assert "keccak" not in inner


def test_erc_7562_tracer_omits_ignored_opcodes() -> None:
    overrides = (AccountOverride(ACCOUNT, code=bytes.fromhex("4250")),)
    traced = Chain().trace_call(ACCOUNT, tracer="erc7562Tracer", overrides=overrides, ignored_opcodes=(0x42,))
    assert traced["usedOpcodes"] == {"0x50": 1, "0x0": 1}

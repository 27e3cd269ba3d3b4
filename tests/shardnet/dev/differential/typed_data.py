"""Draws EIP-712 data with valid values, and sometimes with a missing, surplus or mistyped one."""

from random import Random
from typing import Any

from tests.shardnet.dev.differential.contracts import STORE, word

_VALUES: dict[str, list[Any]] = {
    "uint256": [0, 7, "12", "0x10", str(2**200)],
    "uint8": [255],
    "int16": [-5, "-5", 5],
    "bool": [True, False],
    "address": [STORE],
    "string": ["", "text", "0x12", "grüße"],
    "bytes": ["0x", "0x1234"],
    "bytes32": [word(3)],
    "bytes4": ["0x12345678"],
    "uint8[]": [[], [1, 2]],
    "string[2]": [["a", "b"]],
    "uint8[][]": [[[1], []]],
    "Part": [{"size": 1}],
    "Part[]": [[], [{"size": 2}]],
}
_WRONG = [None, 256, -1, "text", "false", "0x12", [1], {}, True]
_DOMAIN = [("name", "string", "Shop"), ("version", "string", "1"), ("chainId", "uint256", 31337), ("verifyingContract", "address", STORE)]


def draw_typed_data(draw: Random) -> dict[str, Any]:
    """Return the second argument of eth_signTypedData_v4."""
    kinds = {f"field{index}": kind for index, kind in enumerate(draw.sample(list(_VALUES), draw.randint(1, 3)))}
    message = {name: draw.choice(_VALUES[kind]) for name, kind in kinds.items()}
    match draw.randrange(8):
        case 0:
            del message["field0"]
        case 1:
            message["surplus"] = 1
        case 2:
            message["field0"] = draw.choice(_WRONG)
    domain = _DOMAIN[: draw.randint(1, len(_DOMAIN))]
    types = {
        "EIP712Domain": [{"name": name, "type": kind} for name, kind, _ in domain],
        "Order": [{"name": name, "type": kind} for name, kind in kinds.items()],
        "Part": [{"name": "size", "type": "uint8"}],
    }
    return {"types": types, "primaryType": "Order", "domain": {name: value for name, _, value in domain}, "message": message}

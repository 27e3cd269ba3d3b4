"""Parses block overrides, which replace header fields for a simulated call."""

from __future__ import annotations

from node.rpc.errors import invalid_params
from node.rpc.params.forms import check_fields, parse_address, parse_data, parse_options, parse_quantity
from shard.views import Big, BlockOverride, big

_NAMES = {"coinbase": "feeRecipient", "random": "prevRandao", "baseFee": "baseFeePerGas", "timestamp": "time"}
"""Maps the other field names that anvil takes, most of them geth's former ones, to geth's current names."""
_FIELDS = (
    "number",
    "time",
    "gasLimit",
    "feeRecipient",
    "prevRandao",
    "baseFeePerGas",
    "blobBaseFee",
    "beaconRoot",
    "difficulty",
    "withdrawals",
)
"""All accepted override fields."""
_WORD_BYTES = 32


def parse_block_override(value: object, where: str, is_simulation: bool = False) -> BlockOverride:
    """Parse a call's block overrides. Null fields count as absent. Only eth_simulateV1 may override `beaconRoot`."""
    if value is None:
        return BlockOverride()
    fields = parse_options(value, where)
    for other, name in _NAMES.items():
        if other in fields and fields.get(name, fields[other]) != fields[other]:
            raise invalid_params(f"invalid {where}: {other} and {name} name the same field, so give only one")
    given = {_NAMES.get(name, name): field for name, field in fields.items()}
    check_fields(given, _FIELDS, where)
    if "difficulty" in given and parse_quantity(given["difficulty"], f"{where}, field difficulty"):
        raise invalid_params(f"invalid {where}, field difficulty: it is always 0 under proof of stake, so override prevRandao instead")
    if given.get("withdrawals") or ("withdrawals" in given and not is_simulation):  # Shards have none.
        raise invalid_params(f"invalid {where}, field withdrawals: overriding this field is not supported")
    if "beaconRoot" in given and not is_simulation:
        raise invalid_params(f"invalid {where}, field beaconRoot: only eth_simulateV1 can override it")

    def number(name: str) -> int | None:
        return parse_quantity(given[name], f"{where}, field {name}", 64) if name in given else None

    def wei(name: str) -> Big | None:
        return big(parse_quantity(given[name], f"{where}, field {name}")) if name in given else None

    def word(name: str) -> bytes | None:
        return _word(given[name], f"{where}, field {name}") if name in given else None

    return BlockOverride(
        number=number("number"),
        timestamp=number("time"),
        gas_limit=number("gasLimit"),
        coinbase=parse_address(given["feeRecipient"], f"{where}, field feeRecipient") if "feeRecipient" in given else None,
        base_fee=wei("baseFeePerGas"),
        blob_base_fee=wei("blobBaseFee"),
        prev_randao=word("prevRandao"),
        beacon_root=word("beaconRoot"),
    )


def _word(value: object, where: str) -> bytes:
    """Parse a 32-byte word from hex, with or without leading zeros. The Ethereum JSON-RPC specification uses both forms."""
    if isinstance(value, str) and len(value) == 2 + 2 * _WORD_BYTES:
        return parse_data(value, where, _WORD_BYTES)
    return parse_quantity(value, where).to_bytes(_WORD_BYTES, "big")

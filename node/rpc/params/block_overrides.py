"""Parses block overrides, which replace header fields for a simulated call."""

from __future__ import annotations

from node.rpc.errors import invalid_params
from node.rpc.params.forms import parse_address, parse_data, parse_options, parse_quantity
from shard.views import BlockOverride, big

_NAMES = {"coinbase": "feeRecipient", "random": "prevRandao", "baseFee": "baseFeePerGas"}
"""Maps geth's former field names, which Foundry still sends, to the current ones."""
_UNSUPPORTED = ("withdrawals", "blobBaseFee")
"""Override fields that must be empty, because shards have no withdrawals or blobs."""
_FIELDS = ("number", "time", "gasLimit", "feeRecipient", "prevRandao", "baseFeePerGas", "beaconRoot", "difficulty", *_UNSUPPORTED)
"""All accepted override fields. `difficulty` is ignored, as in geth: it is always 0 under proof of stake."""
_WORD_BYTES = 32


def parse_block_override(value: object, where: str, is_simulation: bool = False) -> BlockOverride:
    """Parse a call's block overrides. Null fields count as absent. Only eth_simulateV1 may override `beaconRoot`."""
    if value is None:
        return BlockOverride()
    given = {_NAMES.get(name, name): field for name, field in parse_options(value, where).items()}
    for name in given.keys() - set(_FIELDS):
        raise invalid_params(f"invalid {where}: unknown field {name[:40]}, want one of {', '.join(sorted(_FIELDS))}")
    for name in _UNSUPPORTED:
        if given.get(name):
            raise invalid_params(f"invalid {where}, field {name}: overriding this field is not supported")
    if "beaconRoot" in given and not is_simulation:
        raise invalid_params(f"invalid {where}, field beaconRoot: only eth_simulateV1 can override it")

    def number(name: str) -> int | None:
        return parse_quantity(given[name], f"{where}, field {name}", 64) if name in given else None

    def word(name: str) -> bytes | None:
        return _word(given[name], f"{where}, field {name}") if name in given else None

    return BlockOverride(
        number=number("number"),
        timestamp=number("time"),
        gas_limit=number("gasLimit"),
        coinbase=parse_address(given["feeRecipient"], f"{where}, field feeRecipient") if "feeRecipient" in given else None,
        base_fee=big(parse_quantity(given["baseFeePerGas"], f"{where}, field baseFeePerGas")) if "baseFeePerGas" in given else None,
        prev_randao=word("prevRandao"),
        beacon_root=word("beaconRoot"),
    )


def _word(value: object, where: str) -> bytes:
    """Parse a 32-byte word from hex, with or without leading zeros. The Ethereum JSON-RPC specification uses both forms."""
    if isinstance(value, str) and len(value) == 2 + 2 * _WORD_BYTES:
        return parse_data(value, where, _WORD_BYTES)
    return parse_quantity(value, where).to_bytes(_WORD_BYTES, "big")

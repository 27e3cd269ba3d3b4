"""Complete results of the beacon chain's methods, for fake nodes. Keyword arguments replace fields, by their JSON names."""

from node.rpc.methods.tables import table_json
from primitives.parameters import Parameters

ROOT = "0x" + "00" * 32


def parameters_result(parameters=None, **fields):
    """Return a result of `beacon_getParameters` without block versions. `parameters` defaults to those of protocol version 1."""
    return {"genesisRoot": ROOT, "genesisTimestamp": "0x0"} | table_json((parameters or Parameters()).model_dump()) | fields


def head_result(**fields):
    """Return a result of `beacon_getHead`."""
    numbers = dict.fromkeys(("number", "epoch", "view", "timestamp", "proposer"), "0x0")
    return numbers | dict.fromkeys(("hash", "parentRoot", "stateRoot"), ROOT) | {"crosslinks": []} | fields

"""Complete results of the methods that describe a network, for fake nodes. Keyword arguments replace fields, by their JSON names."""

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


def network_result(first_chain_id):
    """Return a result of `shard_getNetwork` for a network with one shard."""
    block = {"number": "0x0", "hash": ROOT}
    shard = {"shard": "0x0", "chainId": hex(first_chain_id), "endpoint": "/shard/0", "hosted": True, "committee": ["0x0"]}
    shard |= {"latest": block, "safe": block, "finalized": block, "baseFeePerGas": "0x7", "pool": {"pending": "0x0", "queued": "0x0"}}
    beacon = {"chain": "0x1", "chainId": hex(first_chain_id + 1), "endpoint": "/beacon", "head": block, "epoch": "0x0", "committee": []}
    return {"genesisRoot": ROOT, "shardCount": "0x1", "ready": True, "peers": "0x0", "beacon": beacon, "shards": [shard]}

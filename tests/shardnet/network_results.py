"""Complete results of the methods that describe the network, for fake nodes. Keyword arguments replace fields, by their JSON names."""

from tests.shardnet.beacon_results import ROOT

BLOCK = {"number": "0x0", "hash": ROOT}


def network_result(chain_ids=(1, 2), **fields):
    """Return a result of `shard_getNetwork` with one shard for each chain id."""
    state = {"hosted": True, "committee": [], "latest": BLOCK, "safe": BLOCK, "finalized": BLOCK, "baseFeePerGas": "0x7", "pool": None}
    shards = [{"shard": hex(shard), "chainId": hex(id), "endpoint": f"/shard/{shard}"} | state for shard, id in enumerate(chain_ids)]
    count = hex(len(shards))
    beacon = {"chain": count, "chainId": "0x0", "endpoint": "/beacon", "head": BLOCK, "epoch": "0x0", "committee": []}
    return {"genesisRoot": ROOT, "shardCount": count, "ready": True, "peers": "0x0", "beacon": beacon, "shards": shards} | fields


def dropped_result(**fields):
    """Return a result of `shard_getDroppedTransaction`."""
    return {"hash": ROOT, "from": "0x" + "01" * 20, "nonce": "0x0", "reason": "evicted", "message": "no", "replacedBy": None} | fields

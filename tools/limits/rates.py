"""The kinds of peer traffic that have a rate limit, and the labels under which each is counted."""

from __future__ import annotations

from p2p import limits
from p2p.limits import MessageLimit

TRAFFIC = {
    "consensus": "gossip of proposals and votes",
    "transactions": "gossip of transactions",
    "receipts": "gossip of cross-shard messages",
    "heads": "gossip of shards' newest confirmed blocks",
    "operations": "gossip of operations for the beacon chain",
    "status": "requests for a node's heads",
    "blocks_by_range": "requests for a range of blocks",
    "blocks_by_root": "requests for single blocks",
    "certificates_by_view": "requests for certificates",
    "bundle_by_nonce": "requests for cross-shard messages",
    "peers": "requests for the addresses of peers",
    "rpc_call": "forwarded JSON-RPC requests",
    "finality": "certificates sent to a lagging node",
    "ancestry_of": "requests for the ancestors of a block",
    "state_of": "requests for parts of a state",
    "pooled": "requests for pooled transactions",
    "checkpoint_after": "requests for a checkpoint",
    "ping": "pings",
    "greeting": "greetings, which detect restores and copied keys",
    "unknown_request": "requests of an unknown type",
    "streams": "new streams",
    "frames": "gossip frames of all topics",
    "foreign_topics": "gossip of topics that this node has not subscribed to",
    "new_authors": "unknown authors of gossip",
    "connections_per_address": "new connections",
}


def kinds() -> list[MessageLimit]:
    """Return the limit of every kind of traffic."""
    others = [each for each in vars(limits).values() if isinstance(each, MessageLimit)]
    return [*limits.GOSSIP_LIMITS.values(), *limits.REQUEST_LIMITS.values(), *others]


def labels_of(limit: MessageLimit) -> list[str]:
    """Return the labels that `p2p.adapter.guard` can count for a kind."""
    if limit is limits.CONNECTION_LIMIT:
        return [limit.name]
    endings = ["" if limit is limits.AUTHOR_LIMIT else "_rate", "_address_rate"]
    if limit in limits.GOSSIP_LIMITS.values():
        endings.append("_relay_rate")
    if limit.is_paced:
        endings.append("_own_rate")
    if limit.is_blamed and limit in (*limits.REQUEST_LIMITS.values(), limits.PING_LIMIT):
        endings.append("_ask_rate")
    return [limit.name + ending for ending in endings]

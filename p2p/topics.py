"""Gossip topics, one per chain and message kind. Their names contain the genesis root, so that networks never mix."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from primitives.rules import VERSIONS
from primitives.types import Root


class TopicKind(StrEnum):
    """The kinds of message that gossip topics carry."""

    CONSENSUS = "consensus"
    """Topic for one chain's consensus messages, such as proposals, votes and certificates. Its payload is a `ConsensusBatch`."""
    TRANSACTIONS = "transactions"
    """Topic for the user transactions of one shard. Its payload is a `TransactionBatch`."""
    RECEIPTS = "receipts"
    """Topic for the cross-shard receipts that are addressed to one shard. Its payload is a batch of receipts (`Bundle`)."""
    HEADS = "heads"
    """Topic for finalized shard headers (`ShardHead`), which the beacon chain crosslinks. Used from version 2 of the rules on."""
    OPERATIONS = "operations"
    """Topic for operations to include in beacon blocks, such as validators' staking requests. Used from version 2 of the rules on."""


@dataclass(frozen=True, slots=True)
class Topic:
    """A gossip topic, identified by message kind and chain."""

    kind: TopicKind
    chain: int

    def name(self, genesis_root: Root) -> str:
        """Return the topic's name on the wire: `/shardnet/<first 8 bytes of the genesis root>/<kind>/<chain>`."""
        return f"/shardnet/{genesis_root[:8].hex()}/{self.kind}/{self.chain}"


def is_deferrable(topic_name: str) -> bool:
    """Return whether a topic's messages yield to all others on a congested link. Users decide their volume."""
    return topic_name.rpartition("/")[0].endswith((TopicKind.TRANSACTIONS, TopicKind.RECEIPTS))


def topics_of(shard_count: int, rules_version: int) -> tuple[Topic, ...]:
    """Return all gossip topics of a network."""
    consensus = tuple(Topic(TopicKind.CONSENSUS, chain) for chain in range(shard_count + 1))
    shards = tuple(Topic(kind, shard) for kind in (TopicKind.TRANSACTIONS, TopicKind.RECEIPTS) for shard in range(shard_count))
    beacon_kinds = (TopicKind.HEADS, TopicKind.OPERATIONS) if VERSIONS[rules_version].has_sampled_committees else ()
    beacon = tuple(Topic(kind, shard_count) for kind in beacon_kinds)
    return consensus + shards + beacon

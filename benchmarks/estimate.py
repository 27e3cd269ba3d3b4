"""Estimates what a network of any size costs: `python -m benchmarks.estimate` prints the table of docs/reference/performance.md.

Sizes follow from the wire forms (`primitives/blocks.py`, `p2p/messages.py`). Tests compare them with real blocks and simulated networks.
"""

from __future__ import annotations

from consensus.beacon.seats import sizes
from p2p.adapter.router import FEW_PEERS_MAX
from shardnet.cluster.odds import chances_of_bad_committee

VOTE, BATCH, OFFSET = 153, 20, 4
"""Bytes of a vote, of an empty message of consensus, and of a place in a list."""
HEADER = 640
"""Bytes of a shard's header, nearly always."""
ENVELOPE = 250
"""Bytes around each gossip message: author, topic, number and signature."""
CHANNEL_CHANGE = 76
"""Bytes in a crosslink for each channel on which something was sent or taken in."""
COPIES = 2.5
"""Times that a node receives each message if they are too many for the author to bring it to all. Measured with 16 nodes."""

SHOWN = ((4, 1), (8, 2), (16, 4), (64, 8), (100, 16), (128, 32), (250, 4), (1000, 8), (1000, 32))
"""Validators and shards of the table."""


def certificate_bytes(members: int) -> int:
    """Of a certificate of a committee."""
    return 154 + members // 8


def beacon_block_bytes(validators: int, shards: int, channels: int = 0) -> int:
    """Of a beacon block that records every shard, each with `channels` changed entries."""
    links = sum(OFFSET + 84 + HEADER + CHANNEL_CHANGE * channels + certificate_bytes(size) for size in sizes(validators, shards))
    return 213 + certificate_bytes(validators) + links


def beacon_messages(validators: int) -> int:
    """Messages for one beacon block: each validator sends a vote, then a certificate with its second vote, then a certificate."""
    return 3 * validators


def gossip_bytes(validators: int, shards: int) -> int:
    """That a node receives for one beacon block and one block of each shard, without transactions and the shards' own votes."""
    votes = validators * (3 * (BATCH + ENVELOPE) + 2 * VOTE + 2 * (OFFSET + certificate_bytes(validators)))
    heads = shards * (ENVELOPE + 1022 + 144 * shards)
    copies = 1 if validators <= FEW_PEERS_MAX else COPIES
    return round(copies * (votes + heads + beacon_block_bytes(validators, shards)))


def byzantine_at(validators: int, shards: int, chance_max: float) -> int:
    """Most byzantine validators with which a full draw gives a bad committee at most this often."""
    chances = chances_of_bad_committee(validators, shards)
    return next((count for count, chance in enumerate(chances) if chance > chance_max), len(chances))


def main() -> None:
    """Prints the table."""
    columns = (
        "Validators", "Shards", "Beacon block", "Messages per beacon block", "Gossip per beacon block",
        "Byzantine validators, 1 %", "0.01 %",
    )  # fmt: skip
    print(f"| {' | '.join(columns)} |\n|{'---|' * len(columns)}")
    for validators, shards in SHOWN:
        size, gossip = beacon_block_bytes(validators, shards) / 1000, gossip_bytes(validators, shards) / 1000
        bounds = [str(byzantine_at(validators, shards, chance)) for chance in (0.01, 0.0001)]
        cells = f"{validators:,}", str(shards), f"{size:.1f} KB", f"{beacon_messages(validators):,}", f"{gossip:,.0f} KB", *bounds
        print(f"| {' | '.join(cells)} |")


if __name__ == "__main__":
    main()

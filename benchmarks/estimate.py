"""Estimates block size and traffic for any network. `python -m benchmarks.estimate` prints the table for the manual.

The table is docs/reference/performance.md#size-of-a-network. Sizes follow from the wire formats in `primitives/blocks.py` and
`p2p/messages.py`. Tests compare them with real blocks and simulated networks.
"""

from __future__ import annotations

from consensus.beacon.seats import sizes
from p2p.adapter.router import FEW_PEERS_MAX
from shardnet.cluster.generation.odds import chances_of_bad_committee

VOTE = 153
"""Size of a vote, in bytes."""
BATCH = 20
"""Size of an empty consensus message, in bytes."""
OFFSET = 4
"""Size of an SSZ list offset, in bytes."""
HEADER = 640
"""Typical size of a shard header in bytes."""
ENVELOPE = 250
"""Overhead of each gossip message in bytes: author, topic, sequence number and signature."""
CHANNEL_CHANGE = 76
"""Bytes added to a crosslink for each channel on which a receipt was sent or delivered."""
COPIES = 2.5
"""Average copies of a message that a node receives when authors cannot send to all peers directly. Measured with 16 nodes."""

SHOWN = ((4, 1), (8, 2), (16, 4), (64, 8), (100, 16), (128, 32), (250, 4), (1000, 8), (1000, 32))
"""The (validators, shards) pairs that form the rows of the printed table."""


def certificate_bytes(members: int) -> int:
    """Return the size of a certificate for a committee of `members` validators."""
    return 154 + members // 8


def beacon_block_bytes(validators: int, shards: int, channels: int = 0) -> int:
    """Return the size of a beacon block that crosslinks every shard. Each crosslink updates the receipt totals of `channels` channels."""
    links = sum(OFFSET + 84 + HEADER + CHANNEL_CHANGE * channels + certificate_bytes(size) for size in sizes(validators, shards))
    return 213 + certificate_bytes(validators) + links


def beacon_messages(validators: int) -> int:
    """Return the number of consensus messages per beacon block. Each validator sends three, which carry its votes and certificates."""
    return 3 * validators


def gossip_bytes(validators: int, shards: int) -> int:
    """Return the gossip bytes that a node receives for one block of every chain, excluding transactions and shard votes."""
    votes = validators * (3 * (BATCH + ENVELOPE) + 2 * VOTE + 2 * (OFFSET + certificate_bytes(validators)))
    heads = shards * (ENVELOPE + 1022 + 144 * shards)
    copies = 1 if validators - 1 <= FEW_PEERS_MAX else COPIES
    return round(copies * (votes + heads + beacon_block_bytes(validators, shards)))


def byzantine_at(validators: int, shards: int, chance_max: float) -> int:
    """Return the most byzantine validators for which the chance that they hold a third of some shard committee is at most `chance_max`."""
    chances = chances_of_bad_committee(validators, shards)
    return next((count for count, chance in enumerate(chances) if chance > chance_max), len(chances))


def main() -> None:
    """Print the estimates as a Markdown table."""
    columns = "validators", "shards", "beacon block", "messages", "gossip", "Byzantine, 1%", "0.01%"
    print(f"|{'|'.join(columns)}|\n|{'-|' * len(columns)}")
    for validators, shards in SHOWN:
        size = beacon_block_bytes(validators, shards) / 1000
        gossip = gossip_bytes(validators, shards) / 1000
        bounds = [str(byzantine_at(validators, shards, chance)) for chance in (0.01, 0.0001)]
        cells = f"{validators:,}", str(shards), f"{size:.1f} KB", f"{beacon_messages(validators):,}", f"{gossip:,.0f} KB", *bounds
        print(f"|{'|'.join(cells)}|")


if __name__ == "__main__":
    main()

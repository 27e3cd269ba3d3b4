"""Finds the messages of a real LayerZero endpoint or Hyperlane mailbox, as on a fork. No relayer delivers them in `dev`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from primitives.hashing import keccak256
from shard.system import receipt_of_log
from shard.views import Log
from shardnet.client.adapters.carriers import carried_id
from shardnet.client.format import with_checksum

MESSAGES_MAX = 4096
"""Maximum number of sent messages, and of relayed ones, that are remembered."""
_PACKET_SENT = keccak256(b"PacketSent(bytes,bytes,address)")
_PACKET_DELIVERED = keccak256(b"PacketDelivered((uint32,bytes32,uint64),address)")
_DISPATCH_ID = keccak256(b"DispatchId(bytes32)")
_PROCESS_ID = keccak256(b"ProcessId(bytes32)")
TOPICS = (_PACKET_SENT, _PACKET_DELIVERED, _DISPATCH_ID, _PROCESS_ID)


class _Sender(NamedTuple):
    name: str
    address: bytes
    shard: int


class UnrelayedMessages:
    """Pairs the logs of sent messages with those of their deliveries, over all orders of a search."""

    def __init__(self) -> None:
        self._sent: dict[bytes, _Sender] = {}
        self._relayed: set[bytes] = set()

    def note_transaction(self, shard: int, logs: Sequence[Log]) -> None:
        """Read the logs of one transaction or delivery."""
        for log in logs:
            event = log.topics[:1]
            if event == (_PACKET_SENT,):
                self._note_sent(_packet_id(log.data), _Sender("LayerZero endpoint", log.address, shard), logs)
            elif event == (_DISPATCH_ID,):
                self._note_sent(log.topics[-1], _Sender("Hyperlane mailbox", log.address, shard), logs)
            elif event in ((_PACKET_DELIVERED,), (_PROCESS_ID,)) and len(self._relayed) < MESSAGES_MAX:
                self._relayed.add(log.topics[-1] if event == (_PROCESS_ID,) else _delivered_packet_id(log.data))

    def cautions(self) -> list[str]:
        """Return a sentence for each endpoint or mailbox with a message that no order has delivered."""
        senders = dict.fromkeys(sender for id, sender in self._sent.items() if id not in self._relayed)
        return [
            f"The {name} at {with_checksum('0x' + address.hex())} on shard {shard} sent a message that never arrived, "
            "because nothing relays it: place an adapter at that address, on all shards."
            for name, address, shard in senders
        ]

    def _note_sent(self, id: bytes, sender: _Sender, logs: Sequence[Log]) -> None:
        if len(self._sent) < MESSAGES_MAX and not any(_is_carrier_of(sender, log) for log in logs):
            self._sent[id] = sender


def _is_carrier_of(sender: _Sender, log: Log) -> bool:
    """Return whether a log shows that `sender` is an adapter, which has passed its message to Outbox."""
    receipt = receipt_of_log(log, sender.shard)
    if receipt is None or receipt.sender != sender.address:
        return False
    return carried_id(receipt.sender.hex(), receipt.to.hex(), receipt.data) is not None


def _packet_id(data: bytes) -> bytes:
    """Return the nonce, source, sender and receiver of the packet in the data of `PacketSent`."""
    packet = data[int.from_bytes(data[:32]) + 32 :]
    # After a version byte, a packet has the nonce (8 bytes), source (4), sender (32), destination (4) and receiver (32).
    return packet[1:45] + packet[49:81]


def _delivered_packet_id(data: bytes) -> bytes:
    """Return the same as `_packet_id`, for the data of `PacketDelivered`. Its words are the source, sender, nonce and receiver."""
    return data[88:96] + data[28:32] + data[32:64] + data[96:128]

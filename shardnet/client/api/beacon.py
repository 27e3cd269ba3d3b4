"""Readers for the methods that return beacon blocks and their contents."""

from __future__ import annotations

from typing import Any

from primitives.api.beacon import BeaconHead, RecordedCrosslink
from shardnet.client.api.reading import Caller, read
from shardnet.client.rpc import Client


class BeaconEndpoint:
    """Sends calls to a node's `/beacon` endpoint, whichever path the client's URL has."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def call(self, method: str, /, *arguments: object) -> Any:
        return self._client.batch([(method, arguments)], "/beacon")[0]


def get_head(rpc: Caller) -> BeaconHead:
    """Return the latest finalized beacon block."""
    return read(rpc, "beacon_getHead", BeaconHead)


def get_crosslinks(rpc: Caller, shard: int, first: int, count: int) -> list[RecordedCrosslink]:
    """Return a shard's crosslinks in `count` beacon blocks, starting at block `first`."""
    return read(rpc, "beacon_getCrosslinks", list[RecordedCrosslink], hex(shard), hex(first), hex(count))

"""Applies the setting `delivery_nonces = "short"` to the responses of peers, which may lack it or run an earlier release."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

import msgspec
import trio

from node.rpc.remote_shards import RemoteShards
from shard.deliveries import short_nonce

_DELIVERY = re.compile(
    rb'"nonce":"0x\w++"((?:,"(?:gas|gasPrice|to|value|input|v|r|s)":"\w++"){8}'
    rb',"sourceShard":"0x([0-9a-f]{1,8})","channelPosition":"0x([0-9a-f]{1,16})")'
)
"""Matches the fields of a delivery as `node.rpc.render` writes them. A peer's JSON is never decoded, because it may be deep and large."""


@dataclass(frozen=True, slots=True)
class ShortNonces:
    """A `RemoteShards` whose results have short nonces for deliveries."""

    remote: RemoteShards

    @property
    def has_slow_links(self) -> bool:
        return self.remote.has_slow_links

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        outcomes = await self.remote.call(shard, name, calls, is_pruned_here=is_pruned_here)
        for place, outcome in enumerate(outcomes):
            if isinstance(outcome, msgspec.Raw):
                outcomes[place] = msgspec.Raw(_DELIVERY.sub(_shortened, bytes(outcome)))
                await trio.lowlevel.checkpoint()
        return outcomes


def _shortened(found: re.Match[bytes]) -> bytes:
    return b'"nonce":"%#x"%b' % (short_nonce(int(found[2], 16), int(found[3], 16)), found[1])

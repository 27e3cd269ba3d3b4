"""Runs `shardnet` with rate limits that never refill for unconfigured peers, so that a flood of any speed exceeds them.

Configured peers keep the normal limits, because they pace their messages by those.
"""

import runpy
from dataclasses import replace

from p2p.adapter import guard
from p2p.limits import GOSSIP_LIMITS, REQUEST_LIMITS, Rate

WITHOUT_REFILL = {
    limit.name: replace(limit, messages=Rate(0, limit.messages.burst), bytes=Rate(0, limit.bytes.burst))
    for limit in (*GOSSIP_LIMITS.values(), *REQUEST_LIMITS.values())
}
ADDRESS_FACTOR = 1000
"""All flooders share one address. Its limit must not drop the messages of a later flood before their sender's limit does."""

normal_allows = guard.Guard.allows


def strict_allows(self, peer, limit, size_bytes, scope=""):
    if self.is_stranger(peer):
        limit = WITHOUT_REFILL.get(limit.name, limit)
    return normal_allows(self, peer, limit, size_bytes, scope)


if __name__ == "__main__":
    guard.Guard.allows = strict_allows
    guard.ADDRESS_FACTOR = ADDRESS_FACTOR
    runpy.run_module("shardnet", run_name="__main__")

"""The search for delegations that `beacon_getDelegations` omits, on an old chain."""

import pytest

from shard.tickets import Ticket
from shardnet.client.staking import tickets
from shardnet.client.staking.tickets import Tickets, all_delegations

HEAD = 6_000_000
OPEN = Ticket(delegated=10**18, undelegated=0, previous=0)


class Node:
    """One shard, on which an account has delegated to a validator in each block of `delegations`."""

    def __init__(self, delegations):
        self.delegations = delegations
        self.oldest = HEAD

    def call(self, method, *arguments):
        if method != "eth_getLogs":
            return {"shard_getNetwork": {"shardCount": "0x1"}, "beacon_getDelegations": [], "eth_blockNumber": hex(HEAD)}[method]
        first, last = (int(arguments[0][end], 16) for end in ("fromBlock", "toBlock"))
        self.oldest = min(self.oldest, first)
        return [{"topics": [None, None, hex(validator)]} for block, validator in self.delegations.items() if first <= block <= last]


@pytest.mark.parametrize("age", [100, 500_000])
def test_search_reads_back_only_to_the_oldest_unlisted_request(monkeypatch, age):
    node = Node({5: 1, HEAD - age: 7, HEAD - 50: 2, HEAD - 2: 9})
    monkeypatch.setattr(tickets, "ShardClient", lambda *_: node)
    monkeypatch.setattr(Tickets, "claims", lambda _: 2)
    monkeypatch.setattr(Tickets, "unsettled", lambda _, validator: [(1, OPEN)] if validator in (7, 9) else [])
    monkeypatch.setattr(Tickets, "ready_part", lambda *_: OPEN)
    found = all_delegations(node, "0x" + "11" * 20)
    assert ([entry["validator"] for entry in found.raw], found.missing) == (["0x7", "0x9"], {})
    assert node.oldest >= HEAD - age - 10_000

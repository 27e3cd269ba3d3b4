"""Reading logs from a slow node whose history is pruned while the client searches for its start."""

import pytest

from shardnet.apps.rollup.contract import EventCursor
from shardnet.client.blocks import Block
from shardnet.client.logs import creation_block, read_logs
from shardnet.client.rpc import PRUNED_CODE, CallRefused

CONTRACT = "0x" + "77" * 20
KEPT_BLOCKS, REQUESTS_MAX = 64, 100


class PruningNode:
    """Each block has one log. A peer keeps `peer_blocks` more, and the chain grows by `pace` blocks whenever that peer is asked."""

    def __init__(self, head=10_000, created=10, pace=0, peer_blocks=20):
        self.peer_blocks = peer_blocks
        self.head, self.created, self.pace, self.forwarded = head, created, pace, 0

    @property
    def newest(self):
        return Block(self.head, hex(self.head), 0)

    def call(self, method, *arguments):
        if method == "eth_blockNumber":
            return hex(self.head)
        tag = arguments[0]["fromBlock"] if method == "eth_getLogs" else arguments[method == "eth_getCode"]
        number, begins = int(tag, 16), self.head - KEPT_BLOCKS
        if number < begins:
            self.forwarded += 1
            assert self.forwarded < REQUESTS_MAX, "the client chases the start of the history"
            self.head += self.pace
            if number < self.head - KEPT_BLOCKS - self.peer_blocks:
                raise CallRefused(method, PRUNED_CODE, f"this node's history of shard 0 begins at block {self.head - KEPT_BLOCKS}")
        if method == "eth_getLogs":
            return list(range(number, int(arguments[0]["toBlock"], 16) + 1))
        if method == "eth_getCode":
            return "0x00" if number >= self.created else "0x"
        return {"number": tag, "hash": tag, "timestamp": "0x0"}


@pytest.mark.parametrize("pace", [0, 1, 2, 3])
def test_log_reader_reaches_the_newest_block_although_the_start_of_the_history_moves(pace):
    node = PruningNode(pace=pace)
    assert list(read_logs(node, CONTRACT, [], 0, node.head, skips_missing=True))[-1] == 10_000
    assert node.forwarded <= 20


def test_log_reader_that_is_overtaken_by_pruning_keeps_the_long_history_of_a_peer():
    node = PruningNode(pace=1, peer_blocks=8_000)
    assert next(read_logs(node, CONTRACT, [], 0, node.head, skips_missing=True)) < 2_000


@pytest.mark.parametrize(("created", "found"), [(10, None), (9_937, 9_937), (9_990, 9_990), (20_000, 10_000)])
def test_search_for_a_creation_block_skips_pruned_blocks(created, found):
    node = PruningNode(created=created)
    assert creation_block(node, CONTRACT) == found
    assert node.forwarded <= 2


def test_event_cursor_whose_block_was_pruned_searches_only_the_later_blocks():
    node = PruningNode()
    cursor = EventCursor(node, CONTRACT, bytes(32))
    list(cursor.read(node.newest))
    node.head, node.forwarded = node.head + 90, 0
    assert cursor.rewind_if_undone(node.newest)
    assert list(cursor.read(node.newest)) == list(range(node.head - KEPT_BLOCKS - 20, node.head + 1))
    assert node.forwarded <= 9

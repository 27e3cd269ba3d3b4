"""Roots built from the leaves up, against a trie that takes one item after another."""

import random

import pytest

from shard.engine.list_root import list_root
from shard.engine.trie import Trie
from shard.transactions.rlp import encode_number


def root_item_by_item(values: list[bytes]) -> bytes:
    trie = Trie({}.get)
    for index, value in enumerate(values):
        trie.set(encode_number(index), value)
    return trie.commit({})


@pytest.mark.parametrize("largest", [2, 40, 300])
def test_every_length_gives_the_root_of_the_trie(largest) -> None:
    chance = random.Random(largest)
    for count in (*range(140), 143, 144, 255, 256, 257, 271, 272, 273, 511, 512, 513, 4095, 4096, 4097):
        values = [chance.randbytes(chance.randrange(1, largest)) for _ in range(count)]
        assert list_root(values) == root_item_by_item(values), count


@pytest.mark.long
def test_keys_of_three_bytes() -> None:
    values = [b"\7" * 33] * 65_540
    assert list_root(values) == root_item_by_item(values)


def test_an_empty_item_counts() -> None:
    lists = [[], [b""], [b"", b""], [b"\1" * 40], [b"\1" * 40, b""], [b"", b"\1" * 40]]
    assert len({list_root(values) for values in lists}) == len(lists)

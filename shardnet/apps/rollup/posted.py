"""Batches as they are posted."""

from __future__ import annotations

from typing import Any, NamedTuple

from eth_abi import encode as abi_encode

from primitives.hashing import keccak256
from shard.rollup.rules import Output

WORD = 32
SELECTOR_BYTES = 4
HASHES = (2, 4, 5)
"""Fields of an output that are no numbers."""


class Batch(NamedTuple):
    """Blocks that were posted together."""

    place: int
    """Among the batches that stand."""
    poster: str
    previous: Output
    blocks: tuple[bytes, ...]
    outputs: tuple[bytes, ...]
    last: Output

    @property
    def hashes(self) -> list[bytes]:
        """Of the blocks."""
        return [keccak256(block) for block in self.blocks]

    @property
    def first(self) -> int:
        """Number of its first block."""
        return self.previous.number + 1

    def as_argument(self) -> tuple[bytes, bytes, tuple[Any, ...]]:
        """As the contract takes it."""
        content = keccak256(abi_encode(("bytes32[]", "bytes32[]"), (self.hashes, self.outputs)))
        return content, self.previous.id, tuple(self.last)


def read_post(place: int, poster: str, data: bytes) -> Batch:
    """The batch in the data of a transaction that called `post` with success.

    It reads whatever the contract accepts, exactly as the contract does: places are added modulo 2^256, bytes after the data are zero, and
    what fills up a word may be anything. A stricter reader could be kept from seeing a lie.
    """

    def take(at: int, size: int = WORD) -> bytes:
        at %= 2**256
        return data[at : at + size].ljust(size, b"\0")

    def number(at: int) -> int:
        return int.from_bytes(take(at), "big")

    def output(at: int) -> Output:
        words = [take(at + i * WORD) for i in range(len(Output._fields))]
        return Output(*(word if i in HASHES else int.from_bytes(word, "big") for i, word in enumerate(words)))  # type: ignore[arg-type]

    def items(at: int) -> list[int]:
        """Places of the words in an array."""
        return [at + WORD * (1 + i) for i in range(number(at))]

    arguments = SELECTOR_BYTES
    lists = arguments + len(Output._fields) * WORD
    blocks_at, outputs_at = arguments + number(lists), arguments + number(lists + WORD)
    texts = [blocks_at + WORD + number(at) for at in items(blocks_at)]
    blocks = tuple(take(at + WORD, number(at)) for at in texts)
    return Batch(place, poster, output(arguments), blocks, tuple(map(take, items(outputs_at))), output(lists + 2 * WORD))

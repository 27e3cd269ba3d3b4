"""Decodes rollup batches from the calldata that posted them."""

from __future__ import annotations

from typing import Any, NamedTuple

from eth_abi import encode as abi_encode

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.rollup.rules import BLOCK_BYTES_MAX, Output

BLOCKS_MAX = 16
"""Maximum number of blocks in one batch, as in rollup.vy."""
WORD = 32
SELECTOR_BYTES = 4
HASHES = (2, 4, 5)
"""Indices of the fields of the `Output` tuple that are hashes. All its other fields are integers."""


class Batch(NamedTuple):
    """Rollup blocks that were posted in one transaction."""

    place: int
    """The batch's index among all batches posted to the rollup's contract."""
    poster: str
    previous: Output
    blocks: tuple[bytes, ...]
    outputs: tuple[bytes, ...]
    last: Output

    @property
    def hashes(self) -> list[bytes]:
        """The Keccak hashes of the batch's encoded blocks."""
        return [keccak256(block) for block in self.blocks]

    @property
    def first(self) -> int:
        """The number of the batch's first block."""
        return self.previous.number + 1

    def as_argument(self) -> tuple[bytes, bytes, tuple[Any, ...]]:
        """Return the batch in the contract's argument format."""
        content = keccak256(abi_encode(("bytes32[]", "bytes32[]"), (self.hashes, self.outputs)))
        return content, self.previous.id, tuple(self.last)

    @property
    def commitment(self) -> bytes:
        """The hash under which the contract records the batch."""
        content, before, _ = self.as_argument()
        return keccak256(content + before + self.last.encode())


def read_post(place: int, poster: str, data: bytes) -> Batch:
    """Decode a rollup batch from the calldata of a successful call to the contract's `post` function.

    We must accept any malformed calldata that the contract accepts. Otherwise a fraudulent batch could be made unreadable to verifiers.
    So offsets wrap modulo 2^256, bytes past the end read as zero, and padding is ignored.

    Raise UserError, before allocating anything, if a length exceeds the contract's limits. The contract cannot have accepted such data.
    """
    malformed = UserError(f"the node returned data for batch {place} that the rollup's contract does not accept: use another node")

    def take(at: int, size: int = WORD) -> bytes:
        at %= 2**256
        return data[at : at + size].ljust(size, b"\0")

    def number(at: int) -> int:
        return int.from_bytes(take(at), "big")

    def length(at: int, limit: int) -> int:
        if (found := number(at)) > limit:
            raise malformed
        return found

    def output(at: int) -> Output:
        words = [take(at + i * WORD) for i in range(len(Output._fields))]
        return Output(*(word if i in HASHES else int.from_bytes(word, "big") for i, word in enumerate(words)))  # type: ignore[arg-type]

    def items(at: int) -> list[int]:
        """Return the byte offset of each element of the ABI array that starts at `at`."""
        return [at + WORD * (1 + i) for i in range(length(at, BLOCKS_MAX))]

    arguments = SELECTOR_BYTES
    lists = arguments + len(Output._fields) * WORD
    blocks_at = arguments + number(lists)
    outputs_at = arguments + number(lists + WORD)
    texts = [blocks_at + WORD + number(at) for at in items(blocks_at)]
    blocks = tuple(take(at + WORD, length(at, BLOCK_BYTES_MAX)) for at in texts)
    outputs = tuple(map(take, items(outputs_at)))
    if not blocks or len(outputs) != len(blocks):
        raise malformed
    return Batch(place, poster, output(arguments), blocks, outputs, output(lists + 2 * WORD))

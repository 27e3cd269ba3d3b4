"""The queues of cross-shard receipts that a shard has sent, and that their destinations have not delivered yet.

A canonical block adds its receipts in compressed pages, each under its first nonce. State sync downloads ranges that can overlap those
pages, so it stores single receipts in a table of their own. Releases up to 0.10.0 used only that table.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, ReceiptForm
from shard.database import Database, Item
from shard.executor.store.pages import compress, decompress
from shard.executor.store.schema import StoredOutgoing, channel_key, channel_page_key

RECEIPTS_PER_PAGE = BUNDLE_RECEIPTS_MAX
"""Part of the stored format. A node requests a block's receipts in bundles, so it reads one page for each."""

_encode = msgspec.msgpack.Encoder().encode
_single = msgspec.msgpack.Decoder(StoredOutgoing).decode
_page = msgspec.msgpack.Decoder(list[StoredOutgoing]).decode


def queue_items(outgoing: Iterable[StoredOutgoing]) -> list[Item]:
    """Return the database writes that append a block's outgoing receipts to the queues."""
    queues = defaultdict[int, list[StoredOutgoing]](list)
    for sent in outgoing:
        queues[sent.destination()].append(sent)
    pages = [queue[at : at + RECEIPTS_PER_PAGE] for queue in queues.values() for at in range(0, len(queue), RECEIPTS_PER_PAGE)]
    return [(channel_page_key(page[0].destination(), page[0].nonce()), compress(_encode(page))) for page in pages]


def single_keys(sent: Mapping[int, tuple[int, int]]) -> list[bytes]:
    """Return the keys of the single receipts in the nonce ranges `sent`, which are given by destination."""
    return [channel_key(destination, nonce) for destination, (first, end) in sent.items() for nonce in range(first, end)]


class OutgoingQueues:
    """Reads and prunes a shard's queues. One thread writes, and any thread may read."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._swept_nonces: dict[int, int] = {}
        """For each destination, the nonce below which all records are deleted. Scans start there, because deleted keys slow them."""

    def put_downloaded(self, bundle: Bundle, form: ReceiptForm) -> None:
        """Store receipts that came from a peer after state sync, because their blocks never ran here."""
        items: list[Item] = []
        for receipt, accumulator in zip(bundle.receipts, bundle.accumulators(form), strict=False):
            sent = StoredOutgoing(receipt.encode(), receipt.identity(form), accumulator, b"", 0, b"")
            items.append((channel_key(receipt.destination, receipt.nonce), _encode(sent)))
        self._database.write_batch(items, sync=True)

    def read(self, destination: int, first: int, end: int) -> list[StoredOutgoing]:
        """Return the queued receipts for `destination` with nonces in [first, end), stopping at the first one that is missing."""
        found: list[StoredOutgoing] = []
        while (nonce := first + len(found)) < end and (following := self._read_from(destination, nonce)):
            found += following[: end - nonce]
        return found

    def _read_from(self, destination: int, nonce: int) -> Sequence[StoredOutgoing]:
        """Return the receipts from `nonce` to the end of their record, or none if that nonce is not queued."""
        if (single := self._database.get(channel_key(destination, nonce))) is not None:
            return [_single(single)]
        # A scan would make the in-memory database of `shardnet dev` sort all its keys.
        for skipped in range(min(RECEIPTS_PER_PAGE, nonce + 1)):
            if (record := self._database.get(channel_page_key(destination, nonce - skipped))) is not None:
                return _page(decompress(record))[skipped:]
        return ()

    def prune(self, destination: int, below: int) -> None:
        """Delete the records for `destination` that hold only nonces under `below`. Lookups by id still work."""
        first = min(self._swept_nonces.get(destination, 0), below)
        singles = list(self._database.iterate(channel_key(destination, first), channel_key(destination, below)))
        pages = list(self._database.iterate(channel_page_key(destination, first), channel_page_key(destination, below)))
        last = _page(decompress(pages[-1][1])) if pages else []
        if last and last[-1].nonce() >= below:
            pages.pop()
            below = last[0].nonce()
        if singles or pages:
            self._database.write_batch([(key, None) for key, _ in singles + pages], sync=False)
        self._swept_nonces[destination] = below

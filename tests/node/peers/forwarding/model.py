"""A model of one shard on several nodes: their pools, heights and histories. The JSON-RPC servers on top of it are real."""

from dataclasses import dataclass, field
from random import Random

import msgspec
import trio

from node.backend.values import BlockRef, Heads, PooledTransaction
from node.executors.requests.calls import Call
from node.executors.requests.reads import TransactionAt
from primitives.errors import InvalidQuery, InvalidTransaction, QueryReason, TransactionReason
from primitives.hashing import keccak256
from tests.node.rpc.fake import BASE_FEE, FakeShard

OLD_BLOCKS = 30
"""The blocks that exist at the start, each with one transaction."""
KEPT_BLOCKS = 20
"""Pruning nodes have only this many blocks."""
_FAKE = FakeShard()
_RECEIPT = _FAKE.receipts[_FAKE.blocks[5].transactions[1].hash]


def payment(sender: bytes, nonce: int, amount: int = 0) -> bytes:
    return sender + nonce.to_bytes(4) + amount.to_bytes(4)


def _slot(raw: bytes) -> tuple[bytes, int]:
    return raw[:20], int.from_bytes(raw[20:24])


@dataclass
class Chain:
    """The final blocks, and the nodes that hold a copy."""

    random: Random
    nursery: trio.Nursery
    copies: list["Copy"] = field(default_factory=list)
    height: int = 0
    mined: dict[bytes, tuple[int, bytes]] = field(default_factory=dict)
    """Each transaction's block and bytes, by hash."""
    slots: dict[tuple[bytes, int], int] = field(default_factory=dict)
    """The block of each sender's nonce."""

    def add_block(self, raws: list[bytes]) -> None:
        self.height += 1
        for raw in raws:
            self.mined[keccak256(raw)] = self.height, raw
            self.slots[_slot(raw)] = self.height

    def later(self, seconds: float, action, *arguments) -> None:
        async def run() -> None:
            await trio.sleep(seconds)
            action(*arguments)

        self.nursery.start_soon(run)

    async def produce(self) -> None:
        """Build a block a second from the pool of a random node."""
        while True:
            await trio.sleep(1)
            leader = self.random.choice([copy for copy in self.copies if copy.is_up])
            raws = []
            for sender, nonce in sorted(leader.waiting):
                follows = not nonce or (sender, nonce - 1) in self.slots or (raws and _slot(raws[-1]) == (sender, nonce - 1))
                if follows and (sender, nonce) not in self.slots:
                    raws.append(leader.waiting[sender, nonce])
            self.add_block(raws)
            for copy in self.copies:
                self.later(copy.lag_seconds + self.random.uniform(0, 0.3), copy.reach, self.height)

    def gossip(self, origin: "Copy", raw: bytes) -> None:
        def deliver(copy: Copy) -> None:
            if origin.is_up and copy.is_up:
                copy.hear(raw)

        for copy in self.copies:
            self.later(self.random.uniform(0.02, 1), deliver, copy)


class Copy(FakeShard):
    """One node's copy of the shard."""

    def __init__(self, chain: Chain, *, prunes: bool) -> None:
        self.__dict__.update(_FAKE.__dict__)
        self.chain = chain
        self.prunes = prunes
        self.height = chain.height
        self.waiting: dict[tuple[bytes, int], bytes] = {}
        self.is_up = True
        self.lag_seconds = 0.0
        self.call_seconds = 0.01
        chain.copies.append(self)

    def reach(self, height: int) -> None:
        if self.is_up:
            self.height = max(self.height, height)
            self.waiting = {slot: raw for slot, raw in self.waiting.items() if not self._is_used(slot)}

    def hear(self, raw: bytes) -> None:
        if not self._is_used(_slot(raw)):
            self.waiting.setdefault(_slot(raw), raw)

    def exchange_pools(self) -> None:
        """Do what a node does soon after it has started, or has got a seat."""
        self.reach(self.chain.height)
        for copy in self.chain.copies:
            for raw in list(copy.waiting.values()):
                self.chain.gossip(copy, raw)

    def _is_used(self, slot: tuple[bytes, int]) -> bool:
        return self.chain.slots.get(slot, self.height + 1) <= self.height

    def _stored(self, hash: bytes) -> tuple[int, bytes] | None:
        found = self.chain.mined.get(hash)
        first = self.height - KEPT_BLOCKS if self.prunes else 0
        return found if found is not None and first < found[0] <= self.height else None

    def heads(self) -> Heads:
        head = BlockRef(self.height, bytes(32))
        return Heads(head, head, head, BASE_FEE, BASE_FEE)

    async def request(self, request):
        if isinstance(request, Call):
            await trio.sleep(self.call_seconds)
            return self.outcome
        assert isinstance(request, TransactionAt), request
        if self.prunes:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS, f"the history of this node begins at block {self.height - KEPT_BLOCKS + 1}")
        return None

    async def submit(self, raw) -> bytes:
        await trio.sleep(0.001)
        if self._is_used(_slot(raw)):
            raise InvalidTransaction(TransactionReason.NONCE_TOO_LOW, "nonce too low")
        if _slot(raw) in self.waiting:
            is_same = self.waiting[_slot(raw)] == raw
            raise InvalidTransaction(TransactionReason.ALREADY_KNOWN if is_same else TransactionReason.REPLACEMENT_UNDERPRICED, "")
        self.hear(raw)
        self.chain.gossip(self, raw)
        return keccak256(raw)

    async def pending_nonce(self, address) -> int:
        nonce = 0
        while (address, nonce) in self.waiting or self._is_used((address, nonce)):
            nonce += 1
        return nonce

    async def pooled_transaction(self, hash) -> PooledTransaction | None:
        return next((PooledTransaction(raw, raw[:20]) for raw in self.waiting.values() if keccak256(raw) == hash), None)

    async def transaction(self, hash):
        found = self._stored(hash)
        return None if found is None else msgspec.structs.replace(_RECEIPT.transaction, block_number=found[0])

    async def receipt(self, hash):
        transaction = await self.transaction(hash)
        return None if transaction is None else msgspec.structs.replace(_RECEIPT, transaction=transaction, logs=())

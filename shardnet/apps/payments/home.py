"""Client of the payment channel contract on a channel's home shard, which is the shard that holds the deposits."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import msgspec

from primitives.errors import UserError
from primitives.prices import OSAKA_PRICES, Prices
from primitives.settings.public_phrases import is_public
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.apps.payments.terms import Lock, Signed, Terms, close_digest, hash_locks, sign, split
from shardnet.client.api.network import get_network
from shardnet.client.binding import ChainBinding, OtherChain
from shardnet.client.blocks import Block, final_block
from shardnet.client.clock import ChainClock
from shardnet.client.gas import rules_of
from shardnet.client.logs import read_logs
from shardnet.client.outbox import Call, SourceTransaction
from shardnet.client.rpc import Client, ShardClient, protocol_tags
from shardnet.client.sender import BATCH_MAX, NotCompleted, load_account
from shardnet.client.submitter import Submitter
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

CONTRACT = "kit/payments"
SALT = bytes(32)
TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction, or for a message to another shard."""
DEPOSIT_GAS = 200_000
"""Gas limit of a deposit that is sent from another shard."""
URGENT_GAS = {"claim": 300_000, "reveal": 100_000}
"""Fixed gas limits for the contract calls that have deadlines, because estimating their gas would take too long.

They are at Osaka's prices. The submitter converts them.
"""
REPLACE_SECONDS = 3.0
"""Time after which a stuck transaction offers higher fees. It is short, because a secret has only seconds to reach a block."""
PERIOD_BLOCKS = 20
"""A payment channel's dispute period lasts at least this many blocks. The contract has the same constant."""

Item = TypeVar("Item")


class Head(NamedTuple):
    """The latest block of the shard that holds a payment channel's deposits."""

    number: int
    timestamp: int
    base_fee: int
    prices: Prices = OSAKA_PRICES


class State(msgspec.Struct, frozen=True):
    """The on-chain state of a payment channel."""

    deposits: tuple[int, int]
    versions: tuple[int, int]
    """For each of the two parties, the version of its newest payment voucher that was claimed on chain."""
    until: int
    until_block: int
    is_over: bool
    locks: tuple[bytes, bytes] = (bytes(32), bytes(32))
    """For each of the two parties, the hash of the locks in its claimed voucher."""

    def period_left(self, head: Head) -> tuple[int, int]:
        """Return the seconds and blocks left in a closing channel's dispute period."""
        return max(0, self.until - head.timestamp), max(0, self.until_block - head.number)


class Home:
    """The payment channel contract on one shard, accessed through a node."""

    def __init__(self, client: Client, shard: int) -> None:
        """Connect to the payment channel contract on `shard`. Raise UserError if the network has no such shard."""
        self.client = client
        self.shard = shard
        self._rpc = ShardClient(client, shard)
        self.clock = ChainClock(self._rpc)
        shards = get_network(client).shards
        if not 0 <= shard < len(shards):
            raise UserError(f"there is no shard {shard}, this network has shards 0 to {len(shards) - 1}")
        first = int(shards[0].chain_id)
        self.chain_id = first + shard
        self._creation = artefact(CONTRACT).creation((first,))
        self.address = bytes.fromhex(created_address(SALT, self._creation)[2:])
        self._submitters: dict[str, Submitter] = {}
        self._checked: tuple[bytes, ChainBinding] | None = None

    def prepare(self, key: str, journal: Path | None = None, client: Client | None = None) -> Submitter:
        """Return the `Submitter` that signs with `key`, creating it on first use. It saves its pending transactions in `journal`.

        Pass a separate `client` so that transactions do not wait behind reads.
        """
        if key not in self._submitters:
            rpc = ShardClient(client or self.client, self.shard)
            self._submitters.setdefault(key, Submitter(rpc, key, journal, replace_seconds=REPLACE_SECONDS))
        return self._submitters[key]

    def deploy(self, key: str) -> Iterator[Step]:
        if self._rpc.call("eth_getCode", self._to, "latest") == "0x":
            through = SourceTransaction(bytes.fromhex(DEPLOYER[2:]), 0, SALT + self._creation)
            for step in self._send(key, DEPLOYER, through):
                if step.name == "included":
                    yield Step("deployed", f"the contract of payment channels is on shard {self.shard} now", {"contract": self._to})

    def state(self, id: bytes, tag: str = "latest") -> State:
        """Return a payment channel's on-chain state at a block tag."""
        return self.read([id], tag)[0]

    def read(self, ids: Sequence[bytes], tag: str = "latest") -> list[State]:
        """Return the on-chain states of any number of payment channels at a block tag."""
        with protocol_tags():
            return [_decode_state(result) for result in self._views("channel", [(id,) for id in ids], tag)]

    def head(self) -> Head:
        block = self._rpc.call("eth_getBlockByNumber", "latest", False)
        return Head(int(block["number"], 16), int(block["timestamp"], 16), int(block["baseFeePerGas"], 16), rules_of(block).prices)

    def final_block(self) -> Block:
        return final_block(self._rpc)

    def mark(self, before: bytes | None, block: Block) -> bytes:
        """Return a new sync bookmark at `block`. Raise UserError if a reorg or reset removed `block` or the old bookmark, `before`."""
        marks = [before or b""]
        self._binding(before, marks).remember(block)
        return marks[-1]

    def has_mark(self, mark: bytes) -> bool:
        """Return whether a saved bookmark is still valid, meaning that its block is still on the node's chain."""
        checked = self._checked
        if checked is None or checked[0] != mark:
            checked = mark, self._binding(mark, [])
            self._checked = checked
        try:
            checked[1].check()
        except OtherChain:
            return False
        return True

    def deposit(self, key: str, terms: Terms, party: int, value: int, from_shard: int) -> Iterator[Step]:
        """Deposit `value` wei into one party's side of a payment channel. The coins may come from another shard."""
        data = artefact(CONTRACT).call("deposit", (terms.as_arguments(), party))
        if from_shard == self.shard:
            yield from self._send(key, self._to, SourceTransaction(self.address, value, data))
            return
        refund_to = "0x" + terms.parties[party].hex()
        call = Call(DEPOSIT_GAS, refund_to, data)
        request = TransactionRequest(
            key=key, to=self._to, value=value, shard=from_shard, to_shard=self.shard, data=data, wait="finalized", call=call
        )
        yield from TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS).steps()

    def close(self, key: str, terms: Terms, party: int, signer: Any) -> Iterator[Step]:
        """Close a channel unilaterally, which starts its dispute period."""
        yield from self._call(key, terms.id, "close", terms.as_arguments(), party, split(sign(signer, close_digest(terms))))

    def claim(self, key: str, terms: Terms, signed: Signed, taken: bytes) -> Iterator[Step]:
        """Submit a voucher to the contract, so that its payee gets paid. `taken` is the payee's signature of the voucher."""
        voucher = signed.voucher
        locks = [(lock.amount, lock.hash, lock.expiry) for lock in voucher.locks]
        numbers = (voucher.payer, voucher.version, voucher.total, locks)
        yield from self._call(
            key, terms.id + bytes([voucher.payer]), "claim", terms.as_arguments(), *numbers, split(signed.signature), split(taken)
        )

    def reveal(self, key: str, secret: bytes) -> Iterator[Step]:
        """Publish a hash lock's secret on chain. The contract then honours the payments that are locked to this secret's hash."""
        yield from self._call(key, hashlib.sha256(secret).digest(), "reveal", secret)

    def finish(self, key: str, terms: Terms, amounts: tuple[int, int], signatures: tuple[bytes, bytes]) -> Iterator[Step]:
        """Close a channel by agreement, paying both parties without a dispute period."""
        yield from self._call(key, terms.id, "finish", terms.as_arguments(), *amounts, *map(split, signatures))

    def settle(self, key: str, terms: Terms, known: Sequence[Sequence[Lock]] = ()) -> Iterator[Step]:
        """Pay out a channel after its dispute period, yielding progress. Hash locks that are not in `known` are read from the logs."""
        state = self.state(terms.id)
        locks = {hash_locks(each): [(lock.amount, lock.hash, lock.expiry) for lock in each] for each in ((), *known)}
        logs = self._events("Claimed", terms.id, state.until_block - PERIOD_BLOCKS)
        while not set(state.locks) <= locks.keys():
            if (event := next(logs, None)) is None:
                raise NotCompleted("the node has pruned the logs needed to settle this channel: use a node that keeps old blocks")
            locks[hash_locks([Lock(*each) for each in event[3]])] = list(event[3])
        yield from self._call(key, terms.id, "settle", terms.as_arguments(), *(locks[each] for each in state.locks))

    def payouts(self, id: bytes) -> tuple[int, int] | None:
        """Return the wei that each party of a settled channel got, or None if the node lacks the block of the settlement."""
        return next(((first, second) for first, second in self._events("Settled", id)), None)

    def owed(self, account: bytes, shard: int) -> int:
        """Return the wei that the contract still owes an account because earlier payouts to it failed."""
        return int.from_bytes(self._views("owed", [(account, shard)])[0])

    def withdraw(self, key: str, account: bytes, shard: int) -> Iterator[Step]:
        """Retry an account's failed payouts."""
        yield from self._call(key, account + shard.to_bytes(4), "withdraw", account, shard)

    def revealed(self, hashes: Sequence[bytes]) -> set[bytes]:
        """Return the subset of `hashes` whose secrets have been revealed on this shard."""
        return {hash for hash, time in zip(hashes, self._views("revealed", [(each,) for each in hashes]), strict=True) if any(time)}

    def secret(self, hash: bytes) -> bytes:
        """Return a hash lock's secret from the event that revealed it. Raise UserError if the node does not have that event."""
        for (secret,) in self._events("Revealed", hash):
            return bytes(secret)
        raise UserError(
            f"the node lacks the block of shard {self.shard} that revealed a payment's secret: use a node that keeps old blocks"
        )

    @property
    def _to(self) -> str:
        return "0x" + self.address.hex()

    def _binding(self, mark: bytes | None, saved: list[bytes]) -> ChainBinding:
        return ChainBinding(self._rpc, mark, saved.append, subject="the record of a payment channel", remedy="try again")

    def _views(self, view: str, arguments: Sequence[tuple[object, ...]], tag: str = "latest") -> list[bytes]:
        """Call a view function once per argument tuple. Return the raw outputs, which are empty if the contract is not deployed."""
        calls = [("eth_call", ({"to": self._to, "data": "0x" + artefact(CONTRACT).call(view, each).hex()}, tag)) for each in arguments]
        return [bytes.fromhex(result[2:]) for part in batches(calls) for result in self._rpc.batch(part)]

    def _events(self, event: str, topic: bytes, first: int = 0) -> Iterator[tuple[Any, ...]]:
        """Yield the contract's matching events, newest first. Skip blocks that the node no longer stores."""
        topics = ["0x" + artefact(CONTRACT).topics[event].hex(), "0x" + topic.hex()]
        for log in read_logs(self._rpc, self._to, topics, first, self.head().number, newest_first=True, skips_missing=True):
            yield artefact(CONTRACT).decode_event(event, bytes.fromhex(log["data"][2:]))

    def _call(self, key: str, subject: bytes, method: str, *arguments: object) -> Iterator[Step]:
        """Send a transaction that calls a contract method, and wait until it is mined. Yield progress reports."""
        submitter = self.prepare(key)
        data = artefact(CONTRACT).call(method, arguments)
        where = f"shard {self.shard}"
        job = f"{method} {subject.hex()}"
        action = f"the transaction to {method} on {where}"
        try:
            pending = submitter.start(self._to, data, gas=URGENT_GAS.get(method), job=job, action=action)
        except NotCompleted as error:
            if "insufficient funds" not in str(error).lower():
                raise
            # Only this account can act on its channels, so another key is no remedy.
            advice = "send coins to it"
            if is_public(load_account(key).address):
                advice = "it needs coins, but everybody knows its key, so strangers can spend them"
            raise NotCompleted(f"the account cannot pay the gas for {action}: {advice}") from error
        hash = pending.hashes[-1]
        yield Step("sent", f"sent to {where}: {hash}", {"hash": hash, "shard": self.shard, "nonce": pending.nonce})
        receipt = submitter.wait(pending, TRANSACTION_TIMEOUT_SECONDS, action)
        number = int(receipt["blockNumber"], 16)
        if receipt["status"] != "0x1":
            raise NotCompleted(f"transaction {receipt['transactionHash']} was mined in block {number} of {where}, but failed there")
        details = {"block": number, "block_hash": receipt["blockHash"], "gas_used": int(receipt["gasUsed"], 16)}
        yield Step("included", f"included in block {number} of {where}", details)

    def _send(self, key: str, to: str, through: SourceTransaction) -> Iterator[Step]:
        request = TransactionRequest(
            key=key, to=to, value=through.value, shard=self.shard, to_shard=self.shard, data=b"", wait="included", through=through
        )
        yield from TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS).steps()


def batches(items: Sequence[Item]) -> list[Sequence[Item]]:
    """Split `items` into parts that fit one JSON-RPC batch each."""
    return [items[at : at + BATCH_MAX] for at in range(0, len(items), BATCH_MAX)]


def _decode_state(result: bytes) -> State:
    if not result:
        return State((0, 0), (0, 0), 0, 0, False)
    (one, other), until, until_block, is_over = artefact(CONTRACT).decode_result("channel", 1, result)
    return State((one[0], other[0]), (one[1], other[1]), until, until_block, is_over, (one[3], other[3]))


def require_contract(home: Home, terms: Terms) -> None:
    """Raise UserError if the payment channel was set up for a different chain or contract than the one we use."""
    if (terms.home, terms.chain_id, terms.contract) != (home.shard, home.chain_id, home.address):
        raise UserError("the other party uses another network or another version of shardnet: use the same for both parties")

"""Signs the loads, and prepares a network for them. Each stream has its own accounts, so a lost transaction blocks no later load."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass

import coincurve

from benchmarks.cluster import CHAIN_ID_BASE, BenchmarkNetwork
from benchmarks.load.funding import BATCH_CALLS
from benchmarks.load.pools import Unsigned, creation_code
from benchmarks.load.signing import encode_batch, encode_send, sign
from benchmarks.load.stage import DEPLOY_GAS, EXAMPLES, TIMEOUT_SECONDS, Account, call
from benchmarks.load.workload import Action, address_of
from benchmarks.network.loads import SHARDS, Kind, Load, Stream
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.transactions.rlp import creation_address
from shardnet.client.rpc import Client

PAYER = coincurve.PrivateKey.from_hex(FAUCET_ACCOUNT.key[2:])
ORDERS = creation_address(address_of(PAYER), 0)
"""The contract that calls the other shard and receives the callback."""
COUNTER = creation_address(address_of(PAYER), 1)
COUNTER_CREATION = bytes.fromhex("675f546001015f55005f5260086018f3")
"""Creation code of the called contract, which adds 1 to its first storage slot."""
SENDER_WEI = 10**20
ORDER_WEI = 10**16
"""Coins attached to a call, from which its delivery and callback are paid."""
ORDER_GAS = 300_000
CALL_GAS = 100_000


@dataclass(frozen=True, slots=True)
class Request:
    """One encoded JSON-RPC request that sends transactions."""

    due_seconds: float
    hashes: tuple[str, ...]
    body: bytes


@dataclass(frozen=True, slots=True)
class SignedStream:
    """The signed transactions of a stream."""

    stream: Stream
    senders: tuple[bytes, ...]
    receiver: bytes
    """The address to which each transfer pays 1 wei, so that its balances count the successful ones."""
    lanes: dict[tuple[int, int], list[Request]]
    """The requests for each shard and node. A sender uses one node, so its nonces arrive in order."""

    @property
    def hashes(self) -> list[str]:
        return [name for requests in self.lanes.values() for request in requests for name in request.hashes]


def sign_load(load: Load) -> list[SignedStream]:
    """Return a load's signed streams, which are valid on any fresh network after `prepare`."""
    return [_sign_stream(stream, f"shardnet.network {load.name} {number}".encode()) for number, stream in enumerate(load.streams)]


def _sign_stream(stream: Stream, seed: bytes) -> SignedStream:
    keys = [coincurve.PrivateKey(keccak256(seed + sender.to_bytes(4, "big"))) for sender in range(stream.senders)]
    receiver = keccak256(seed)[12:]
    contents = [_content(stream.kind, (shard + 1) % SHARDS, receiver) for shard in range(SHARDS)]
    signed = defaultdict[tuple[int, int], list[tuple[float, bytes]]](list)
    for number, due in enumerate(stream.due_seconds):
        turn, shard = divmod(number, SHARDS)
        nonce, sender = divmod(turn, stream.senders)
        signed[shard, sender % stream.nodes].append((due, sign(keys[sender], CHAIN_ID_BASE + shard, nonce, *contents[shard])))
    size = stream.batch_size
    lanes = {lane: [_request(each[first : first + size]) for first in range(0, len(each), size)] for lane, each in signed.items()}
    return SignedStream(stream, tuple(map(address_of, keys)), receiver, lanes)


def _request(signed: Sequence[tuple[float, bytes]]) -> Request:
    times, raws = zip(*signed, strict=True)
    body = encode_batch([encode_send(number, raw) for number, raw in enumerate(raws)])
    return Request(max(times), tuple("0x" + keccak256(raw).hex() for raw in raws), body)


def _content(kind: Kind, other_shard: int, receiver: bytes) -> Unsigned:
    match kind:
        case Kind.LOCAL:
            return Action.TRANSFER.value, receiver, 1, b""
        case Kind.CROSS:
            return Action.CROSSING.value, OUTBOX, 1, OUTBOX_CONTRACT.encode_call("transfer", other_shard, receiver)
        case Kind.CALLBACK:
            return ORDER_GAS, ORDERS, ORDER_WEI, call("order(uint32,address,uint64,bytes)", other_shard, COUNTER, CALL_GAS, b"")


def prepare(cluster: BenchmarkNetwork, streams: Sequence[SignedStream]) -> None:
    """Deploy the contracts and fund the senders on a fresh network. Raise `UserError` if that fails."""
    codes = creation_code(EXAMPLES / "callback/orders.json"), COUNTER_CREATION
    setup: list[Unsigned] = [(DEPLOY_GAS, b"", 0, code) for code in codes]
    setup += [(Action.TRANSFER.value, sender, SENDER_WEI, b"") for stream in streams for sender in stream.senders]
    with ExitStack() as stack:
        awaited = []
        for shard in range(SHARDS):
            client = stack.enter_context(closing(Client(cluster.url(0, shard), TIMEOUT_SECONDS)))
            account = Account(client, CHAIN_ID_BASE + shard, PAYER)
            calls = [("eth_sendRawTransaction", (account.signed(*transaction),)) for transaction in setup]
            hashes = [name for first in range(0, len(calls), BATCH_CALLS) for name in client.batch(calls[first : first + BATCH_CALLS])]
            awaited.append((account, [*hashes[: len(codes)], hashes[-1]]))
        for account, hashes in awaited:
            account.finish(hashes)

"""An in-memory node that returns real structures, and a client for its JSON-RPC application."""

import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

import trio
from eth_account import Account as Key

from node.admission.rollback_gate import RollbackGate
from node.backend.beacon_interface import VersionsView, VersionView
from node.backend.finality import FinalityView
from node.backend.values import (
    BeaconHead,
    BlockRef,
    CrosslinkView,
    Heads,
    PoolCounts,
    PooledTransaction,
    PoolView,
    ReceiptProgress,
    Replay,
    SupplyTerms,
)
from node.executors.requests.calls import Call, CreateAccessList, DumpState, EstimateGas, FeeHistory, FindUsers, Logs
from node.executors.requests.reads import (
    Account,
    AccountsPage,
    Block,
    BlockLogs,
    BlockReceipts,
    Code,
    Header,
    OutgoingIn,
    Outline,
    ReceiptsAt,
    Storage,
    TransactionAt,
)
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.exchange import Request
from primitives.errors import BlockReason, InvalidBlock, InvalidQuery, QueryReason
from primitives.forks import UPGRADES
from primitives.genesis import Genesis, GenesisValidator
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptForm
from shard.transactions import decode_transaction
from shard.views import (
    AccessOutcome,
    AccountView,
    BalancePage,
    BlockView,
    CallOutcome,
    Estimate,
    FeeHistoryBlock,
    LogView,
    NextBlock,
    OutgoingReceipt,
    ReceiptView,
    TransactionView,
    UsersPage,
    big,
)
from tests.node.rpc.explored import Explored
from tests.node.rpc.fake_beacon import BASE_FEE, GENESIS_TIME, FakeBeacon, FakeChannels, header
from tests.node.rpc.fake_connection import FakeConnection
from tests.node.rpc.fake_controls import FakeControls

CHAIN_ID = 735_700
FORM = ReceiptForm(0x7D, CHAIN_ID)
KEY = Key.from_key(b"\x11" * 32)
ALICE = bytes.fromhex(KEY.address[2:])
CONTRACT = b"\xc0" * 20
TOPIC = b"\x07" * 32
GENESIS = Genesis(
    parameters=Parameters(),
    timestamp=GENESIS_TIME,
    seed=bytes(32),
    validators=(GenesisValidator(public_key=b"\x01" * 48, proof_of_possession=b"\x02" * 96, stake=1, fee_address=b"\x03" * 20),),
)
RECEIPT = CrossShardReceipt(1, 0, 4, 0, b"\xaa" * 20, b"\xbb" * 20, 1000, 0, 5, b"\xaa" * 20, b"")
RECEIPT_ID = RECEIPT.identity(FORM)


def sign(**fields) -> bytes:
    filled = {"nonce": 0, "gas": 21_000, "value": 7, "to": "0x" + "22" * 20, "chainId": CHAIN_ID, "data": "0x", **fields}
    return bytes(KEY.sign_transaction({k: v for k, v in filled.items() if v is not None}).raw_transaction)


DYNAMIC = {"maxFeePerGas": 3 * BASE_FEE, "maxPriorityFeePerGas": BASE_FEE}
ACCESS = [{"address": "0x" + "33" * 20, "storageKeys": ["0x" + "44" * 32]}]


def authorization() -> dict:
    return KEY.sign_authorization({"chainId": CHAIN_ID, "address": "0x" + "55" * 20, "nonce": 1})


SIGNED = {
    "legacy": sign(gasPrice=2 * BASE_FEE),
    "access list": sign(nonce=1, gasPrice=2 * BASE_FEE, type=1, accessList=ACCESS, gas=50_000),
    "dynamic fee": sign(nonce=2, accessList=ACCESS, gas=50_000, **DYNAMIC),
    "set code": sign(nonce=3, gas=100_000, authorizationList=[authorization()], **DYNAMIC),
    "creation": sign(nonce=4, gas=100_000, to=None, data="0x6000", **DYNAMIC),
}
POOLED = sign(nonce=5, **DYNAMIC)


class FakeShard(Explored):
    """A shard of ten blocks.

    Block 5 holds one delivered receipt and a transaction of each type. Every request raises `raises` if it is set.
    """

    def __init__(self) -> None:
        self.blocks: list[BlockView] = []
        self.receipts: dict[bytes, ReceiptView] = {}
        self.raises: Exception | None = None
        self.outcome = CallOutcome(True, b"\x2a", 21_000, "")
        self.estimate = Estimate(21_000, None)
        self.submitted: list[bytes] = []
        self.asked: list[object] = []
        self.answers: dict[type, Callable[[Any], Awaitable[object]]] = {}
        """Handlers that override the response, by request type."""
        self.rollbacks = RollbackGate()
        self.gate: trio.Event | None = None
        self.waiting = trio.Event()
        """Set once a request is waiting at the gate."""
        self.pool = PoolCounts(3, 1)
        self.word = bytes(31) + b"\x38"
        self.outgoing: dict[bytes, OutgoingReceipt] = {}
        self.dropped, self.is_proposer = {}, True
        self.pooled = {decode_transaction(POOLED).hash: PooledTransaction(POOLED, ALICE)}
        for number in range(11):
            view = header(number, 500_000 if number == 5 else 0)
            self.blocks.append(BlockView(view.hash(), view.encode(), 700, self._transactions(view) if number == 5 else ()))
        for transaction in self.blocks[5].transactions:
            self.receipts[transaction.hash] = self._receipt(transaction)

    @staticmethod
    def _transactions(block: ShardHeader) -> tuple[TransactionView, ...]:
        place, rest = (block.number, block.hash()), (big(BASE_FEE), block.timestamp)
        delivered = TransactionView(RECEIPT_ID, RECEIPT.transaction_bytes(FORM), RECEIPT.sender, *place, 0, *rest)
        users = [TransactionView(decode_transaction(raw).hash, raw, ALICE, *place, i, *rest) for i, raw in enumerate(SIGNED.values(), 1)]
        return (delivered, *users)

    @staticmethod
    def _receipt(transaction: TransactionView) -> ReceiptView:
        place = (transaction.block_number, transaction.block_hash, transaction.hash, transaction.index, 0, transaction.timestamp)
        log = LogView(CONTRACT, (TOPIC,), b"\x01", *place)
        creates = transaction.raw == SIGNED["creation"]
        to = None if creates else b"\x22" * 20
        return ReceiptView(transaction, 1, 21_000, 42_000, big(BASE_FEE), bytes(256), (log,), to, CONTRACT if creates else None)

    def heads(self) -> Heads:
        refs = [BlockRef(n, self.blocks[n].hash) for n in (10, 10, 8)]
        return Heads(*refs, BASE_FEE, BASE_FEE + 5)

    def next_block(self, sender=None, nonce=None) -> NextBlock:
        return NextBlock(self.blocks[10].hash, GENESIS_TIME + 100, bytes(20), b"", GENESIS_TIME + 100)

    async def request(self, request):
        await self._take(request)
        answer = self.answers.get(type(request))
        return self._answer(request) if answer is None else await answer(request)

    async def _take(self, request) -> None:
        self.asked.append(request)
        if self.gate is not None:
            self.waiting.set()
            await self.gate.wait()
        if self.raises is not None:
            raise self.raises

    def _answer(self, request):
        match request:
            case Header(selector):
                found = self._find(selector)
                return None if found is None else found.header
            case Block(selector):
                return self._find(selector)
            case Outline(selector):
                found = self._find(selector)
                return None if found is None else found.outline()
            case TransactionAt(selector, index):
                found = self._find(selector)
                return found.transactions[index] if found is not None and index < len(found.transactions) else None
            case BlockReceipts(selector):
                found = self._find(selector)
                return None if found is None else tuple(self.receipts[t.hash] for t in found.transactions)
            case ReceiptsAt(selector, first, end):
                found = self._find(selector)
                return None if found is None else tuple(self.receipts[t.hash] for t in found.transactions[first:end])
            case BlockLogs(block_hash):
                return tuple(log for receipt in self.receipts.values() for log in receipt.logs if log.block_hash == block_hash)
            case Account(selector, address):
                found = AccountView(6, big(10**18), bytes(32)) if address == ALICE else AccountView(0, b"", bytes(32))
                return None if self._find(selector) is None else found
            case Code(selector, address):
                return None if self._find(selector) is None else b"\x60\x00" if address == CONTRACT else b""
            case Storage(selector):
                return None if self._find(selector) is None else self.word
            case FindUsers(group, _):
                return UsersPage((), group[:1], None)
            case AccountsPage(_, after, count):
                return BalancePage(3, big(99), None) if after else BalancePage(count, big(1000), b"\x09" * 32)
            case OutgoingIn(block_hash):
                return tuple(r for r in self.outgoing.values() if r.block_hash == block_hash)
            case _:
                return self._call(request)

    def _call(self, request):
        match request:
            case Logs(wanted):
                if isinstance(wanted.last, int) and wanted.last >= len(self.blocks):
                    raise InvalidQuery(QueryReason.BEYOND_HEAD, "block range extends beyond current head block")
                return tuple(log for receipt in self.receipts.values() for log in receipt.logs)
            case Call(selector):
                self._at(selector)
                return self.outcome
            case DumpState():
                return b"\x1f\x8b"
            case CreateAccessList(selector):
                self._at(selector)
                return AccessOutcome(((CONTRACT, (bytes(32),)),), self.outcome)
            case EstimateGas(selector):
                self._at(selector)
                return self.estimate
            case FeeHistory(count, newest, percentiles):
                fees, rewards = (big(BASE_FEE), big(BASE_FEE + 5)), tuple(big(3) for _ in percentiles)
                heights = range(newest - count + 1, newest + 1)
                return tuple(FeeHistoryBlock(n, *fees, 500_000 if n == 5 else 0, 30_000_000, rewards, n == 5) for n in heights)
            case _:
                return self._explore(request)

    def _find(self, selector) -> BlockView | None:
        if isinstance(selector, bytes):
            return next((b for b in self.blocks if b.hash == selector), None)
        if isinstance(selector, str):
            selector = {"latest": 10, "safe": 10, "finalized": 8, "earliest": 0}[selector]
        return self.blocks[selector] if selector < len(self.blocks) else None

    def _at(self, selector) -> None:
        if self._find(selector) is None:
            raise InvalidQuery(QueryReason.UNKNOWN_BLOCK, "header not found")

    async def accounts(self, wanted) -> list[AccountView | None]:
        return [await self.request(Account(*one)) for one in wanted]

    async def transaction(self, hash) -> TransactionView | None:
        await self._take(hash)
        return self.receipts[hash].transaction if hash in self.receipts else None

    async def receipt(self, hash) -> ReceiptView | None:
        await self._take(hash)
        return self.receipts.get(hash)

    async def outgoing_receipt(self, id) -> OutgoingReceipt | None:
        return self.outgoing.get(id)

    async def outgoing_of(self, transaction_hash) -> tuple[OutgoingReceipt, ...]:
        return tuple(r for r in self.outgoing.values() if r.transaction_hash == transaction_hash)

    async def submit_many(self, raws) -> list[bytes | Exception]:
        found = []
        for raw in raws:
            try:
                found.append(await self.submit(raw))
            except Exception as error:
                found.append(error)
        return found

    async def submit(self, raw) -> bytes:
        await self._take(raw)
        self.submitted.append(raw)
        return decode_transaction(raw).hash

    async def pending_nonce(self, address) -> int:
        return 9

    async def pooled_transaction(self, hash) -> PooledTransaction | None:
        return self.pooled.get(hash)

    def dropped_transaction(self, hash):
        return self.dropped.get(hash)

    def builds_blocks(self) -> bool:
        return self.is_proposer

    def pool_counts(self) -> PoolCounts:
        return self.pool

    def pool_content(self, sender) -> PoolView:
        return PoolView({ALICE: {5: PooledTransaction(POOLED, ALICE)}}, {}) if sender in (None, ALICE) else PoolView({}, {})


@dataclass
class Observer:
    requests: list[tuple[str, str]] = field(default_factory=list)
    limits: list[str] = field(default_factory=list)
    open_now: int = 0
    all_closed: trio.Event = field(default_factory=trio.Event)

    def request(self, method, outcome) -> None:
        self.requests.append((method, outcome))

    def limit_hit(self, limit) -> None:
        self.limits.append(limit)

    def connections(self, open_now) -> None:
        self.open_now = open_now
        if not open_now:
            self.all_closed.set()


class FakeFeed:
    def __init__(self) -> None:
        self.listeners = []

    def listen(self, listener) -> None:
        self.listeners.append(listener)

    def tell(self, event) -> None:
        for listener in self.listeners:
            listener(event)


class FakeNode:
    """Two shards; set one to None for a shard that is not hosted."""

    def __init__(self) -> None:
        self.genesis = GENESIS
        self.feed = FakeFeed()
        self.shards: list[FakeShard | None] = [FakeShard(), FakeShard()]
        self.ready = True
        self.problems: list[str] = []
        self.beacon = FakeBeacon()
        self.controls = FakeControls()
        self.channels = FakeChannels()
        self.proof: bytes | None = b"\x01\x02"
        self.finalities: dict[int | None, FinalityView] = {}
        self.crossed = ReceiptProgress(BlockRef(3, b"\x0c" * 32), GENESIS_TIME + 7, 1000 * (GENESIS_TIME + 6) + 250)
        self.final, self.queued, self.arrived = {}, {}, {}
        self.arrived_at = lambda *receipt: self.arrived.get(receipt)
        self.final_at, self.queued_at = lambda *block: self.final.get(block), lambda hash: self.queued.get(hash)

    def instruct(self, instruction) -> None:
        raise InvalidBlock(BlockReason.BAD_OPERATION, f"there is no validator {instruction.validator}")

    def accuse(self, evidence) -> None:
        raise InvalidBlock(BlockReason.BAD_EVIDENCE, "the two votes do not conflict")

    def shard(self, shard) -> FakeShard | None:
        return self.shards[shard] if shard < len(self.shards) else None

    def serves(self, shard) -> bool:
        return self.always_hosts(shard) and self.shard(shard) is not None

    def runs_all_validators(self) -> bool:
        return True

    def always_hosts(self, shard) -> bool:
        return self.shards[shard] is not None

    def beacon_head(self) -> BeaconHead:
        links = tuple(CrosslinkView(BlockRef(20, b"\x0d" * 32), BASE_FEE) for _ in self.shards)
        return BeaconHead(BlockRef(12, b"\x0b" * 32), 1, 14, GENESIS_TIME + 12, 0, bytes(32), b"\x0e" * 32, links)

    def committee(self, chain) -> tuple[int, ...]:
        return (0,)

    def replays(self) -> list[Replay]:
        return []

    def claimed_height(self, shard: int) -> int:
        return 0

    def joining(self, shard: int) -> float | None:
        return None

    def versions(self) -> VersionsView:
        amsterdam = VersionView(32, UPGRADES[32])
        return VersionsView(VersionView(1, UPGRADES[31]), amsterdam, (amsterdam,))

    def peers(self) -> int:
        return 3

    def supply(self) -> SupplyTerms:
        crosslinks = (BlockRef(5, b"\x05" * 32), BlockRef(6, b"\x06" * 32))
        return SupplyTerms(BlockRef(12, b"\x0b" * 32), crosslinks, (60, 39), ((0, 1, 1),), 10, 0, 0, 0, 112, 0, 2)

    async def finality(self, shard, epoch) -> FinalityView | None:
        return self.finalities.get(epoch)

    async def receipt_proof(self, receipt) -> bytes | None:
        return self.proof

    async def receipt_progress(self, receipt) -> ReceiptProgress:
        return self.crossed

    def is_ready(self) -> bool:
        return self.ready

    def health(self) -> list[str]:
        return self.problems


@dataclass
class Answer:
    status: int
    headers: dict[bytes, bytes]
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


class Client:
    """Calls the application as the HTTP server does."""

    def __init__(self, default_path: str = "/shard/0", node=None) -> None:
        self.node = node or FakeNode()
        self.observer = Observer()
        self.app = RpcRouter(self.node, version="shardnet/test", allowed_hosts=["node.example"], observe=self.observer)
        self.connection = FakeConnection(default_path)
        """The connection of the last request."""

    @property
    def shard(self) -> FakeShard:
        return self.node.shards[0]

    async def http(self, method="POST", path="/", body=b"", headers=None, chunks=None) -> Answer:
        given = {b"host": b"127.0.0.1:8545", b"content-type": b"application/json"} | (headers or {})
        self.connection = connection = FakeConnection(self.connection.default_path, chunks or [body])
        await self.app.serve(Request(method, path, {k: v for k, v in given.items() if v is not None}), connection)
        return Answer(*connection.answered)

    async def post(self, body: object, path="/", **kwargs) -> Answer:
        raw = body if isinstance(body, bytes) else json.dumps(body).encode()
        return await self.http(path=path, body=raw, **kwargs)

    async def call(self, method: str, *params, path="/"):
        """Call a method and return the JSON-RPC response object."""
        answer = await self.post({"jsonrpc": "2.0", "id": 1, "method": method, "params": list(params)}, path)
        assert answer.status == 200
        envelope = answer.json
        assert envelope["jsonrpc"] == "2.0"
        assert envelope["id"] == 1
        return envelope

    async def result(self, method: str, *params, path="/"):
        envelope = await self.call(method, *params, path=path)
        assert "error" not in envelope, envelope
        return envelope["result"]

    async def error(self, method: str, *params, path="/") -> tuple[int, str]:
        error = (await self.call(method, *params, path=path))["error"]
        return error["code"], error["message"]

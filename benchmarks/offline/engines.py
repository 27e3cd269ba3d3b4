"""Compares the CPU time of both EVM engines on local transfers, cross-shard transfers and programs. Needs no network.

The compared cases alternate, and the result is the median of the per-round ratios, which a busy machine barely affects.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from benchmarks.offline.inbound_worst import make_reference
from benchmarks.offline.slow_programs import push
from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure, percentile
from primitives.forks import GENESIS_VERSION
from primitives.genesis import Genesis, GenesisAccount, GenesisValidator
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.database import MemoryDatabase
from shard.engine.interface import BlockContext
from shard.engines import ENGINES, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.results import BuildContext
from shardnet.simulator.workload import User, make_users, sign

NAME = "engines"
TRANSFERS = 100
"""Number of transfers per block."""
SKIPPED_ROUNDS = 1
"""Rounds that are not counted, because they pay for imports and for creating the accounts."""
ROUNDS = 5
CROSSING_RATIO_MAX = 3.0
SLOWER_MAX = 1.2
GWEI = 10**9
USERS = make_users(1, 4)
GAS_LIMIT = 21_000
OUTBOX_GAS = 150_000
PROGRAM_GAS = 3_000_000
AGAIN = "617530" + "5a" + "11" + "6001" + "57" + "00"
"""Bytecode that jumps back to the start of the loop while more than 30,000 gas remain."""
PROGRAMS = {
    "500,000 cheap steps": bytes.fromhex("5f" + "5b" + "6007026003018060021c18" + AGAIN),
    "hashes in a loop": bytes.fromhex("5f" + "5b" + "805f5260205f2018" + AGAIN),
    "stores in a loop": bytes.fromhex("5f" + "5b" + "60010180600755" + AGAIN),
}
"""Bytecode of the benchmark programs by name. Each loops until its gas runs low."""
NEW_CODE = {"60 contracts, each run ten times": (60, 10), "200 contracts, each run once": (200, 1)}
"""The cases with code that is new to the engine, by name: the number of contracts, and the runs of each."""


def make_executor(engine: str, parameters: Parameters, users: list[User]) -> ShardExecutor:
    """Return the executor of an in-memory shard on which `users` are funded."""
    validator = GenesisValidator(public_key=b"\1" * 48, proof_of_possession=b"\2" * 96, stake=1, fee_address=bytes(20))
    accounts = tuple(GenesisAccount(address=user.address, balance=10**24) for user in users)
    genesis = Genesis(parameters=parameters, timestamp=1, seed=bytes(32), validators=(validator,), accounts=accounts)
    database = MemoryDatabase()
    return ShardExecutor(database, genesis, 0, make_engine(engine, parameters, 0, StateReader(database)), time.monotonic)


@dataclass
class TransferShard:
    """An in-memory shard whose blocks hold only local transfers or only cross-shard ones."""

    engine: str
    is_crossing: bool
    parameters: Parameters = field(default_factory=lambda: new_network_parameters(shard_count=2))

    def __post_init__(self) -> None:
        self._executor = make_executor(self.engine, self.parameters, USERS)
        self._parent: bytes = ShardHeader.decode(self._executor.latest.result.header).hash()
        self._sent = 0
        self._blocks = 0

    def seconds(self) -> float:
        """Build one block and return its CPU seconds per transfer."""
        candidates = [self._transfer() for _ in range(TRANSFERS)]
        self._blocks += 1
        context = BuildContext.of(
            reference=make_reference(self.parameters),
            coinbase=bytes(20),
            epoch=0,
            view=self._blocks,
            proposer=0,
            timestamp=1000 + self._blocks,
            available={},
        )
        started = time.process_time()
        built = self._executor.build(self._parent, context, tuple(candidates), 60_000)
        taken = time.process_time() - started
        assert built is not None
        assert len(built.result.transaction_hashes) == TRANSFERS
        self._parent = built.result.hash
        return taken / TRANSFERS

    def _transfer(self) -> tuple[bytes, bytes]:
        user = USERS[self._sent % len(USERS)]
        nonce = self._sent // len(USERS)
        receiver = USERS[(self._sent + 1) % len(USERS)].address
        self._sent += 1
        if not self.is_crossing:
            return sign(
                user=user, parameters=self.parameters, shard=0, destination=receiver, value=1, data=b"", nonce=nonce, gas=GAS_LIMIT
            ), user.address
        data = OUTBOX_CONTRACT.encode_call("transfer", 1, receiver)
        return sign(
            user=user, parameters=self.parameters, shard=0, destination=OUTBOX, value=1, data=data, nonce=nonce, gas=OUTBOX_GAS
        ), user.address


class Bench:
    """An engine with preloaded contracts, for timing receipt delivery without an executor."""

    def __init__(self, engine: str, contracts: dict[bytes, bytes]) -> None:
        self._nodes: dict[bytes, bytes] = {}
        self.parameters = new_network_parameters(shard_count=2, gas_limit=10**9, inbound_call_gas_max=10**9 // 4, receipt_gas_max=10**7)
        self._engine = make_engine(engine, self.parameters, 0, self._nodes)
        genesis = self._engine.genesis([GenesisAccount(address=a, nonce=1, code=code) for a, code in contracts.items()])
        self._nodes.update(genesis.writes)
        self._root = genesis.state_root
        self._height = 0

    def seconds(self, receipts: list[CrossShardReceipt]) -> float:
        """Execute a block that delivers `receipts` and return its CPU seconds."""
        self._height += 1
        context = BlockContext(
            number=self._height,
            timestamp=1000 + self._height,
            coinbase=bytes(20),
            gas_limit=self.parameters.gas_limit,
            base_fee=GWEI,
            parent_hash=b"\3" * 32,
            reference=make_reference(self.parameters),
            block_hash=lambda number: b"\4" * 32,
            version=GENESIS_VERSION,
        )
        started = time.process_time()
        block = self._engine.begin(self._root, context)
        for receipt in receipts:
            block.deliver(receipt)
        done = block.finish()
        taken = time.process_time() - started
        self._nodes.update(done.writes)
        self._root = done.state_root
        return taken


def _receipts(first: int, targets: list[bytes], gas: int) -> list[CrossShardReceipt]:
    kind = ReceiptKind.CALL if gas else ReceiptKind.CREDIT
    fee = 2 * gas * GWEI
    return [
        CrossShardReceipt(
            source=1,
            destination=0,
            nonce=first + i,
            kind=kind,
            sender=b"\xb0" * 20,
            to=to,
            amount=1,
            gas_limit=gas,
            fee=fee,
            refund_to=b"\xfe" * 20,
            data=b"",
        )
        for i, to in enumerate(targets)
    ]


def _credit_seconds(bench: Bench, turn: int) -> float:
    targets = [USERS[i % len(USERS)].address for i in range(TRANSFERS)]
    return bench.seconds(_receipts(turn * TRANSFERS, targets, 0)) / TRANSFERS


def _program_seconds(bench: Bench, turn: int) -> float:
    return bench.seconds(_receipts(turn, [b"\xa0" * 20], PROGRAM_GAS))


def _branching(number: int) -> bytes:
    """Return a contract that checks 250 conditions in a row, like a dispatcher. Each `number` gives another contract."""
    condition = bytes.fromhex("36361415") + push(0) + b"\x57"
    return push(number + 1) + b"\x50" + condition * 250 + b"\x00"


def _new_code_seconds(engine: str, count: int, runs: int, turn: int) -> float:
    """Return the CPU seconds to run `count` contracts, each `runs` times. No earlier turn has run their code, so no cache holds it."""
    numbers = range((runs << 32) + turn * count, (runs << 32) + (turn + 1) * count)
    contracts = {(0xA1 << 152 | number).to_bytes(20, "big"): _branching(number) for number in numbers}
    return Bench(engine, contracts).seconds(_receipts(0, [place for place in contracts for _ in range(runs)], 60_000))


def _alternating(one: Callable[[int], float], other: Callable[[int], float]) -> tuple[float, float, list[float]]:
    """Time two cases alternately. Return both medians, and each round's ratio of `other` to `one`."""
    pairs = [(one(turn), other(turn)) for turn in range(SKIPPED_ROUNDS + ROUNDS)][SKIPPED_ROUNDS:]
    ratios = [b / a for a, b in pairs]
    return percentile([a for a, _ in pairs], 0.5), percentile([b for _, b in pairs], 0.5), ratios


def measure_engines() -> list[Figure]:
    """Compare cross-shard with local transfers on each engine, and the fast engine with the reference on loops and on new code."""
    figures = []
    for name in ENGINES:
        local = TransferShard(name, False)
        crossing = TransferShard(name, True)
        bench = Bench(name, {})

        def crossed(turn: int, crossing: TransferShard = crossing, bench: Bench = bench) -> float:
            return crossing.seconds() + _credit_seconds(bench, turn)

        near, far, ratios = _alternating(lambda turn, local=local: local.seconds(), crossed)  # type: ignore[misc]
        figures.append(Figure(NAME, f"{name}: a transfer within a shard, built", near * 1e6, "us"))
        figures.append(Figure(NAME, f"{name}: one to another shard, built there and credited here", far * 1e6, "us"))
        target = CROSSING_RATIO_MAX if name == "fast" else None
        figures.append(Figure.of_pairs(NAME, f"{name}: the second to the first", ratios, "x", target))
    for words, code in PROGRAMS.items():
        reference, fast = (Bench(name, {b"\xa0" * 20: code}) for name in ("reference", "fast"))
        *_, ratios = _alternating(partial(_program_seconds, reference), partial(_program_seconds, fast))
        figures.append(Figure.of_pairs(NAME, f"{words}: fast to reference", ratios, "x"))
    for words, (count, runs) in NEW_CODE.items():
        *_, ratios = _alternating(partial(_new_code_seconds, "reference", count, runs), partial(_new_code_seconds, "fast", count, runs))
        figures.append(Figure.of_pairs(NAME, f"{words}: fast to reference", ratios, "x", SLOWER_MAX))
    return figures

"""Measures how long each tracer takes for a transaction of one million gas. Needs no network."""

from __future__ import annotations

import time

from coincurve import PrivateKey

from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure
from primitives.blocks import ChannelTerms, ShardReference
from primitives.forks import GENESIS_VERSION
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL
from shard.engine.interface import BlockContext
from shard.engine.reference import ReferenceEngine
from shard.rollup.replay import replay
from shard.transactions import Transaction, decode_transaction
from shard.transactions.encoding import encode_signed
from shard.views import TraceConfig

NAME = "tracing"
GAS = 1_000_000
SECONDS_MAX = 1.0
RUNS = 3
KEY = PrivateKey(keccak256(b"benchmark"))
SENDER = keccak256(KEY.public_key.format(compressed=False)[1:])[12:]
TARGET = b"\xa0" * 20
HELPER = b"\xa1" * 20
GWEI = 10**9
AGAIN = "6200ea60" + "5a" + "11" + "6001" + "57" + "00"
"""Bytecode that jumps back to the start of the loop while more than 60,000 gas remain."""
TOKEN = bytes.fromhex(
    "5f"
    + "5b"  # i = 0; loop:
    + "80"
    + "5f52"
    + "60405f20"  # derive a slot from i
    + "80"
    + "54"
    + "6001"
    + "01"
    + "90"
    + "55"  # increment the slot
    + "5f5f60205f5f73"
    + HELPER.hex()
    + "5af150"  # call a contract that logs
    + "6001"
    + "01"
    + AGAIN
)
"""Bytecode that imitates a token in a loop: hash, read and write a slot, and call a contract that logs."""
ARITHMETIC = bytes.fromhex("5f" + "5b" + "6007" + "02" + "6003" + "01" + AGAIN)
"""Bytecode that loops over the cheapest opcodes, to produce as many trace steps as possible."""
HELPER_CODE = bytes.fromhex("60aa60205fa1" + "00")
CONFIGS = {
    "callTracer": TraceConfig(tracer="callTracer", with_log=True),
    "prestateTracer": TraceConfig(tracer="prestateTracer", diff_mode=True),
    "struct logs": TraceConfig(disable_storage=True),
}


def _transaction(parameters: Parameters) -> Transaction:
    raw = encode_signed(KEY, chain_id=parameters.chain_id(0), nonce=0, fee=3 * GWEI, tip=GWEI, gas=GAS, to=TARGET, value=0, data=b"")
    return decode_transaction(raw)


def seconds_of(code: bytes, config: TraceConfig) -> float:
    """Return the CPU seconds to trace a transaction that runs `code` until its gas is low, as the best of `RUNS`."""
    parameters = new_network_parameters()
    nodes: dict[bytes, bytes] = {}
    engine = ReferenceEngine(parameters, 0, nodes, replay)
    contracts = {TARGET: code, HELPER: HELPER_CODE}
    accounts = [GenesisAccount(address=address, nonce=1, code=held) for address, held in contracts.items()]
    genesis = engine.genesis([GenesisAccount(address=SENDER, balance=10**24), *accounts])
    nodes.update(genesis.writes)
    terms = (ChannelTerms(GWEI, 0),) * (parameters.shard_count + 1)
    reference = ShardReference(bytes(32), 1, 0, bytes(32), terms, (EMPTY_CHANNEL,) * len(terms))
    context = BlockContext(
        number=1,
        timestamp=1,
        coinbase=bytes(20),
        gas_limit=parameters.gas_limit,
        base_fee=GWEI,
        parent_hash=bytes(32),
        reference=reference,
        block_hash=lambda _: None,
        version=GENESIS_VERSION,
    )
    items = [(_transaction(parameters), SENDER)]
    taken = []
    for _ in range(RUNS):
        started = time.process_time()
        (trace,) = engine.trace_block(genesis.state_root, context, items, range(1), config, lambda: None)
        taken.append(time.process_time() - started)
        assert b'"error"' not in trace, "every frame runs as it should"
        assert b'"failed":true' not in trace, "it runs as it should"
    return min(taken)


def measure_tracing() -> list[Figure]:
    """Measure each tracer's CPU time for one million gas."""
    figures = [
        Figure(NAME, f"a million gas of token work, {name}", seconds_of(TOKEN, config), "s", SECONDS_MAX)
        for name, config in CONFIGS.items()
    ]
    figures.append(Figure(NAME, "a million gas of arithmetic, callTracer", seconds_of(ARITHMETIC, CONFIGS["callTracer"]), "s"))
    limited = TraceConfig(disable_storage=True, limit=10_000)
    return [*figures, Figure(NAME, "the same, 10,000 struct logs", seconds_of(ARITHMETIC, limited), "s")]

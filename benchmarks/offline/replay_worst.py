"""Measures the worst-case time that a shard needs to replay a rollup block, from which `replay_gas` is derived.

The reasoning is in docs/contributing/decisions/rollups.md.
"""

from __future__ import annotations

import gc
import time

import coincurve

from benchmarks.offline.slow_programs import FAMILIES, TARGET, Program, push
from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.receipts import empty_summary
from shard.engine.reference.code import opcode_marks
from shard.engine.reference.rollup import RollupEngine
from shard.executor.blocks.rules import genesis_header
from shard.rollup.replay import InvalidRollupBlock, WitnessRecorder, encode_witness, execute_block, replay
from shard.rollup.rules import ROLLUP, Output, PostedBlock, parameters_of
from shard.transactions.encoding import encode_signed

CHAIN_ID = 990_001
PRICE = 10**9
SHOWN = 8
SECONDS_MAX = 0.5
KEY = coincurve.PrivateKey(b"\x07" * 32)
CREATE = 0xF0
RETURN = 0xF3
GAS = 0x5A
CODE_BYTES = 24_576


def _creating() -> list[Program]:
    """Return programs that create contracts until the gas runs out. They are a worst case, as a rollup charges no gas to store code."""
    found = []
    for size in (32, 4096, CODE_BYTES):
        # Each contract's code starts with the remaining gas, so that all of them differ.
        init = bytes([GAS, 0x5F, 0x53, GAS, 0x60, 0x01, 0x53]) + push(size) + bytes([0x5F, RETURN])
        store = bytes([0x5F + len(init)]) + init + bytes([0x5F, 0x52])
        create = push(len(init)) + push(32 - len(init)) + bytes([0x5F, CREATE, 0x50])
        found.append(Program(f"creations of {size:,} bytes", store + b"\x5b" + create + push(len(store)) + b"\x56"))
    return found


def _transaction(gas: int, data: bytes) -> bytes:
    return encode_signed(KEY, chain_id=CHAIN_ID, nonce=0, fee=PRICE, tip=0, gas=gas, to=TARGET, value=0, data=data)


def seconds_to_judge(program: Program, gas: int) -> float | None:
    """Return the CPU seconds to replay a rollup block that spends `gas` on `program`, or None if the block reads too much state."""
    parameters = parameters_of(CHAIN_ID, gas)
    nodes = dict[bytes, bytes]()
    contracts = {TARGET: program.code, **program.others}
    accounts = [GenesisAccount(address=address, nonce=1, balance=10**18, code=code) for address, code in contracts.items()]
    sender = keccak256(KEY.public_key.format(compressed=False)[1:])[12:]
    state = RollupEngine(parameters, ROLLUP, nodes, replay).genesis([*accounts, GenesisAccount(address=sender, balance=10**18)])
    nodes.update(state.writes)
    parent = genesis_header(parameters, 0, state.state_root, empty_summary(2))
    before = Output.of(parent, empty_summary(2)).id
    block = PostedBlock(1, bytes(20), (), (_transaction(gas, program.data),)).encode()
    reader = WitnessRecorder(nodes, len(block))
    try:
        execute_block(CHAIN_ID, gas, before, block, parent, reader)
    except InvalidRollupBlock:
        return None
    witness = encode_witness(parent.encode(), reader.found)
    gc.collect()
    opcode_marks.cache_clear()
    started = time.process_time()
    replay(CHAIN_ID, gas, before, block, witness)
    return time.process_time() - started


def measure_replay_worst() -> list[Figure]:
    """Measure the rollup replay time of the slowest programs of each family."""
    gas = new_network_parameters().replay_gas
    figures = []
    for family, programs in {**FAMILIES, "creations": _creating}.items():
        measured = [(seconds, program.name) for program in programs() if (seconds := seconds_to_judge(program, gas)) is not None]
        for seconds, name in sorted(measured, reverse=True)[:SHOWN]:
            figures.append(Figure("replay-worst", f"{family}: {name}", seconds, "s", SECONDS_MAX))
    return figures

"""Measures the worst-case seconds per million gas, using deliberately slow programs delivered as cross-shard calls.

The block's gas limit for inbound calls and the gas factors of precompiles are derived from it.
See docs/contributing/decisions/slow-transactions.md.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Sequence

from benchmarks.offline.slow_programs import FAMILIES, TARGET, Program
from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure
from primitives.blocks import ChannelTerms, ShardReference
from primitives.callbacks import CALLBACK_GAS_BYTES, Outcome
from primitives.forks import GENESIS_VERSION
from primitives.genesis import GenesisAccount
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL, RECEIPT_DATA_BYTES_MAX, RECEIPT_FIXED_BYTES, CrossShardReceipt, ReceiptKind, alias_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.interface import BlockContext
from shard.engine.reference import ReferenceEngine
from shard.engine.reference.code import opcode_marks
from shard.prices import DELIVERY_GAS
from shard.rollup.replay import replay

SHOWN = 8
"""Number of slowest programs reported per family."""
BLOCK_SECONDS_MAX = 1.0
UNKNOWN_KIND = 9
PRICE = 10**9


def call_of(program: Program, nonce: int = 0) -> CrossShardReceipt:
    """Return the cross-shard receipt that calls a program."""
    fee = 2 * program.gas * PRICE
    return CrossShardReceipt(
        source=1,
        destination=0,
        nonce=nonce,
        kind=ReceiptKind.CALL,
        sender=b"\xb0" * 20,
        to=TARGET,
        amount=0,
        gas_limit=program.gas,
        fee=fee,
        refund_to=b"\xfe" * 20,
        data=b"",
    )


def filling(count: int, kind: int, first: int = 0, size: int = 0) -> list[CrossShardReceipt]:
    """Return `count` cross-shard receipts that run no code, to fill a block. Nonces start at `first`; each has `size` bytes of data."""
    return [
        CrossShardReceipt(
            source=1,
            destination=0,
            nonce=first + i,
            kind=kind,
            sender=b"\xb0" * 20,
            to=i.to_bytes(20, "big"),
            amount=1,
            gas_limit=0,
            fee=0,
            refund_to=b"\xfe" * 20,
            data=bytes(size),
        )
        for i in range(count)
    ]


def with_callback(count: int, parameters: Parameters) -> tuple[list[CrossShardReceipt], list[CrossShardReceipt]]:
    """Return two lists of `count` receipts, to time callbacks. The first triggers calls to shard 1; the second has their results."""
    gas = 21_000
    sender = b"\xb0" * 20
    alias = alias_of(1, sender)
    price = 2 * gas * PRICE
    fee = 2 * gas * PRICE
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, TARGET, gas, gas, sender, b"")
    requests = [
        CrossShardReceipt(
            source=1,
            destination=0,
            nonce=i,
            kind=ReceiptKind.CALL,
            sender=sender,
            to=OUTBOX,
            amount=price + fee,
            gas_limit=300_000,
            fee=600_000 * PRICE,
            refund_to=sender,
            data=call,
        )
        for i in range(count)
    ]
    results = []
    for i in range(count):
        request = CrossShardReceipt(
            source=0,
            destination=1,
            nonce=2 * i,
            kind=ReceiptKind.CALL_WITH_CALLBACK,
            sender=alias,
            to=TARGET,
            amount=0,
            gas_limit=gas,
            fee=fee,
            refund_to=sender,
            data=gas.to_bytes(CALLBACK_GAS_BYTES, "big"),
        )
        outcome = Outcome(request.identity(parameters.receipt_form), True, b"\1" * parameters.callback_data_max)
        results.append(
            CrossShardReceipt(
                source=1,
                destination=0,
                nonce=count + i,
                kind=ReceiptKind.RESULT,
                sender=OUTBOX,
                to=alias,
                amount=1,
                gas_limit=gas,
                fee=0,
                refund_to=sender,
                data=outcome.encode(),
            )
        )
    return requests, results


def make_reference(parameters: Parameters) -> ShardReference:
    """Return the beacon chain data that a shard needs to build a block, with all channels open and no messages pending."""
    count = parameters.shard_count + 1
    return ShardReference(b"\1" * 32, 1, 0, b"\2" * 32, (ChannelTerms(PRICE, 0),) * count, (EMPTY_CHANNEL,) * count)


def deliver(
    receipts: Sequence[CrossShardReceipt], contracts: dict[bytes, bytes], parameters: Parameters, before: Sequence[CrossShardReceipt] = ()
) -> tuple[int, float]:
    """Deliver `receipts` in one block and return its gas and CPU seconds. `before` is delivered first, in an untimed block."""
    nodes: dict[bytes, bytes] = {}
    engine = ReferenceEngine(parameters, 0, nodes, replay)
    genesis = engine.genesis([GenesisAccount(address=a, nonce=1, balance=10**18, code=code) for a, code in contracts.items()])
    nodes.update(genesis.writes)
    context = BlockContext(
        number=1000,
        timestamp=1000,
        coinbase=bytes(20),
        gas_limit=parameters.gas_limit,
        base_fee=PRICE,
        parent_hash=b"\3" * 32,
        reference=make_reference(parameters),
        block_hash=lambda _: b"\4" * 32,
        version=GENESIS_VERSION,
    )
    root = genesis.state_root
    if before:
        first = engine.begin(root, context)
        for receipt in before:
            first.deliver(receipt)
        done = first.finish()
        nodes.update(done.writes)
        root = done.state_root
    gc.collect()
    opcode_marks.cache_clear()
    started = time.process_time()
    block = engine.begin(root, context)
    for receipt in receipts:
        block.deliver(receipt)
    return block.finish().gas_used, time.process_time() - started


def seconds_per_million(program: Program) -> float:
    """Return the CPU seconds per million gas charged for one call of a program."""
    used, seconds = deliver([call_of(program)], {TARGET: program.code, **program.others}, program.parameters)
    return seconds / used * 1e6


def measure_inbound_worst() -> list[Figure]:
    """Measure the slowest programs of each family, and blocks with as many required receipts as the parameters allow."""
    rules = new_network_parameters()
    figures = []
    blocks = []
    for family, programs in FAMILIES.items():
        measured = sorted(((seconds_per_million(program), program) for program in programs()), key=lambda pair: -pair[0])
        for seconds, program in measured[:SHOWN]:
            factors = {spec.address: spec.inbound_factor for spec in program.fork.precompiles.values()}
            factor = factors.get(program.precompile, 1)
            words = f" ({factor} x its gas)" if factor > 1 else ""
            figures.append(Figure("inbound-worst", f"{family}: {program.name}{words}", seconds, "s a million gas"))
        worst = measured[0][1]
        calls = [call_of(worst, nonce) for nonce in range(rules.inbound_call_gas_max // worst.gas)]
        credits = filling((rules.inbound_gas_max - rules.inbound_call_gas_max) // DELIVERY_GAS, ReceiptKind.CREDIT, len(calls))
        name = f"{len(calls)} calls ({worst.name}), {len(credits)} credits"
        blocks.append((name, [*calls, *credits], {TARGET: worst.code, **worst.others}, worst.parameters))
    small = filling(rules.inbound_call_gas_max // DELIVERY_GAS, ReceiptKind.CALL)
    large = filling(rules.inbound_bytes_max // (RECEIPT_FIXED_BYTES + RECEIPT_DATA_BYTES_MAX), UNKNOWN_KIND, size=RECEIPT_DATA_BYTES_MAX)
    blocks += [(f"{len(small)} calls that do not run", small, {}, rules), (f"{len(large)} unknown kinds with 4 KiB", large, {}, rules)]
    for name, receipts, contracts, parameters in blocks:
        figures.append(Figure("inbound-worst", f"a block: {name}", deliver(receipts, contracts, parameters)[1], "s", BLOCK_SECONDS_MAX))
    requests, results = with_callback(rules.inbound_call_gas_max // DELIVERY_GAS, rules)
    for name, receipts, before in (
        (f"{len(results)} results with 1 KiB", results, requests),
        (f"{len(results)} calls with a callback that do not run", filling(len(results), ReceiptKind.CALL_WITH_CALLBACK), ()),
    ):
        figures.append(Figure("inbound-worst", f"a block: {name}", deliver(receipts, {}, rules, before)[1], "s", BLOCK_SECONDS_MAX))
    return figures

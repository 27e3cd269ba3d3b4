"""Compares the traces and simulated calls of the two engines, with random tracers, gas limits and state overrides."""

import collections
import random
import re

import msgspec
from eth.vm.opcode_values import SELFDESTRUCT

from primitives.errors import InvalidQuery, InvalidTransaction
from primitives.forks import AMSTERDAM
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.engine.reference import ReferenceEngine
from shard.engine.state.account import DELEGATION_PREFIX
from shard.views import AccountOverride, CallRequest, TraceConfig, big
from tests.shard.engine.fast.both import no_meter
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.fast.random_programs import WORDS, Writer
from tests.shard.engine.fast.twins import NETWORKS
from tests.shard.engine.support import GWEI, Shard, address

BUSY = tuple(bytes([0xB1 + i]) * 20 for i in range(3))
WILD = tuple(bytes([0xC1 + i]) * 20 for i in range(3))
DELEGATED = b"\xd1" * 20
PLACES = (*BUSY, *BUSY, *WILD, DELEGATED, *(number.to_bytes(20) for number in (1, 4, 5)), address(1), b"\xee" * 20)
GAS_MAX = 160_000
"""The highest gas limit of a traced call before Amsterdam. It is low because random programs often loop until their gas runs out."""

FRAME_TRACERS = ("callTracer", "callTracer", "parity", "flat", "internal", "error")
OTHER_TRACERS = ("prestateTracer", "erc7562Tracer", "")


def busy_contract(chance: random.Random) -> bytes:
    """Return random code that mostly calls, creates and logs, so that its traces have many frames."""
    writer = Writer(chance, PLACES)
    for _ in range(17):
        writer.push(chance.choice(WORDS))
    for _ in range(chance.randrange(2, 9)):
        chance.choice((writer.call, writer.call, writer.call, writer.log, writer.log, writer.create, writer.storing, writer.loop))()
    if chance.random() < 0.2:
        writer.place()
        writer.code.append(SELFDESTRUCT)
    writer.end()
    return bytes(writer.code)


class Traces:
    """Sends the same requests to a shard on each engine, and asserts that the results are the same bytes."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        codes = {place: busy_contract(chance) for place in BUSY} | {place: Writer(chance, PLACES).write() for place in WILD}
        codes[DELEGATED] = DELEGATION_PREFIX + chance.choice(BUSY)
        fork = chance.choice(({}, *NETWORKS[AMSTERDAM.number :]))
        self.shards = Shard(codes, engine=ReferenceEngine, **fork), Shard(codes, engine=NativeEngine, **fork)
        self.gas_max = GAS_MAX * (4 if fork else 1)
        self.root, self.context = self.shards[0].root, self.shards[0].context()
        self.seen: collections.Counter[str] = collections.Counter()
        """How often each frame type, each error text and a list of logs has appeared in the compared traces."""

    def compare_block(self) -> None:
        """Trace all of a block with a frame tracer. Then trace only its last transaction, with another tracer."""
        chance = self.chance
        gas, sender = chance.randrange(21_000, GAS_MAX), address(3)
        items: list = [CrossShardReceipt(1, 0, 0, ReceiptKind.CALL, sender, chance.choice(BUSY), 5, gas, 2 * gas * GWEI, sender, b"")]
        for nonce in range(3):
            to, data = (None, busy_contract(chance)) if chance.random() < 0.2 else (chance.choice(BUSY), b"")
            gas = chance.randrange(21_000 if to else 70_000, self.gas_max)
            items.append((self.shards[0].transaction(0, to, chance.choice((0, 9)), data, gas, nonce), address(0)))
        for tracers, indices in ((FRAME_TRACERS, range(len(items))), (OTHER_TRACERS, (len(items) - 1,))):
            self._compare("trace_block", items, indices, self._config(tracers))

    def compare_calls(self) -> None:
        """Run and trace one call with several gas limits, which end the call at random instructions."""
        chance, to = self.chance, self.chance.choice((*BUSY, *WILD, DELEGATED))
        request = CallRequest(address(0), to, self.gas_max, big(0), big(chance.choice((0, 9))), chance.randbytes(chance.choice((0, 36))))
        spent = self._compare("call", request).gas_needed
        for _ in range(4):
            words = ((big(chance.randrange(4)), big(chance.randrange(3))),)
            override = AccountOverride(to, big(chance.randrange(3)), words=words, is_whole_storage=chance.random() < 0.5)
            gas = chance.randrange(21_000, max(21_000, min(spent, chance.choice((30_000, spent)))) + 3000)
            varied = msgspec.structs.replace(request, gas=gas, overrides=(override,) if chance.random() < 0.3 else ())
            self._compare("call", varied)
            self._compare("trace_call", varied, self._config(FRAME_TRACERS))

    def _config(self, tracers: tuple[str, ...]) -> TraceConfig:
        chance = self.chance
        return TraceConfig(
            chance.choice(tracers),
            only_top_call=chance.random() < 0.1,
            with_log=chance.random() < 0.9,
            diff_mode=chance.random() < 0.5,
            limit=200,
        )

    def _compare(self, method: str, *arguments):
        results = []
        for shard in self.shards:
            try:
                results.append(getattr(shard.engine, method)(self.root, self.context, *arguments, no_meter))
            except (InvalidQuery, InvalidTransaction) as error:
                results.append(str(error))
        assert results[0] == results[1], (method, arguments, *results)
        self.seen.update(map("".join, re.findall(r'"(?:type|error)":"([^"]+)"|"(logs)"', str(results[0]))))
        return results[0]


def compare_traces(seed: int) -> collections.Counter[str]:
    """Compare the engines on one set of random contracts, and return `Traces.seen`."""
    traces = Traces(random.Random(seed))
    for _ in range(3):
        traces.compare_calls()
    traces.compare_block()
    return traces.seen

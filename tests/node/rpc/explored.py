"""Responses of the shard in `fake.py` to proofs, traces, simulations and searches."""

from collections.abc import Mapping
from types import MappingProxyType

from node.executors.requests.calls import (
    BlockFrames,
    Creator,
    Proof,
    ReplayBlock,
    Search,
    SearchFrames,
    SentBy,
    Simulate,
    SimulateTransaction,
    TraceBlock,
    TraceCall,
    TraceTransaction,
    TransactionFrames,
)
from node.executors.requests.reads import Load, RecordedLoad
from primitives.forks import GENESIS_VERSION
from primitives.headers import EMPTY_TRIE_ROOT
from primitives.parameters import Parameters
from shard.placement.measure import LoadMeter
from shard.placement.prices import Limits
from shard.placement.record import RecordedPage
from shard.simulations import Overlay, SimulatedBlock, SimulatedStep
from shard.views import AccountProof, SearchPage, SlotProof, big

PROVEN = b"\xc2\x01\x02"


class Explored:
    """Responds with its attributes: a search page, simulated blocks, hashes by nonce, and creations by contract."""

    page = SearchPage((), True)
    simulated: tuple[SimulatedBlock, ...] = ()
    by_nonce: Mapping[int, bytes] = MappingProxyType({})
    creations: Mapping[bytes, tuple[bytes, bytes]] = MappingProxyType({})

    load = LoadMeter(0, Limits.of(Parameters(), GENESIS_VERSION), 60).load()

    def _explore(self, request):
        match request:
            case RecordedLoad(first):
                return RecordedPage(((first, b"\x90"),), None)
            case Load():
                return self.load
            case Proof(selector, _, slots):
                proven = tuple(SlotProof(b"\x07", (b"\xc1\x01",)) for _ in slots)
                return None if self._find(selector) is None else AccountProof(3, big(9), bytes(32), EMPTY_TRIE_ROOT, (PROVEN,), proven)
            case TraceCall(selector):
                self._at(selector)
                return b'{"traced":"call"}'
            case TraceTransaction(hash) | TransactionFrames(hash):
                return b'{"traced":"0x%b"}' % hash.hex().encode() if hash in self.receipts else None
            case SearchFrames():
                return b"[]"
            case TraceBlock(selector) | BlockFrames(selector) | ReplayBlock(selector):
                return None if self._find(selector) is None else b"[]"
            case Simulate():
                return self.simulated
            case SimulateTransaction():
                return SimulatedStep(self.outcome, 21_000, False, (), (), Overlay(EMPTY_TRIE_ROOT, {}, 1))
            case Search():
                return self.page
            case SentBy(_, nonce):
                return self.by_nonce.get(nonce)
            case Creator(address):
                return self.creations.get(address)
        raise AssertionError(f"no answer to {request}")

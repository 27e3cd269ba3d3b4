"""The same contracts on both engines, for tests with hand-written code."""

from shard.engine.fast import FastEngine
from shard.engine.reference import ReferenceEngine
from shard.views import CallRequest, TraceConfig, big
from tests.shard.engine.support import Shard, address

RETURN_MEMORY = "595ff3"
"""Code that returns the whole memory."""


def no_meter():
    """Never interrupt."""


def request(to: bytes | None, gas: int = 1_000_000, data: bytes = b"", value: int = 0, **fields) -> CallRequest:
    return CallRequest(address(0), to, gas, big(0), big(value), data, **fields)


class Both:
    """Each method does the same on both engines, asserts that the results are equal, and returns one of them."""

    def __init__(self, codes: dict[bytes, bytes | str], fast_engine=FastEngine, **parameters) -> None:
        """`codes` has each contract's code as bytes or in hexadecimal."""
        contracts = {place: bytes.fromhex(code) if isinstance(code, str) else code for place, code in codes.items()}
        self.shards = [Shard(contracts, engine=engine, **parameters) for engine in (ReferenceEngine, fast_engine)]
        self.reference, self.fast = self.shards
        self.counts = self.fast.engine.counts

    def each(self, action):
        """Call `action` with each shard."""
        expected, actual = map(action, self.shards)
        assert actual == expected
        return expected

    def call(self, *arguments, **fields):
        """Simulate a call. The arguments are those of `request`."""
        return self.each(lambda shard: shard.engine.call(shard.root, shard.context(), request(*arguments, **fields)))

    def trace(self, *arguments, **fields) -> bytes:
        """Trace a call with callTracer. The arguments are those of `request`."""
        call, config = request(*arguments, **fields), TraceConfig("callTracer", with_log=True)
        return self.each(lambda shard: shard.engine.trace_call(shard.root, shard.context(), call, config, no_meter))

    def mine(self, to: bytes | None, gas: int = 1_000_000, data: bytes = b"", value: int = 0):
        """Execute a block with one transaction, and return the block's result."""

        def mine_on(shard):
            block = shard.begin()
            shard.send(block, 0, to, value, data, gas)
            return shard.finish(block)

        return self.each(mine_on)

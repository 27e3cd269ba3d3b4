"""An executor collects no garbage during a block, so a finished call must free its memory without the collector."""

import gc
import tracemalloc

import pytest

from shard.views import CallRequest, TraceConfig, big
from tests.shard.engine.support import Shard, address

CALLEE = b"\xc1" * 20
MEGABYTE = "5f620fffe052"
"""Writes to the last word of 1 MiB of memory."""
ENDINGS = {"stop": "00", "revert": "5f5ffd", "invalid": "fe"}
TRACERS = {"call": None, "structLogs": TraceConfig(), "callTracer": TraceConfig(tracer="callTracer")}


@pytest.mark.parametrize("config", TRACERS.values(), ids=TRACERS)
@pytest.mark.parametrize("ending", ENDINGS.values(), ids=ENDINGS)
def test_finished_call_leaves_no_memory_in_cycles(ending, config):
    shard = Shard({CALLEE: bytes.fromhex(MEGABYTE + ending)})
    arguments = shard.root, shard.context(), CallRequest(address(0), CALLEE, 10_000_000, big(0), big(0), b"")

    def call():
        return shard.engine.call(*arguments) if config is None else shard.engine.trace_call(*arguments, config, lambda: None)

    call()
    gc.disable()
    tracemalloc.start()
    try:
        call()
        left_bytes = tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()
        gc.enable()
    assert left_bytes < 100_000

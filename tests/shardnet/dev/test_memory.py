"""A failed request leaves its body in a reference cycle, so `dev` must collect garbage often."""

import psutil
import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.support import running

MIB = 1 << 20


@pytest.mark.long
def test_failed_large_requests_do_not_pile_up():
    """With a first threshold of 50,000 objects, these requests left 260 MiB."""
    oversized = "0x" + "ab" * 450_000
    with running() as dev:
        process = psutil.Process(dev.process.pid)
        before = process.memory_info().rss
        for _ in range(200):
            with pytest.raises(CallRefused, match="oversized data"):
                dev("eth_sendRawTransaction", oversized)
        assert process.memory_info().rss - before < 130 * MIB

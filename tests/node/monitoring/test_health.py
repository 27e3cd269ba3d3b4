"""The extra fields of `/health`, such as channels that are waiting for receipts."""

import time
from types import SimpleNamespace

from node.driver.loop import clocks
from node.driver.state_sync import Progress
from node.faults.chaos import ActiveChaos
from node.monitoring.health import health_fields
from node.monitoring.metrics import NodeMetrics
from tests.node.core.receipts.test_channels import page, totals
from tests.node.support import make_core


async def test_health_lists_missing_receipts_until_they_arrive(monkeypatch):
    now = clocks()
    monkeypatch.setattr("node.monitoring.health.clocks", lambda: now)
    monkeypatch.setattr("node.monitoring.metrics.time", SimpleNamespace(time=time.time, monotonic_ns=lambda: now.monotonic_ms * 10**6))
    core = make_core()
    fields = health_fields(core, None, ActiveChaos(), {1: Progress(70, 0.0, nodes=400, share=0.257)}, "24h")
    assert fields.pop("quorum")["validators"] == [0]
    assert fields.pop("floods") == []
    assert fields.pop("block_size_limits") == []
    assert fields.pop("trusted_root") == "0:0x" + core.beacon.tree.head.info.root.hex()
    assert fields == {"keep": "24h", "joining": [{"shard": 1, "height": 70, "percent": 25, "nodes": 400}], "faults": [], "waiting": []}
    began = now.monotonic_ms - 5_000
    channel = core.shards[1].inbound.channels[0]
    channel.advance_target(totals(2), began)
    channel.advance_target(totals(3), began + 4_000)
    (waiting,) = health_fields(core, None, ActiveChaos(), {}, None)["waiting"]
    assert (waiting["channel"], waiting["nonces"]) == ("0:1", [0, 2])
    assert waiting["seconds"] == 5.0, "since the first that lacks"
    samples = NodeMetrics(core).render().decode()
    lacking = [line for line in samples.splitlines() if line.startswith("shardnet_bundle_missing_seconds{")]
    told = {line.partition(" ")[0]: float(line.partition(" ")[2]) for line in lacking}
    assert told.pop('shardnet_bundle_missing_seconds{destination="1",source="0"}') == 5.0
    assert set(told.values()) == {0.0}
    channel.offer(page(0, 3), began + 5_000)
    assert health_fields(core, None, ActiveChaos(), {}, None)["waiting"] == []

"""shard_simulateTransaction has a defined outcome for messages that it cannot deliver."""

from dataclasses import replace

import pytest
import trio

from node.executors.requests.calls import SimulateDelivery, SimulateTransaction
from node.rpc.methods.shard import simulate_messages
from primitives.errors import Interrupted
from shard.simulations import Overlay, SimulatedStep
from shard.views import CallOutcome
from tests.node.rpc.fake import RECEIPT, Client

MESSAGE = replace(RECEIPT, source=0, destination=1)


def answering(*sent, output=b""):
    async def answer(request):
        encoded = tuple(receipt.encode() for receipt in sent)
        return SimulatedStep(CallOutcome(True, output, 21_000, ""), None, False, (), encoded, Overlay(bytes(32), {}, 1))

    return answer


async def skipped(client: Client, *sent) -> list[str | None]:
    client.shard.answers[SimulateTransaction] = answering(*sent)
    result = await client.result("shard_simulateTransaction", {})
    assert not result["complete"]
    assert all((message["delivery"] is None) == bool(message["skipped"]) for message in result["messages"])
    return [message["skipped"] for message in result["messages"]]


async def test_simulation_skips_messages_to_unhosted_shards_and_to_the_beacon_chain():
    client = Client()
    client.node.shards[1] = None
    assert await skipped(client, MESSAGE, replace(MESSAGE, destination=2)) == ["unhosted", "beacon"]


async def test_simulation_yields_to_the_event_loop_between_deliveries():
    client, events = Client(), []

    async def deliver(request):
        events.append("delivery")
        trio.lowlevel.current_trio_token().run_sync_soon(events.append, "other")
        return await answering()(request)

    client.shard.answers[SimulateTransaction] = answering(*[MESSAGE] * 8)
    client.node.shards[1].answers[SimulateDelivery] = deliver
    await client.result("shard_simulateTransaction", {})
    assert "other" in events[:8]


async def test_simulation_skips_the_remaining_messages_after_a_timeout():
    async def too_slow(request):
        raise Interrupted("call_deadline_ms")

    client = Client()
    client.node.shards[1].answers[SimulateDelivery] = too_slow
    assert await skipped(client, MESSAGE, MESSAGE) == ["limit", "limit"]
    assert len(client.node.shards[1].asked) == 1
    assert "simulation_seconds_max" in client.observer.limits


async def test_simulation_skips_the_remaining_messages_once_output_exceeds_the_byte_limit(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(simulate_messages, "SIMULATED_BYTES_MAX", 10)
    client = Client()
    client.node.shards[1].answers[SimulateDelivery] = answering(output=bytes(11))
    assert await skipped(client, MESSAGE, MESSAGE) == [None, "limit"]
    assert client.observer.limits == ["simulated_bytes_max"]


async def test_number_of_simulated_messages_is_limited(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(simulate_messages, "SIMULATED_MESSAGES_MAX", 2)
    client = Client()
    client.node.shards[1].answers[SimulateDelivery] = answering()
    assert await skipped(client, MESSAGE, MESSAGE, MESSAGE) == [None, None]
    assert client.observer.limits == ["simulated_messages_max"]

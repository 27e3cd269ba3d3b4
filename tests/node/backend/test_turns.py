"""Expensive calls take turns on the event loop, client by client."""

import trio

from node.backend.turns import CLIENT, take_turn
from node.rpc.rate_limits import ClientUsage


async def test_many_calls_of_one_client_delay_another_client_by_one_turn():
    greedy, modest, served = ClientUsage("greedy"), ClientUsage("modest"), []

    async def call(client):
        CLIENT.set(client)
        await take_turn()
        served.append(client)

    async with trio.open_nursery() as nursery:
        for _ in range(50):
            nursery.start_soon(call, greedy)
        while not served:
            await trio.lowlevel.checkpoint()
        nursery.start_soon(call, modest)
    assert served.index(modest) < 5

"""Runs `shardnet` as a faulty peer: it overstates its heights, and serves one block per request just within the timeout."""

import runpy

import trio

from node.core.core import Core
from node.peers.serving import Server
from shardnet.simulator.faults import DRIP_MS, overstated

honest_status, honest_range = Core.status, Server._range


async def drip(server, chain, first, count):
    await trio.sleep(DRIP_MS / 1000)
    return await honest_range(server, chain, first, 1) or await honest_range(server, chain, first, 4)


if __name__ == "__main__":
    Core.status, Server._range = lambda core: overstated(honest_status(core)), drip
    runpy.run_module("shardnet", run_name="__main__")

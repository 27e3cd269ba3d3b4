"""Simulated senders who flood a shard with slow transactions. Needs the fake executor.

See docs/contributing/decisions/slow-transactions.md.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from random import Random

from primitives.parameters import Parameters
from primitives.types import Address
from shard.time_limits import CPU_LIMIT_MS, cpu_allowance_ms
from shardnet.simulator.executors.machine import BURNER
from shardnet.simulator.workload import User, sign
from shardnet.simulator.world import World

SLOW_GAS = 10_000_000
FLOOD_TIP = 10**10
"""Tip of a flooding sender in wei per gas, ten times that of other simulated users."""
FLOOD_INTERVAL_MS = 1000
JUST_UNDER_MS = CPU_LIMIT_MS - 50
"""CPU time of an abusive transaction that is mined."""
JUST_OVER_MS = cpu_allowance_ms(CPU_LIMIT_MS) + 50
"""CPU time of an abusive transaction that is dropped without paying."""
ENDLESS_MS = 600_000
"""CPU time of an abusive transaction that no view has time for."""
VARIATIONS = ("target", "data", "gas")
"""The parts of a transaction in which abusers can differ from each other."""
VARIED_GAS = range(2_000_000, 20_000_000)


def slow_transaction(
    user: User,
    parameters: Parameters,
    shard: int,
    cpu_ms: int,
    nonce: int = 0,
    salt: int = 0,
    target: int = 0,
    gas: int = SLOW_GAS,
    tip: int = FLOOD_TIP,
) -> bytes:
    """Return a signed transaction that burns `cpu_ms` of CPU time in test contract `target` (0 to 255). `salt` varies its call data."""
    data = cpu_ms.to_bytes(4, "big") + salt.to_bytes(8, "big")
    return sign(
        user=user,
        parameters=parameters,
        shard=shard,
        destination=BURNER + bytes([target]),
        value=0,
        data=data,
        nonce=nonce,
        gas=gas,
        tip=tip,
    )


def flood(world: World, shard: int, cpu_times_ms: Sequence[int], varied: Collection[str] | None = None, *, once: bool = False) -> None:
    """Flood a shard with slow transactions from the abusive accounts, until the simulation's faults end.

    Each account sends a new transaction when its previous one is mined or dropped, unless `once` is true. CPU times cycle through
    `cpu_times_ms`. `varied` lists the fields to randomize (see `VARIATIONS`). By default, the simulation's seed picks them.
    """
    rng = Random(f"flood {world.seed}")
    parts = [part for part in VARIATIONS if rng.random() < 0.5] if varied is None else varied

    def send() -> None:
        if world.network.is_healed:
            return
        hosts = [node for node in world.nodes if node.is_alive and shard in node.core.shards]
        for number, user in enumerate(world.abusers):
            idle = [node for node in hosts if not node.core.shards[shard].pool.content(Address(user.address)).pending]
            if idle:
                nonce = idle[0].executors[shard].account(user.address)[0]
                cpu_ms = cpu_times_ms[number % len(cpu_times_ms)]
                raw = slow_transaction(
                    user,
                    world.genesis.parameters,
                    shard,
                    cpu_ms,
                    nonce,
                    salt=rng.getrandbits(64) * ("data" in parts),
                    target=rng.randrange(256) * ("target" in parts),
                    gas=rng.choice(VARIED_GAS) if "gas" in parts else SLOW_GAS,
                    tip=FLOOD_TIP + world.now_ms,  # Pools reject a hash that was too slow.
                )
                idle[0].submit(shard, raw, is_local=True)
        if not once:
            world.at(world.now_ms + FLOOD_INTERVAL_MS, send)

    world.at(world.now_ms, send)

"""Names what limits the rate of a stretch: the shard on which actions wait longest, its scarce resource, and the function that uses it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from shardnet.client.adapters.directory import standard_of
from shardnet.client.traces.names import Names
from shardnet.testing.shards import Shard, client_of, contract_name
from shardnet.workload.actions import JOB, Cause
from shardnet.workload.engines import Engine
from shardnet.workload.meter import Meter, ShardMeter
from shardnet.workload.results import Bottleneck, Limit

FULL_SHARE_MIN = 0.8
"""A resource counts as used up from this share. A transaction must fit with its whole gas limit, so blocks are never quite full."""
FULL_DELIVERIES_SHARE_MIN = 0.4
"""The same for the deliveries on real nodes, which stop at half of their room once the base fee has risen above a message's price."""


def find_bottleneck(meter: Meter, engine: Engine, shards: Sequence[Shard], known_limit: Limit | None) -> Bottleneck:
    """Return the bottleneck of a stretch. `known_limit` is a limit of the load itself, if it had one."""
    number = max(range(len(shards)), key=lambda each: (_delay(meter.shards[each]), meter.shards[each].gas))
    shard = meter.shards[number]
    supply = engine.gas_limit * max(1, len(shard.successes))
    limit = known_limit or _limit_of(shard, engine)
    gas = Counter(
        {
            function: used
            for function, used in shard.gas_by_function.items()
            if limit is not Limit.DELIVERIES or shard.examples[function].is_delivery
        }
    )
    top = gas.most_common(1)
    return Bottleneck(
        limit=limit,
        shard=number,
        block_share=shard.gas / supply,
        delivery_share=shard.delivery_gas / supply,
        function=_name(shards[number], shard.examples[top[0][0]], shard.examples.values()) if top else None,
        function_share=top[0][1] / (gas.total() or 1) if top else 0,
    )


def _delay(shard: ShardMeter) -> float:
    return shard.transaction_delay + shard.delivery_delay


def _limit_of(shard: ShardMeter, engine: Engine) -> Limit:
    blocks = max(1, len(shard.successes))
    if shard.messages >= FULL_SHARE_MIN * engine.messages_max * blocks and shard.gas < FULL_SHARE_MIN * engine.gas_limit * blocks:
        return Limit.OUTBOX
    if shard.delivery_delay > shard.transaction_delay:
        is_full = shard.delivery_gas >= FULL_DELIVERIES_SHARE_MIN * engine.delivery_share * engine.gas_limit * blocks
        return Limit.DELIVERIES if is_full or not engine.is_real else Limit.NODES
    if shard.messages >= engine.messages_max * blocks:
        return Limit.OUTBOX
    return Limit.GAS if shard.gas >= FULL_SHARE_MIN * engine.gas_limit * blocks or not engine.is_real else Limit.NODES


def _name(shard: Shard, cause: Cause, causes: Iterable[Cause]) -> str:
    if cause.kind == JOB:
        return "an adapter's jobs"
    if cause.to is None:
        return "contract creations"
    if not cause.data:
        return "coin transfers and refunds"
    if standard := standard_of(client_of(shard), cause.to):
        return f"the {standard} adapter"
    contract = _label(shard, cause.to, {each.to for each in causes if each.to and each.data})
    if cause.kind == "result":
        return f"the callback of {contract}"
    return f"{contract}.{shard.function_name(cause.to, cause.data) or '0x' + cause.data[:4].hex()}"


def _label(shard: Shard, address: str, called: set[str]) -> str:
    """Return the name of a contract, followed by its address if another of the `called` contracts has that name too."""
    name = contract_name(shard, address)
    if name is None:
        return address
    names = Names()
    for other in called:
        if contract_name(shard, other) == name:
            names.label(name, other)
    return names.label(name, address)

"""The dev_faucet method, which exists only on development networks."""

from __future__ import annotations

import trio

from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import invalid_params
from node.rpc.params.forms import data, parse_address, parse_quantity
from primitives.dev_accounts import GRANT_WEI


async def _together(context: Context, calls: list[list[object]]) -> list[object]:
    """Run a batch's calls concurrently. In sequence, each would wait for its own block."""
    outcomes: list[object] = [None] * len(calls)

    async def run(place: int) -> None:
        try:
            outcomes[place] = await faucet(context, calls[place])
        except Exception as error:
            outcomes[place] = error

    async with trio.open_nursery() as nursery:
        for place in range(len(calls)):
            nursery.start_soon(run, place)
    return outcomes


def _waits(context: Context) -> bool:
    return not context.backend.runs_all_validators()


@dev_method("dev_faucet(address, shard?) -> object", many=_together, joins=_waits, is_everywhere=True, is_control=False)
async def faucet(context: Context, arguments: list[object]) -> object:
    """Sends 100 coins to an address."""
    parameters = context.backend.genesis.parameters
    address = parse_address(arguments[0], "argument 0")
    number = context.chain if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 32)
    if number >= parameters.shard_count:
        if arguments[1] is None:
            raise invalid_params("missing value for argument 1: name a shard to receive the coins, or call this method at /shard/N")
        raise invalid_params(f"invalid argument 1: there is no shard {number}, this network has shards 0 to {parameters.shard_count - 1}")
    transfer = await context.faucet.give(context.backend, number, address, context.hub.next_head)
    return {
        "shard": hex(number),
        "address": data(address),
        "amount": hex(GRANT_WEI),
        "transactionHash": data(transfer.hash),
        "nonce": hex(transfer.nonce),
    }

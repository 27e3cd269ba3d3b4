"""The dev_faucet method, which exists only on development networks."""

from __future__ import annotations

from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import invalid_params
from node.rpc.params.forms import data, parse_address, parse_quantity
from primitives.dev_accounts import GRANT_WEI


@dev_method("dev_faucet(address, shard?) -> object", is_everywhere=True, is_control=False)
async def faucet(context: Context, arguments: list[object]) -> object:
    """Sends 100 coins to an address."""
    parameters = context.backend.genesis.parameters
    address = parse_address(arguments[0], "argument 0")
    number = context.chain if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 32)
    if number >= parameters.shard_count:
        if arguments[1] is None:
            raise invalid_params("missing value for argument 1: name a shard to receive the coins, or call this method at /shard/N")
        raise invalid_params(f"invalid argument 1: there is no shard {number}, this network has shards 0 to {parameters.shard_count - 1}")
    transfer = await context.faucet.give(context.backend, number, address, context.hub.next_head, context.call_gate)
    return {
        "shard": hex(number),
        "address": data(address),
        "amount": hex(GRANT_WEI),
        "transactionHash": data(transfer.hash),
        "nonce": hex(transfer.nonce),
    }

"""The methods of `shardnet dev` that pause the delivery of cross-shard messages, and deliver them one by one."""

from __future__ import annotations

from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import invalid_params
from node.rpc.methods.dev.control_helpers import controls_of, parse_number
from node.rpc.methods.shard.messages import message_of
from node.rpc.params.forms import parse_bool
from primitives.api.forms import to_json
from primitives.receipts import CrossShardReceipt
from shard.failures import FAILURES


def _render(context: Context, receipt: CrossShardReceipt) -> object:
    return to_json(message_of(context, receipt))


@dev_method("dev_holdMessages(enabled) -> boolean", is_everywhere=True)
async def hold_messages(context: Context, arguments: list[object]) -> object:
    """Pauses the delivery of all cross-shard messages; `false` resumes it. Only in `shardnet dev`."""
    await controls_of(context).hold_messages(parse_bool(arguments[0], "argument 0"))
    return True


@dev_method("dev_heldMessages() -> array", is_everywhere=True)
async def held_messages(context: Context, arguments: list[object]) -> object:
    """Cross-shard messages whose delivery is paused, oldest first, at most 256 for each pair of source and destination."""
    return [_render(context, receipt) for receipt in await controls_of(context).held_messages()]


@dev_method("dev_deliverMessage(source, destination) -> object", is_everywhere=True)
async def deliver_message(context: Context, arguments: list[object]) -> object:
    """Mines a block that delivers the oldest held message between two shards, and returns that message."""
    source, destination = (parse_number(arguments[at], f"argument {at}", 32) for at in (0, 1))
    return _render(context, await controls_of(context).deliver_message(source, destination))


@dev_method("dev_failMessage(source, destination, failure) -> object", is_everywhere=True)
async def fail_message(context: Context, arguments: list[object]) -> object:
    """Like `dev_deliverMessage`, but the call or callback fails. `failure` is `"skip"` or `"out-of-gas"`."""
    source, destination = (parse_number(arguments[at], f"argument {at}", 32) for at in (0, 1))
    name = arguments[2]
    if not isinstance(name, str) or name not in FAILURES:
        raise invalid_params('invalid argument 2: the failure must be "skip" or "out-of-gas"')
    return _render(context, await controls_of(context).fail_message(source, destination, FAILURES[name]))


@dev_method("dev_mineRound() -> array", is_everywhere=True)
async def mine_round(context: Context, arguments: list[object]) -> object:
    """Mines one block on each shard and returns their heights. The messages that they send wait for later blocks. Needs automine off."""
    return [hex(height) for height in await controls_of(context).mine_round()]

"""Explains two reverts that carry no data, on development chains (docs/contributing/decisions/development-controls.md).

A factory drops the reason why a creation has failed. And the standard token cannot send more than its supply on a shard, which only a
dealt balance exceeds. The cause is read from the call's trace. The first becomes the error's advice, and the second is appended to
its message. The code and the data stay.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

import msgspec

from node.executors.requests.calls import Call, TraceCall
from node.rpc.context import Context
from node.rpc.errors import RpcError, outcome_error
from node.rpc.params.calls import parse_call
from node.rpc.params.forms import data
from primitives.errors import ShardnetError
from primitives.hashing import keccak256
from primitives.support.code_size import CODE_SIZE_ADVICE, CODE_SIZE_ERRORS
from shard.views import BlockSelector, CallOutcome, CallRequest, NextBlock, TraceConfig

CALL_TRACER = TraceConfig(tracer="callTracer")
UNEXPLAINED = (RpcError, ShardnetError, RecursionError)
"""The errors of a trace that is refused, too slow or too deep. The client then gets the revert without a cause."""
SUPPLY_REMEDY = "a dealt balance does not raise the supply, so deal the tokens on a shard that has enough, and send them here"
_REVERTED = "execution reverted"
_SEND_TO = data(keccak256(b"sendTo(uint32,address,uint256)")[:4])
_SEND_TO_CHARACTERS = len(_SEND_TO) + 3 * 64


class Frame(msgspec.Struct):
    """A frame of `callTracer`."""

    to: str | None = None
    input: str = "0x"
    output: str = "0x"
    error: str = ""
    calls: list[Frame] = []

    @property
    def tokens_sent(self) -> int:
        """The amount of a call of a token's `sendTo`, or 0 for any other call."""
        return int(self.input[-64:], 16) if self.input.startswith(_SEND_TO) and len(self.input) == _SEND_TO_CHARACTERS else 0


async def call_error(
    context: Context, outcome: CallOutcome, selector: BlockSelector, request: CallRequest, next_block: NextBlock | None
) -> RpcError:
    """Return the error of a simulated call that has failed. On a development chain, it names the known cause of a silent revert."""
    error = outcome_error(outcome)
    if context.backend.genesis.parameters.developer_controls and is_silent(outcome):
        with suppress(*UNEXPLAINED):
            await explain(context, error, await context.execute(TraceCall(selector, request, CALL_TRACER, next_block)), selector)
    return error


def is_silent(outcome: CallOutcome) -> bool:
    """Return whether a call has reverted without data, and without another known cause."""
    return outcome.error == _REVERTED and not outcome.output and not outcome.is_inner_out_of_gas


async def explain(context: Context, error: RpcError, trace: bytes, selector: BlockSelector) -> None:
    """Add the cause of a silent revert to its error, if the call's trace shows a known one."""
    outermost = msgspec.json.decode(trace, type=Frame)
    frame = outermost
    while frame.error == _REVERTED and frame.output == "0x":
        amount = frame.tokens_sent
        # Only the standard token has this getter. Another contract with `sendTo` may revert for any reason.
        if amount and frame.to is not None and await read_word(context, frame.to, "supplyEverywhere()", selector=selector):
            supply = await read_word(context, frame.to, "totalSupply()", selector=selector)
            if supply is not None and amount > (left := max(0, supply - _sent_by(outermost, frame.to))):
                cause = f"the supply of token {frame.to} on shard {context.chain} is {left}, so {amount} cannot leave"
                error.message += f": {cause}: {SUPPLY_REMEDY}"
                return
        if not frame.calls:
            return
        frame = frame.calls[-1]
    if frame.error.startswith(CODE_SIZE_ERRORS):
        error.advice = f"{frame.error} in an inner creation: {CODE_SIZE_ADVICE}"


def _sent_by(outermost: Frame, token: str) -> int:
    """Return the amount that has left the shard by a token's successful calls, before the call failed."""
    return sum(frame.tokens_sent for frame in _lasting(outermost) if frame.to == token and not frame.error)


def _lasting(outermost: Frame) -> Iterator[Frame]:
    """Yield the frames of a failed call, without those of the failures that it has caught."""
    pending = [outermost]
    while pending:
        frame = pending.pop()
        yield frame
        pending += [each for each in frame.calls if not each.error or (frame.error and each is frame.calls[-1])]


async def read_word(context: Context, contract: str, getter: str, *arguments: int, selector: BlockSelector = "latest") -> int | None:
    """Return the result of a contract's getter, or None unless it returns one word."""
    encoded = keccak256(getter.encode())[:4] + b"".join(each.to_bytes(32, "big") for each in arguments)
    outcome = await context.execute(Call(selector, parse_call({"to": contract, "data": data(encoded)}, "the call", context.chain_id, 0)))
    return int.from_bytes(outcome.output, "big") if outcome.success and len(outcome.output) == 32 else None

"""Finds the mistakes through which a test checks less than its summary says. Mirrors shardnet-kit's order-mistakes.js.

Each function returns the rest of a sentence about a check or step, or None if it finds nothing.
"""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Collection, Sequence
from numbers import Number

from shardnet.client.adapters.directory import directory_address
from shardnet.testing.shards import ShardRequest

_CLOCK_METHOD = re.compile(r"_(increaseTime|setTime|setNextBlockTimestamp)$")
_STATE_METHOD = re.compile(r"_(getBalance|setBalance|setCode|setNonce|setStorageAt)$")


def unfinished_work(result: object) -> str | None:
    """Find code that a check or step has returned instead of running it."""
    if inspect.iscoroutine(result) and inspect.getcoroutinestate(result) == inspect.CORO_CREATED:
        result.close()  # Python would warn once for every order.
    if inspect.isawaitable(result):
        return "is asynchronous, and nothing awaits it: use a plain function, which may call asyncio.run"
    if inspect.isgenerator(result) or inspect.isasyncgen(result) or isinstance(result, map | filter):
        return "returns a generator, whose code never runs: use a plain function with a loop"
    return "returns a function, which never runs: call that function" if callable(result) else None


def ignored_verdict(result: object) -> str | None:
    """Find a check's result that looks like a failure, but passes."""
    if isinstance(result, list | tuple) and any(each is False for each in result):
        return "returns a list with a false entry, which counts as a pass: assert each condition"
    # NumPy's booleans are no numbers, but have an empty shape.
    if (isinstance(result, Number) or getattr(result, "shape", None) == ()) and result is not False and not result:
        return "returns 0, which counts as a pass: assert the condition, or return a boolean"
    return None


def removed_asserts(check: object, result: object) -> str | None:
    """Find a check that may have lost its assertions to `python -O`. pytest keeps them in the modules that it rewrites."""
    if sys.flags.optimize and result is None and "@pytest_ar" not in getattr(check, "__globals__", ()):
        return "runs without its assert statements: start Python without -O and PYTHONOPTIMIZE"
    return None


def own_delivery(requests: Sequence[ShardRequest]) -> str | None:
    """Find a request that takes messages or jobs away from the search."""
    for _, method, params in requests:
        is_hold_of_jobs = method == "anvil_setStorageAt" and params[:2] == (directory_address(), "0x0")
        is_release = (method, params) == ("dev_holdMessages", (False,)) or (is_hold_of_jobs and params[2:] == (f"0x{0:064x}",))
        if is_release or method in ("dev_deliverMessage", "dev_failMessage"):
            return "delivers or releases messages, so their other orders never run: leave the deliveries to explore"
    return None


def broken_promise(requests: Sequence[ShardRequest], own_shard: int, adapters: Collection[str]) -> str | None:
    """Find a request that reaches beyond the shard that a step names. Looking up an adapter reads all shards, and is harmless."""
    ending = "so orders that differ were skipped as equivalent: omit its shard"
    for shard, method, params in requests:
        if _CLOCK_METHOD.search(method):
            return f"moves the clock of all shards, {ending}"
        target = params[0] if params and _STATE_METHOD.search(method) else None
        if method == "eth_call" and params and isinstance(params[0], dict) and "from" in params[0]:
            target = params[0].get("to")
        if shard != own_shard and target and str(target).lower() not in adapters:
            return f"also uses shard {shard}, {ending}"
    return None

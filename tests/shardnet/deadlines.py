"""The product's real-time deadlines that tests must not reach, and a launcher that raises them for `shardnet dev`.

A pause of a few seconds would otherwise change a result: a node counts as down, or a pending block lacks a transaction.
A test of such a deadline sets it again, or injects a clock.

Usage: `python -P deadlines.py SECONDS dev [OPTION...]`. This file imports nothing from `tests`, so that it runs in any folder.
"""

import inspect
import pkgutil
import sys
from collections.abc import Callable, Iterable

NODE_DEADLINES = (
    "node.monitoring.http_metrics:HEAD_TIMEOUT_SECONDS",
    "node.rpc.dispatch:BATCH_TIMEOUT_SECONDS",
    "node.rpc.methods.shard.simulate_messages:SIMULATION_SECONDS_MAX",
    "node.rpc.transport.connection:BODY_TIMEOUT_SECONDS",
    "node.rpc.transport.connection:HEAD_TIMEOUT_SECONDS",
    "shard.executor.queries.call_simulation:PRECISE_ESTIMATE_MS_MAX",
    "shard.executor.queries.pending:PENDING_WAIT_MS_MAX",
    "shardnet.dev.executor:CALL_DEADLINE_MS",
    "shardnet.dev.fork.provider:TIMEOUT_SECONDS",
    "shardnet.dev.network:REST_TIMEOUT_SECONDS",
    "shardnet.dev.output.printer:BATCH_SECONDS_MAX",
    "shardnet.dev.output.printer:CLOSE_TIMEOUT_SECONDS",
    "shardnet.dev.output.printer:REQUEST_TIMEOUT_SECONDS",
)
"""The deadlines inside `shardnet dev`. Each is `MODULE:CONSTANT`, or `MODULE:FUNCTION:PARAMETER` for a default value."""
CLIENT_DEADLINES = (
    "node.executors.inline:InlineExecutor.__init__:call_deadline_ms",
    "shardnet.apps.http:EVICTION_TIMEOUT_SECONDS",
    "shardnet.apps.http:RESPONSE_TIMEOUT_SECONDS",
    "shardnet.apps.payments.store:BUSY_TIMEOUT_SECONDS",
    "shardnet.apps.rollup.chain:BUILD_MS",
    "shardnet.client.abis.verified:REQUEST_TIMEOUT_SECONDS",
    "shardnet.client.abis.verified:TOTAL_SECONDS_MAX",
    "shardnet.client.rpc:Client.__init__:timeout",
    "shardnet.cluster.faults.orders:LOCK_TIMEOUT_SECONDS",
    "shardnet.cluster.faults.orders:ORDER_TIMEOUT_SECONDS",
    "shardnet.cluster.health:HEALTH_TIMEOUT_SECONDS",
    "shardnet.cluster.processes:STOP_TIMEOUT_SECONDS",
    "shardnet.cluster.status:STATUS_TIMEOUT_SECONDS",
    "shardnet.cluster.supervisor:EXPLAIN_SECONDS",
    "shardnet.testing.process:STOP_SECONDS_MAX",
)
"""The deadlines of commands and applications that tests run in their own process."""

Assign = Callable[[object, str, object], None]


def raise_deadlines(deadlines: Iterable[str], seconds: float, assign: Assign = setattr) -> None:
    """Set each deadline to `seconds`. Fail if one does not exist, so that a renamed deadline is not missed."""
    for deadline in deadlines:
        place, _, name = deadline.rpartition(":")
        owner = pkgutil.resolve_name(place)
        value = round(seconds * 1000) if "ms" in name.lower().split("_") else seconds
        if inspect.ismodule(owner):
            assert hasattr(owner, name), f"{deadline} does not exist"
            assign(owner, name, value)
        else:
            _set_default(owner, name, value, assign)


def _set_default(function: Callable[..., object], name: str, value: float, assign: Assign) -> None:
    parameters = inspect.signature(function).parameters
    if parameters[name].kind is inspect.Parameter.KEYWORD_ONLY:
        assign(function, "__kwdefaults__", function.__kwdefaults__ | {name: value})
        return
    optional = [each for each in parameters.values() if each.kind is each.POSITIONAL_OR_KEYWORD and each.default is not each.empty]
    assign(function, "__defaults__", tuple(value if each.name == name else each.default for each in optional))


if __name__ == "__main__":
    from shardnet.cli.main import main

    raise_deadlines(NODE_DEADLINES, float(sys.argv.pop(1)))
    main()

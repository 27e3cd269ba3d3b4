"""Builds the call tree of a transaction that was not sent, because it would fail."""

from __future__ import annotations

from functools import partial
from itertools import count

from shardnet.client.abis import Abis
from shardnet.client.calls import CALL_TRACER
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sent.guard import handling
from shardnet.client.traces.calls import CallDecoder, Shared
from shardnet.client.traces.mined import DEPTH_MAX, LINES_MAX
from shardnet.client.traces.tree import Json, Node, remark


def rejected_tree(client: Client, abis: Abis, shard: int, call: Json) -> Node:
    """Return the call tree of `call`, an `eth_call` object. It has no events or messages, because a failure undoes them."""
    fields = {"type": "transaction", "hash": None, "shard": shard, "from": call["from"].lower(), "block": None}
    root = Node(f"transaction of {with_checksum(call['from'])} on shard {shard}, not sent", fields)
    trace = partial(ShardClient(client, shard).call, "debug_traceCall", call, "pending")
    try:
        with handling(CallRefused):
            top = trace(CALL_TRACER)
    except CallRefused as error:
        root.children.append(remark(f"no calls: {error.message}"))
        return root
    shared = Shared()
    decoder = CallDecoder(client, abis, shard, "pending", shared)
    decoder.add_revert_lines(top, trace)
    lines = count()

    def node_of(frame: Json, depth: int) -> Node:
        node = decoder.call(frame)
        for inner in frame.get("calls", ()):
            if next(lines) >= LINES_MAX or depth >= DEPTH_MAX:
                node.children.append(remark("further calls are not shown: debug_traceCall returns all"))
                break
            node.children.append(node_of(inner, depth + 1))
        return node

    root.children.append(node_of(top, 1))
    shared.names.finish()
    return root

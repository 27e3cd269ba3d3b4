"""Builds the call tree of a simulated transaction from the result of shard_simulateTransaction."""

from __future__ import annotations

from primitives.api.forms import to_json
from primitives.api.message_simulation import SimulatedExecution, SimulatedMessage, Simulation
from shardnet.client.abis import Abis
from shardnet.client.logs import is_coin_transfer
from shardnet.client.rpc import BatchClient
from shardnet.client.traces.calls import CallDecoder, Delivered, Shared, from_hex
from shardnet.client.traces.mined import sent_id
from shardnet.client.traces.tree import Json, Node, message_node, remark

_SKIPPED = {
    "unhosted": "this node does not host that shard; use one that hosts both",
    "beacon": "it goes to the beacon chain",
    "limit": "the simulation reached its limit of time or size",
}


def simulation_tree(client: BatchClient, abis: Abis, shard: int, call: Json, result: Simulation) -> Node:
    """Return the call tree of a simulated call. The tree shows top-level calls, events and messages, but no inner calls."""
    fields = {"type": "transaction", "shard": shard, "from": call["from"], "complete": result.complete}
    # Imported late: it loads the ABI codec, which would slow the start of every command that sends.
    from shardnet.client.traces.simulated_jobs import SimulatedJobs

    jobs = SimulatedJobs(client, abis)
    root = Node(f"transaction of {call['from']} on shard {shard}", fields)
    frame = {"from": call["from"], "to": call["to"], "input": call["data"], "value": call["value"]}
    shared = Shared()
    root.children.append(_step(CallDecoder(client, abis, shard, "latest", shared), frame, result.transaction, None))
    jobs.note_logs(root, shard, result.transaction.logs)
    nodes: dict[str | None, Node] = {None: root}
    for message in result.messages:
        node = message_node(message, "skipped" if message.skipped else "simulated", "")
        nodes[message.id] = node
        nodes[message.parent].children.append(node)
        jobs.note_message(node, message)
        if message.skipped == "beacon":
            node.text = "message to the beacon chain"
            node.fields["kind"] = "beacon"
        if message.skipped:
            node.children.append(remark(f"not simulated: {_SKIPPED.get(message.skipped, message.skipped)}"))
        elif message.delivery is not None and node.fields["kind"] in ("call", "result"):
            decoder = CallDecoder(client, abis, node.fields["destination"], "latest", shared)
            frame = _frame(message)
            shared.delivered[message.id] = Delivered(decoder, frame)
            node.children.append(_step(decoder, frame, message.delivery, node.fields["gas_limit"]))
    jobs.attach()
    shared.names.finish()
    if not result.complete:
        root.children.append(remark("the simulation is incomplete, so later messages may fail or need more gas"))
    return root


def has_failure(result: Simulation, tree: Node) -> bool:
    """Return whether a simulated transaction failed, or any of its cross-shard messages or jobs did. `tree` is that of `result`."""
    if any(node.fields["type"] == "job" and node.fields["state"] == "failed" for node in tree.walk()):
        return True
    steps = (result.transaction, *(message.delivery for message in result.messages))
    return any(step is not None and not step.has_succeeded for step in steps)


def _step(decoder: CallDecoder, frame: Json, step: SimulatedExecution, gas_limit: int | None) -> Node:
    needed = None if step.gas_needed is None else int(step.gas_needed)
    details = "; no gas limit lets it succeed" if needed is None else f"; needs a limit of {needed:,}"
    if needed and gas_limit and needed > gas_limit:
        details += f", has only {gas_limit:,}"
    outcome = {
        "gasUsed": hex(step.gas_used),
        "output": step.output,
        "error": step.error,
        "noCode": step.found_no_code,
        "innerOutOfGas": step.inner_out_of_gas is True,
    }
    node = decoder.call({"type": "CALL"} | frame | outcome, details)
    node.fields["gas_needed"] = needed
    node.children = [decoder.event(log) for log in to_json(step.logs) if sent_id(log) is None and not is_coin_transfer(log)]
    return node


def _frame(message: SimulatedMessage) -> Json:
    """Build the call frame for the delivery of a cross-shard call or callback."""
    from primitives.callbacks import CALLBACK_GAS_BYTES, Outcome
    from primitives.receipts import RECEIPT_DATA_BYTES_MAX, ReceiptKind, alias_of
    from shard.callbacks import callback_data
    from shard.contracts import INBOX

    kind = int(message.kind)
    data = from_hex(message.data)
    if kind == ReceiptKind.RESULT:
        outcome = Outcome.decode(data, RECEIPT_DATA_BYTES_MAX)
        sender = INBOX
        value = "0x0"
        data = b"" if outcome is None else callback_data(outcome)
    else:
        sender = alias_of(message.source, from_hex(message.sender))
        value = hex(message.amount)
        data = data[CALLBACK_GAS_BYTES:] if kind == ReceiptKind.CALL_WITH_CALLBACK else data
    return {"from": "0x" + sender.hex(), "to": message.to, "input": "0x" + data.hex(), "value": value}

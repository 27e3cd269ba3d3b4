"""Turns call frames and logs into nodes of a call tree, with the names and values that the ABIs give."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from primitives.evm.proxies import PROXY_DEPTH_MAX
from shardnet.client.abis import Abis, Argument, Contract, Decoded
from shardnet.client.abis.adapters import adapter_parts
from shardnet.client.abis.catalog import REASON_CHARACTERS_MAX, Owners
from shardnet.client.abis.console import CONSOLE, console_text
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.abis.values import shortened
from shardnet.client.calls import REVERTED, error_of
from shardnet.client.format import show_coins
from shardnet.client.rpc import BatchClient, ShardClient
from shardnet.client.traces.names import Names
from shardnet.client.traces.outcomes import decode_outcome, outcome_in
from shardnet.client.traces.places import add_lines, lines_text, revert_path
from shardnet.client.traces.tree import Json, Node, abbreviated, remark

APP_FAILED = "0x28515de4"
"""The selector of `AppFailed(bytes)`, in which an adapter wraps the revert data of a job."""
_STAKING = f"0x{0x5A04:040x}"
_ORDER_WAITS = "not complete: the order leaves for the beacon chain when the epoch ends, and Staking.settle then collects its result"


def from_hex(digits: str | None) -> bytes:
    """Return hex data as bytes, and None as empty bytes."""
    return bytes.fromhex((digits or "").removeprefix("0x"))


def describe_failure(abis: Abis, error: str, output: bytes, owners: Owners = ()) -> str:
    """Return a failure in words, such as `reverted: SoldOut(2, 1)` or `out of gas`."""
    reason = abis.reason(output, owners)
    if error == REVERTED:
        return f"reverted: {reason}" if reason else "reverted without a reason"
    return f"{error}: {reason}" if reason else error


@dataclass(frozen=True, slots=True)
class Delivered:
    """A delivered cross-shard call, from which its callback's data is decoded."""

    decoder: CallDecoder
    frame: Json


@dataclass(frozen=True, slots=True)
class Shared:
    """The state that all decoders of one tree share."""

    delivered: dict[str, Delivered] = field(default_factory=dict)
    """The tree's cross-shard calls by id."""
    names: Names = field(default_factory=Names)
    finders: dict[tuple[int, str], ContractFinder] = field(default_factory=dict)
    """The finders by shard and block. Many messages of a tree call the same contracts in the same block."""


class CallDecoder:
    """Decodes the calls and logs in the trace of one transaction or delivered message. It recognizes contracts by their code."""

    def __init__(self, client: BatchClient, abis: Abis, shard: int, block: str, shared: Shared) -> None:
        self._abis = abis
        self._delivered = shared.delivered
        self._names = shared.names
        self._finder = shared.finders.setdefault((shard, block), ContractFinder(ShardClient(client, shard), abis, block))

    def add_revert_lines(self, frame: Json, trace: Callable[[Json], Any]) -> None:
        """Store the source lines of each reverted call in its frame, if known. `trace(options)` reruns the call with a tracer."""
        add_lines(frame, self._finder.contract, trace)

    def call(self, frame: Json, details: str = "") -> Node:
        """Convert one `callTracer` frame to a call tree node without children. `details` is extra text to display."""
        return self._names.add(lambda: self._call(frame, details))

    def _call(self, frame: Json, details: str) -> Node:
        kind = frame["type"]
        to = frame.get("to")
        error = frame.get("error")
        data = from_hex(frame["input"])
        output = from_hex(frame.get("output"))
        value = int(frame.get("value") or "0x0", 16)
        if from_hex(to) == CONSOLE:
            logged = console_text(data)
            return Node(f"console.log: {shortened(logged)}", {"type": "console", "text": logged})
        result = None
        record = None if error and kind.startswith("CREATE") else self._finder.record(to)
        standard = self._finder.standard(to) if kind in ("CALL", "STATICCALL") else None
        if kind.startswith("CREATE"):
            contract, function = self._abis.creation(data) or (None, None)
            owners: Owners = [contract]
            name = f"new {contract.name if contract else record.label if record else 'contract'}"
        else:
            contract = self._finder.contract(to)
            owners = self._owners(frame)
            function = self._abis.call(data, owners)
            result = None if error else self._abis.result(data, output, owners)
            name = self._callee(to, record, function, data)
        if error and (origin := revert_path(frame)[-1]) is not frame:
            owners = [*self._owners(origin), *owners]
        coins = f"{{value: {show_coins(value)}}}" if value and kind != "DELEGATECALL" else ""
        outcome, arguments = self._arguments(function) if function else (None, _size(data[4:]))
        text = f"{name}{coins}({arguments}){function.remark if function else ''}"
        has_no_code = frame["noCode"] if "noCode" in frame else bool(data) and not kind.startswith("CREATE") and self._lacks_code(to)
        if error:
            text += f" ✗ {describe_failure(self._abis, error_of(frame) or error, _unwrapped(output) if standard else output, owners)}"
            text += lines_text(frame.get("lines", []))
        elif has_no_code:
            text += " ! no code at this address, so nothing ran"
        elif kind.startswith("CREATE"):
            text += f" → {to}"
        elif output:
            text += f" → {self._values(result) + result.remark if result else abbreviated('0x' + output.hex())}"
        gas_used = int(frame["gasUsed"], 16)
        raised = self._abis.error(output, owners) if error else None
        text += f"  [{'' if kind in ('CALL', 'CREATE') else kind.lower() + ', '}{gas_used:,} gas{details}]"
        fields = {
            "type": "call",
            "kind": kind,
            "from": frame["from"],
            "to": to,
            "contract": contract and contract.name,
            "value": str(value),
            "gas_used": gas_used,
            "input": frame["input"],
            "output": "0x" + output.hex(),
            "function": function and function.to_json(),
            "result": result and result.to_json(),
            "error": error,
            "reason": self._abis.reason(output, owners) or None if error else None,
            "revert": raised and raised.to_json(),
            "no_code": has_no_code,
        }
        fields |= {"verified": {"name": record.name, "match": record.match}} if record else {}
        fields |= {"similar_match": True} if record and record.is_borrowed else {}
        fields |= {"outcome": outcome.to_json()} if outcome else {}
        fields |= {"adapter": standard} if standard else {}
        fields |= {"adapter_part": True} if contract in adapter_parts() else {}
        if lines := frame.get("lines"):
            fields |= {"line": lines[0], "called_from": lines[1:]}
        return Node(text, fields)

    def event(self, log: Json, frame: Json | None = None) -> Node:
        """Return the call tree node for a log. `frame` is the call frame that emitted the log, if known."""
        return self._names.add(lambda: self._event(log, frame))

    def _event(self, log: Json, frame: Json | None) -> Node:
        contract = self._finder.contract(log["address"])
        topics = log["topics"]
        emitter = frame["to"] if frame and frame["type"] in ("DELEGATECALL", "CALLCODE") else None
        records = [self._finder.record(emitter)] if emitter else self._finder.records(log["address"])
        owners = [*map(self._finder.contract, (emitter, *self._finder.addresses(log["address"]))), *records]
        event = self._abis.event([from_hex(topic) for topic in topics], from_hex(log["data"]), owners)
        unknown = ", ".join(map(abbreviated, (*topics, log["data"])))
        fields = {"type": "event", "address": log["address"], "contract": contract and contract.name, "topics": topics, "data": log["data"]}
        text = f"{event.label}({self._values(event)}){event.remark}" if event else f"of {self._name(log['address'])}: {unknown}"
        # The code that creates an adapter may be anybody's.
        if not (frame and frame["type"].startswith("CREATE")):
            if standard := self._finder.standard(log["address"]):
                fields["adapter"] = standard
            elif contract in adapter_parts():
                fields["adapter_part"] = True
        is_order = log["address"] == _STAKING and event is not None and event.name in ("Delegated", "Undelegated")
        return Node(f"event {text}", fields | {"event": event and event.to_json()}, [remark(_ORDER_WAITS)] if is_order else [])

    def _owners(self, frame: Json, depth: int = 0) -> Owners:
        """Return the contracts whose ABIs may decode a traced call. If the call goes to a proxy, the implementation is listed first."""
        inner = next((each for each in frame.get("calls", ()) if each["type"] == "DELEGATECALL" and each["input"] == frame["input"]), None)
        handlers = self._owners(inner, depth + 1) if inner and depth < PROXY_DEPTH_MAX else ()
        return [*handlers, *self._finder.owners(frame.get("to"))]

    def _arguments(self, function: Decoded) -> tuple[Decoded | None, str]:
        """Return the decoded data of a callback (None for any other function), and the text of the function's arguments."""
        outcome = outcome_in(function)
        if outcome is None:
            return None, self._values(function)
        call = self._delivered.get("0x" + outcome.call_id.hex())
        # Addresses in the data are named by the callee's shard.
        callee = call.decoder if call else self
        data, owners = (from_hex(call.frame["input"]), callee._owners(call.frame)) if call else (b"", ())
        decoded = decode_outcome(self._abis, outcome, data, owners)
        if decoded is None:
            return None, self._values(function)
        text = f"({callee._values(decoded)}){decoded.remark}" if outcome.success else decoded.shortened(REASON_CHARACTERS_MAX)
        return decoded, ", ".join([*map(self._value, function.arguments[:-1]), text])

    def _values(self, decoded: Decoded) -> str:
        return ", ".join(map(self._value, decoded.arguments))

    def _value(self, argument: Argument) -> str:
        if argument.type == "address":
            return self._name(argument.value)
        return abbreviated(argument.value) if argument.type.startswith("bytes") and isinstance(argument.value, str) else argument.text

    def _callee(self, address: str | None, record: Contract | None, function: Decoded | None, data: bytes) -> str:
        """Return `CONTRACT.FUNCTION`. A record's name is anybody's choice, so the address stays beside it."""
        name = f"{record.label}@{self._name(address)}" if record else self._name(address)
        if function is None:
            return f"{name}.0x{data[:4].hex()}" if data else name
        return f"{name}.{function.name if record and record.match == function.match else function.label}"

    def _name(self, address: str | None) -> str:
        contract = self._finder.contract(address)
        return self._names.label(contract.name, address) if contract and address else abbreviated(address or "")

    def _lacks_code(self, address: str | None) -> bool:
        return address is not None and not self._finder.contract(address) and self._finder.code(address) == b""


def _unwrapped(output: bytes) -> bytes:
    """Return the reason inside an adapter's `AppFailed`, or any other revert data unchanged."""
    return output[68 : 68 + int.from_bytes(output[36:68], "big")] if output[:4] == from_hex(APP_FAILED) else output


def _size(data: bytes) -> str:
    return f"{len(data):,} bytes" if data else ""

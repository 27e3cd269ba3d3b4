"""Turns call frames and logs into nodes of a call tree, with the names and values that the ABIs give."""

from __future__ import annotations

from shardnet.client.abis import Abis, Argument, Contract, Decoded
from shardnet.client.abis.console import CONSOLE, console_text
from shardnet.client.abis.values import shortened
from shardnet.client.format import show_coins
from shardnet.client.rpc import BatchClient, CallRefused, ShardClient
from shardnet.client.traces.tree import Json, Node, abbreviated

PRECOMPILED_MAX = 0x1FF
"""Addresses up to this one are assumed to be precompiles. Calling one is valid although it has no code."""
REVERTED = "execution reverted"


def from_hex(digits: str | None) -> bytes:
    """Return hex data as bytes, and None as empty bytes."""
    return bytes.fromhex((digits or "").removeprefix("0x"))


def describe_failure(abis: Abis, error: str, output: bytes, contract: Contract | None = None) -> str:
    """Return a failure in words, such as `reverted: SoldOut(2, 1)` or `out of gas`."""
    reason = abis.reason(output, contract)
    if error == REVERTED:
        return f"reverted: {reason}" if reason else "reverted without a reason"
    return f"{error}: {reason}" if reason else error


class CallDecoder:
    """Decodes the frames and logs of one transaction or delivery. It recognizes contracts by their code in `block`."""

    def __init__(self, client: BatchClient, abis: Abis, shard: int, block: str) -> None:
        self._rpc, self._abis, self._block = ShardClient(client, shard), abis, block
        self._codes: dict[str, bytes | None] = {}

    def call(self, frame: Json, details: str = "") -> Node:
        """Return the node of one frame of callTracer, without its children. `details` follow the gas in its text."""
        kind, to, error = frame["type"], frame.get("to"), frame.get("error")
        data, output, value = from_hex(frame["input"]), from_hex(frame.get("output")), int(frame.get("value") or "0x0", 16)
        if from_hex(to) == CONSOLE:
            logged = console_text(data)
            return Node(f"console.log: {shortened(logged)}", {"type": "console", "text": logged})
        result = None
        if kind.startswith("CREATE"):
            contract, function = self._abis.creation(data) or (None, None)
            name = f"new {contract.name if contract else 'contract'}"
        else:
            contract = self._contract(to)
            function = self._abis.call(data, contract)
            result = None if error else self._abis.result(data, output, contract)
            name = self._name(to) + (f".{function.name}" if function else f".0x{data[:4].hex()}" if data else "")
        coins = f"{{value: {show_coins(value)}}}" if value and kind != "DELEGATECALL" else ""
        text = f"{name}{coins}({self._values(function) if function else _size(data[4:])})"
        has_no_code = frame["noCode"] if "noCode" in frame else bool(data) and not kind.startswith("CREATE") and self._lacks_code(to)
        if error:
            text += f" ✗ {describe_failure(self._abis, error, output, contract)}"
        elif has_no_code:
            text += " ! no code at this address, so nothing ran"
        elif kind.startswith("CREATE"):
            text += f" → {to}"
        elif output:
            text += f" → {self._values(result) if result else abbreviated('0x' + output.hex())}"
        gas_used, raised = int(frame["gasUsed"], 16), self._abis.error(output, contract) if error else None
        text += f"  [{'' if kind in ('CALL', 'CREATE') else kind.lower() + ', '}{gas_used:,} gas{details}]"
        fields = {
            "type": "call", "kind": kind, "from": frame["from"], "to": to, "contract": contract and contract.name, "value": str(value),
            "gas_used": gas_used, "input": frame["input"], "output": "0x" + output.hex(), "function": function and function.to_json(),
            "result": result and result.to_json(), "error": error, "reason": self._abis.reason(output, contract) or None if error else None,
            "revert": raised and raised.to_json(), "no_code": has_no_code,
        }  # fmt: skip
        return Node(text, fields)

    def event(self, log: Json) -> Node:
        """Return the node of a log."""
        contract, topics = self._contract(log["address"]), log["topics"]
        event = self._abis.event([from_hex(topic) for topic in topics], from_hex(log["data"]), contract)
        unknown = ", ".join(map(abbreviated, (*topics, log["data"])))
        fields = {"type": "event", "address": log["address"], "contract": contract and contract.name, "topics": topics, "data": log["data"]}
        text = f"{event.name}({self._values(event)})" if event else f"of {self._name(log['address'])}: {unknown}"
        return Node(f"event {text}", fields | {"event": event and event.to_json()})

    def _values(self, decoded: Decoded) -> str:
        return ", ".join(map(self._value, decoded.arguments))

    def _value(self, argument: Argument) -> str:
        if argument.type == "address":
            return self._name(argument.value)
        return abbreviated(argument.value) if argument.type.startswith("bytes") and isinstance(argument.value, str) else argument.text

    def _name(self, address: str | None) -> str:
        contract = self._contract(address)
        return contract.name if contract else abbreviated(address or "")

    def _contract(self, address: str | None) -> Contract | None:
        if address is None:
            return None
        code = self._code(address) if self._abis.contracts else None
        return self._abis.identify(from_hex(address), code or b"")

    def _lacks_code(self, address: str | None) -> bool:
        return address is not None and not self._contract(address) and self._code(address) == b""

    def _code(self, address: str) -> bytes | None:
        """Return an account's code, or None for a precompile and if the node cannot tell."""
        if address not in self._codes:
            try:
                is_precompile = 0 < int(address, 16) <= PRECOMPILED_MAX
                self._codes[address] = None if is_precompile else from_hex(self._rpc.call("eth_getCode", address, self._block))
            except CallRefused:
                self._codes[address] = None
        return self._codes[address]


def _size(data: bytes) -> str:
    return f"{len(data):,} bytes" if data else ""

"""Sends contract calls from a key or from an account of the node, and reads the cause of a failure from a call trace."""

from __future__ import annotations

from typing import Any

from shardnet.client.rpc import ShardClient
from shardnet.client.sender import TransactionSender, load_account

CALL_TRACER = {"tracer": "callTracer"}
KEY_CHARACTERS = 66


def address_of(sender: str) -> str:
    """Return the address of `sender`, which is an address or a secret key in hex."""
    return str(load_account(sender).address) if len(sender) == KEY_CHARACTERS else sender


def call_object(sender: str, to: str, value: int, data: bytes) -> dict[str, str]:
    """Return the call object that `eth_call`, `eth_estimateGas` and `submit` take."""
    return {"from": address_of(sender), "to": to, "value": hex(value), "data": "0x" + data.hex()}


def submit(rpc: ShardClient, sender: str, call: dict[str, str], gas: int) -> str:
    """Send `call` as a transaction and return its hash. If `sender` is an address and not a key, the node signs."""
    if len(sender) != KEY_CHARACTERS:
        return str(rpc.call("eth_sendTransaction", {**call, "gas": hex(gas)}))
    chain_id, nonce, block = rpc.batch(
        [("eth_chainId", ()), ("eth_getTransactionCount", (call["from"], "pending")), ("eth_getBlockByNumber", ("latest", False))]
    )
    signer = TransactionSender(rpc, int(chain_id, 16))
    to, data = bytes.fromhex(call["to"][2:]), bytes.fromhex(call["data"][2:])
    return signer.send(signer.sign(load_account(sender), int(nonce, 16), to, int(call["value"], 16), data, gas, signer.fees(block)))


def failure_of(frame: dict[str, Any]) -> tuple[bytes, str]:
    """Return the revert data of a failed `callTracer` frame, and the tracer's own description, such as "out of gas"."""
    return bytes.fromhex(str(frame.get("output") or "0x")[2:]), str(frame.get("error") or "execution reverted")

"""Sends contract transactions, signed by a local key or by the node. Uses call traces to explain failures."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from primitives.api.message_status import Delivery
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.sender import TransactionSender, load_account
from shardnet.client.sent.guard import handling

CALL_TRACER = {"tracer": "callTracer"}
KEY_CHARACTERS = 66
REVERTED = "execution reverted"
OUT_OF_GAS = "out of gas"
INNER_OUT_OF_GAS = "out of gas in an inner call"
"""Replaces `REVERTED` for a frame that reverted without data after its last call ran out of gas, as Solidity and Vyper do."""


def address_of(sender: str) -> str:
    """Return the address of `sender`, which is an address or a secret key in hex."""
    return str(load_account(sender).address) if len(sender) == KEY_CHARACTERS else sender


def call_object(sender: str, to: Any, value: int, data: bytes) -> dict[str, str]:
    """Return the call object that `eth_call`, `eth_estimateGas` and `submit` take."""
    return {"from": address_of(sender), "to": to, "value": hex(value), "data": "0x" + data.hex()}


def submit(rpc: ShardClient, sender: str, call: dict[str, str], gas: int) -> str:
    """Send a transaction and return its hash. `sender` is a private key, or the address of an account that the node signs for."""
    if len(sender) != KEY_CHARACTERS:
        return str(rpc.call("eth_sendTransaction", {**call, "gas": hex(gas)}))
    chain_id, nonce, block = rpc.batch(
        [("eth_chainId", ()), ("eth_getTransactionCount", (call["from"], "pending")), ("eth_getBlockByNumber", ("latest", False))]
    )
    signer = TransactionSender(rpc, int(chain_id, 16))
    to = bytes.fromhex((call["to"] or "0x")[2:])
    data = bytes.fromhex(call["data"][2:])
    return signer.send(
        signer.sign(
            account=load_account(sender),
            nonce=int(nonce, 16),
            to=to,
            value=int(call["value"], 16),
            data=data,
            gas=gas,
            fees=signer.fees(block),
        )
    )


def failure_of(frame: dict[str, Any]) -> tuple[bytes, str]:
    """Return the revert data and the error message, such as "out of gas", of a failed `callTracer` frame."""
    return bytes.fromhex(str(frame.get("output") or "0x")[2:]), error_of(frame) or REVERTED


def error_of(frame: dict[str, Any]) -> str | None:
    """Return the error of a `callTracer` frame, or `INNER_OUT_OF_GAS` if the frame reverted because an inner call ran out of gas."""
    inner = frame
    while inner.get("error") == REVERTED and (inner.get("output") or "0x") == "0x" and inner.get("calls"):
        inner = inner["calls"][-1]
    # A step of shard_simulateTransaction lists no inner calls, and has a field instead.
    is_cause = frame.get("innerOutOfGas") or (inner is not frame and inner.get("error") == OUT_OF_GAS)
    return INNER_OUT_OF_GAS if is_cause else frame.get("error")


def cause_of(error: CallRefused) -> str:
    """Return the error message of a failed `eth_call` or gas estimate, or `INNER_OUT_OF_GAS` if an inner call ran out of gas."""
    return INNER_OUT_OF_GAS if error.is_inner_out_of_gas else error.message


def explain_delivery(rpc: ShardClient, delivery: Delivery) -> None:
    """If a cross-shard delivery reverted without data, trace it to find the cause, and update its `error` field."""
    delivery.error = traced_error(rpc, delivery.transaction_hash, delivery.error, delivery.revert_data)


def traced_error(rpc: ShardClient, hash: str, error: str | None, revert_data: str | None) -> str | None:
    """Return the `error` of a delivery, or the cause that its trace shows if it reverted without data."""
    if error == REVERTED and (revert_data or "0x") == "0x":
        with suppress(CallRefused), handling(CallRefused):  # The node may not trace.
            return error_of(rpc.call("debug_traceTransaction", hash, CALL_TRACER)) or REVERTED
    return error

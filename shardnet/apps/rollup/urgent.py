"""A transaction that has to be in a block before somebody's time is over."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from eth_account import Account

from shardnet.client.rpc import CallRefused

TIP_WEI = 10**9
TRY_SECONDS = 6.0
"""After which the tip is doubled."""
POLL_SECONDS = 0.25


def send_urgently(
    ask: Callable[..., Any], key: str, to: str, data: bytes, gas: int, cost_max: int, is_due: Callable[[], bool]
) -> dict[str, Any] | None:
    """The receipt of a transaction that takes the place of any which waits; None if it came into no block while `is_due`.

    A shard judges one block of a rollup in each of its own. So who has lied can try to keep a challenge out, and a higher tip gets it in.

    Args:
        ask: calls the shard.
        key: of the sender.
        to: a contract.
        data: of the call.
        gas: limit.
        cost_max: wei up to which the tip rises.
        is_due: asked after each try.
    """
    sender, tip, sent = Account.from_key(key), TIP_WEI, list[str]()
    chain_id, refusal = int(ask("eth_chainId"), 16), None
    while True:
        nonce = int(ask("eth_getTransactionCount", sender.address, "latest"), 16)
        fee = 2 * int(ask("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16) + tip
        transaction = {
            "chainId": chain_id, "nonce": nonce, "to": bytes.fromhex(to[2:]), "value": 0, "data": data, "gas": gas, "maxFeePerGas": fee,
            "maxPriorityFeePerGas": tip,
        }  # fmt: skip
        try:
            raw = sender.sign_transaction(transaction).raw_transaction
            sent.append(str(ask("eth_sendRawTransaction", "0x" + raw.hex().removeprefix("0x"))))
        except CallRefused as error:
            # One with this nonce waits and offers as much, or is in a block by now.
            refusal = error
        end = time.monotonic() + TRY_SECONDS
        while sent and time.monotonic() < end:
            for hash in sent:
                if (receipt := ask("eth_getTransactionReceipt", hash)) is not None:
                    return dict(receipt)
            time.sleep(POLL_SECONDS)
        if not is_due():
            return None
        if gas * 2 * tip <= cost_max:
            tip *= 2
        elif not sent and refusal is not None:
            raise refusal

"""Chooses the fees of applications' transactions. Explains why a pooled transaction is stuck, and prices its replacement."""

from __future__ import annotations

from typing import Any

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.client.format import show_gas_price
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import BASE_FEE_MULTIPLE, TIP_WEI, Fees
from shardnet.client.sent.guard import handling

FEE_CAP_WEI = 10_000 * 10**9
"""Default limit on what an application offers per gas. While the base fee is higher, its transactions wait."""
TIP_DOUBLING_WEI_MAX = 32 * 10**9
"""A transaction that blocks leave out although it pays the base fee doubles its tip, up to this many wei per gas."""


def first_offer(base_fee: int, cap: int, tip: int = TIP_WEI) -> Fees:
    """Return the fees of a new transaction. `cap` is the highest allowed fee per gas."""
    return Fees(min(BASE_FEE_MULTIPLE * base_fee + tip, cap), min(tip, cap))


def least_replacement(old: Fees) -> Fees:
    """Return the lowest fees that a new transaction must offer to replace a pending one."""
    from shard.pool import PoolLimits  # slow to import

    return Fees(*map(PoolLimits().replacement_fee, old))


def replacement(old: Fees, base_fee: int, cap: int, tip: int = 0) -> Fees | None:
    """Return fees high enough to replace a pending transaction that offers `old`. Return None if that needs more than `cap` per gas."""
    least = least_replacement(old)
    tip = max(tip, least.tip)
    max_fee = min(max(least.max_fee, BASE_FEE_MULTIPLE * base_fee + tip), cap)
    return Fees(max_fee, tip) if max_fee >= max(least.max_fee, tip) else None


def next_offer(old: Fees, base_fee: int, cap: int, *, was_left_out: bool) -> Fees | None:
    """Return higher fees for a stuck transaction, or None if they would not help or would exceed `cap` or the limit on tips.

    `was_left_out` means that a block was mined without the transaction although its nonce was next. This calls for a higher tip.
    """
    if old.max_fee < base_fee + old.tip:
        return replacement(old, base_fee, cap)
    if was_left_out and 2 * old.tip <= TIP_DOUBLING_WEI_MAX:
        return replacement(old, base_fee, cap, 2 * old.tip)
    return None


def explain_wait(client: Client, shard: int, sender: str, nonce: int) -> str | None:
    """Explain why a pending transaction is stuck and how to fix it. Return None if it is not stuck, or if the node cannot tell."""
    # Read the pool first, so that a transaction that has left it is already counted in the nonce.
    calls: list[tuple[str, tuple[object, ...]]] = [
        ("txpool_contentFrom", (sender,)),
        ("eth_getTransactionCount", (sender, "latest")),
        ("eth_getBlockByNumber", ("latest", False)),
    ]
    try:
        with handling(CallRefused):
            pool, count, block = ShardClient(client, shard).batch(calls)
    except CallRefused:
        return None
    next_nonce = int(count, 16)
    base_fee = int(block["baseFeePerGas"], 16)
    if next_nonce > nonce:
        return None
    blocking = _by_nonce(pool).get(next_nonce)
    known = next((str(i) for i, account in enumerate(TEST_ACCOUNTS) if account.address == sender), "KEY")
    command = client.place.command(f"send --from {known} --to {sender} --shard {shard} --nonce {next_nonce}")
    if blocking is None:
        return (
            None
            if next_nonce == nonce
            else f"it waits for nonce {next_nonce}, which the node does not have: {command} fills the gap with an empty one"
        )
    offered = _offers(blocking).max_fee
    if offered >= base_fee:
        return None
    subject = "it" if next_nonce == nonce else f"it waits behind nonce {next_nonce}, which"
    price = f"{show_gas_price(offered)} a gas, less than the base fee of {show_gas_price(base_fee)}"
    return f"{subject} offers {price}: {command} puts an empty one in its place"


def outbid(rpc: ShardClient, sender: str, nonce: int, fees: Fees) -> Fees:
    """Return `fees`, increased if necessary to replace the sender's pending transaction with this nonce."""
    waiting = _by_nonce(rpc.call("txpool_contentFrom", sender)).get(nonce)
    if waiting is None:
        return fees
    least = least_replacement(_offers(waiting))
    return Fees(max(fees.max_fee, *least), max(fees.tip, least.tip))


def _offers(transaction: dict[str, str]) -> Fees:
    """Return a transaction's fee cap and tip in wei per gas. A legacy gas price counts as both."""
    price = transaction["gasPrice"]
    return Fees(int(transaction.get("maxFeePerGas", price), 16), int(transaction.get("maxPriorityFeePerGas", price), 16))


def _by_nonce(pool: dict[str, dict[str, Any]]) -> dict[int, dict[str, Any]]:
    return {int(nonce): entry for part in ("pending", "queued") for nonce, entry in pool[part].items()}

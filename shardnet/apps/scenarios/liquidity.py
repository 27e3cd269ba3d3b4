"""Books the trading fees that a liquidity provider collects when it leaves a pool."""

from __future__ import annotations

from collections.abc import Sequence

from shardnet.apps.scenarios.chain import Receipt
from shardnet.apps.scenarios.stage import Actor, Contract


def leave_pool(provider: Actor, pool: Contract, trades: Sequence[Receipt]) -> Receipt:
    """Redeem all of a provider's pool shares on its home shard, and return the receipt.

    A pool logs its fees as its own income, and pays them out with the liquidity. This books the provider's share of the fees of `trades`
    as the provider's income. The pool's number of shares must not have changed since the first of these trades.
    """
    shares = pool.ask("balanceOf", provider, shard=provider.home)
    all_shares = pool.ask("totalSupply", shard=provider.home)
    fees = [payment for trade in trades for payment in trade.payments if payment.is_income and payment.payee == pool.address]
    for money in dict.fromkeys(fee.token for fee in fees):
        total = sum(fee.amount for fee in fees if fee.token == money)
        provider.stage.realize(pool, provider, total * shares // all_shares, money)
    return provider.calls(pool, "remove", shares, 0, 0, provider)

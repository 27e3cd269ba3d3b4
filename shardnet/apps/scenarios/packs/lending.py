"""A scenario about the liquidation of a loan.

A borrower pledges coins for a loan of tokens, and the coin's price halves. The report shows who gains and who loses in the liquidation.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Stage

SHARDS = 1
HOME = 0
RATE_BP = 100_000
"""The yearly interest rate in basis points. It is high so that interest is visible within a minute."""
SUPPLY = 100_000 * COIN
LENT = 5_000 * COIN
HELD = 10_000 * COIN
COINS_FILLED = 50 * COIN
TOKENS_FILLED = 5_000 * COIN
PLEDGED = 20 * COIN
BORROWED = 900 * COIN
SOLD = 21 * COIN
"""The amount of coins that a seller dumps into the liquidity pool in order to halve the coin's price."""


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the token's issuer, the lender, the borrower, the liquidator, a liquidity provider and a seller who crashes the price."""
    return {name: stage.actor(name, HOME) for name in ("maker", "lender", "borrower", "liquidator", "filler", "seller")}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Take out a loan, halve the price of its collateral, and liquidate it."""
    maker = cast["maker"]
    lender = cast["lender"]
    borrower = cast["borrower"]
    liquidator = cast["liquidator"]
    filler = cast["filler"]
    seller = cast["seller"]

    stage.tell("A pool says that a coin is worth 100 dollars, and a vault lends dollars against coins.")
    dollar = stage.create_token(maker, "Dollar", "USD", SUPPLY, HOME)
    pool = stage.deploy(maker, "kit/pool", COINS, dollar, maker, 25, 5)
    vault = stage.deploy(maker, "kit/vault", dollar, COINS, maker, RATE_BP, 1)
    parts = {lender: LENT, filler: TOKENS_FILLED, liquidator: HELD, borrower: HELD}
    stage.together(maker.plans(dollar, "transfer", to, amount) for to, amount in parts.items())
    stage.together(each.plans(dollar, "approve", place, SUPPLY) for each in parts for place in (pool, vault))
    filler.calls(pool, "add", COINS_FILLED, TOKENS_FILLED, 0, filler, value=COINS_FILLED)
    maker.calls(vault, "setPrice", _coin_price(pool))

    stage.tell(f"The borrower leaves 20 coins in the vault and takes {BORROWED // COIN:,} dollars.")
    lender.calls(vault, "deposit", LENT, lender)
    borrower.calls(vault, "pledge", PLEDGED, value=PLEDGED)
    borrower.calls(vault, "borrow", BORROWED, borrower)

    stage.tell("Somebody sells many coins. The price falls by half, and the loan is no longer covered.")
    before = _coin_price(pool)
    seller.calls(pool, "buy", SOLD, 0, seller, value=SOLD)
    after = _coin_price(pool)
    maker.calls(vault, "setPrice", after)
    debt = vault.ask("debtOf", borrower)
    liquidator.calls(vault, "liquidate", borrower, SUPPLY, liquidator)
    paid = HELD - dollar.ask("balanceOf", liquidator)
    taken = PLEDGED - vault.ask("pledged", borrower)

    stage.tell("Everybody takes back what is left.")
    if left := vault.ask("pledged", borrower):
        borrower.calls(vault, "release", left, borrower)
    lender.calls(vault, "redeem", vault.ask("balanceOf", lender), lender, lender)
    removed = filler.calls(pool, "remove", pool.ask("balanceOf", filler), 0, 0, filler)
    filled = removed.moved_to(filler, dollar.address) + removed.moved_to(filler, COINS) * after // COIN
    rows: list[tuple[Cell, ...]] = [
        ("lender", "interest", dollar.ask("balanceOf", lender) - LENT),
        ("liquidator", "collateral above what it paid", taken * after // COIN - paid),
        ("borrower", "debt that is gone, less collateral", debt - taken * after // COIN),
        ("filler", "compared with simply holding both", filled - TOKENS_FILLED - COINS_FILLED * after // COIN),
    ]
    return Story(
        [Table(("who", "what", "dollars"), rows)],
        "Yield is the price of risk. The borrower pays the liquidator, and the lender loses only what the collateral does not cover.",
        [f"A coin was worth {before / COIN:.2f} dollars, and then {after / COIN:.2f}."],
    )


def _coin_price(pool: Contract) -> int:
    """Return the pool's current price of one coin, in the dollar token's smallest unit."""
    return int(pool.ask("reserves", 1)) * COIN // int(pool.ask("reserves", 0))

"""A scenario about sharing trading fees with token holders.

Traders pay fees to a pool. Part of the fees goes to the pool's liquidity providers, and part to holders who stake the token.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Stage

SHARDS = 2
HOME = 0
AWAY = 1
LIQUIDITY_BP = 25
"""The fee per trade for liquidity providers, in basis points."""
HOLDERS_BP = 5
"""The fee per trade for stakers, in basis points."""
SUPPLY = 100_000 * COIN
FILLED = 8_000 * COIN
STAKED = 1_000 * COIN
COINS_FILLED = 80 * COIN
SPREAD_SECONDS = 2
"""The staking vault spreads each payout over this many seconds, so that nobody profits by staking just before a payout."""
ROUNDS = 3
TRADE_MAX = 8
"""Maximum size of one trade, in coins."""


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the token's maker, a liquidity provider, two holders and the traders."""
    found = {"maker": stage.actor("maker", HOME), "filler": stage.actor("filler", HOME)}
    found |= {"hana": stage.actor("Hana, who stakes", HOME), "ivo": stage.actor("Ivo, who does not", HOME)}
    return found | {f"trader {i}": stage.actor("traders", AWAY if i % 2 else HOME) for i in range(4)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Run several rounds of trades, and compare the income of a holder who stakes with one who does not."""
    maker = cast["maker"]
    filler = cast["filler"]
    hana = cast["hana"]
    ivo = cast["ivo"]
    traders = [actor for name, actor in cast.items() if name.startswith("trader")]

    stage.tell("A token, a pool for it, and a vault for holders who stake the token.")
    token = stage.create_token(maker, "Pebble", "PBL", SUPPLY, HOME)
    vault = stage.deploy(maker, "kit/vault", token, COINS, maker, 0, SPREAD_SECONDS)
    pool = stage.deploy(maker, "kit/pool", COINS, token, vault, LIQUIDITY_BP, HOLDERS_BP)
    gifts = [(filler, FILLED), (hana, STAKED), (ivo, STAKED)]
    stage.together(maker.plans(token, "transfer", to, amount) for to, amount in gifts)

    stage.tell("One account fills the pool. Hana stakes her tokens, and Ivo keeps his.")
    stage.together([filler.plans(token, "approve", pool, FILLED), hana.plans(token, "approve", vault, STAKED)])
    filler.calls(pool, "add", COINS_FILLED, FILLED, 0, filler, value=COINS_FILLED)
    hana.calls(vault, "deposit", STAKED, hana)

    stage.tell(f"{len(traders)} traders of two shards buy and sell. Those of the other shard bring their coins here first.")
    for trader in traders:
        if trader.home == AWAY:
            stage.send_coins(trader, 30 * COIN, AWAY, HOME)
    volume = sum(_trade(stage, trader, pool, token) for _ in range(ROUNDS) for trader in traders)

    stage.tell("The vault gets its fees, and everybody leaves.")
    maker.calls(pool, "withdraw", vault, token, vault)
    maker.calls(vault, "accrue")
    stage.wait(SPREAD_SECONDS, HOME)
    hana.calls(vault, "redeem", vault.ask("balanceOf", hana), hana, hana)
    filler.calls(pool, "remove", pool.ask("balanceOf", filler), 0, 0, filler)
    rows: list[tuple[Cell, ...]] = []
    for holder in (hana, ivo):
        income = token.ask("balanceOf", holder) - STAKED
        rows.append((holder.name, STAKED, income, f"{100 * income / STAKED:.3f} %"))
    return Story(
        [Table(("holder", "tokens", "income", "yield"), rows)],
        "What holders earn without doing anything is what others pay for trading.",
        [f"Traders moved {volume / COIN:.2f} coins."],
    )


def _trade(stage: Stage, trader: Actor, pool: Contract, token: Contract) -> int:
    """Buy tokens, then sell half of them. Return the volume of both trades in wei."""
    coins = stage.lot.randint(1, TRADE_MAX) * COIN
    trader.calls(pool, "buy", coins, 0, trader, value=coins, shard=HOME)
    tokens = token.ask("balanceOf", trader) // 2
    before = pool.ask("reserves", 0)
    stage.together([trader.plans(token, "approve", pool, tokens, shard=HOME), trader.plans(pool, "sell", tokens, 0, trader, shard=HOME)])
    return coins + int(before - pool.ask("reserves", 0))

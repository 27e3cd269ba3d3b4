"""A scenario about an arcade that accepts only its own token.

Players buy tokens to play, and some of the tokens are burned. The issuer sells its share of the tokens once that share vests.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Order, Stage, plain
from shardnet.apps.scenarios.vouchers import sign

SHARDS = 2
HOME = 0
AWAY = 1
PLAYERS = 6
SUPPLY = 10_000 * COIN
LOCKED = 2_000 * COIN
FILLED = 6_000 * COIN
COINS_FILLED = 30 * COIN
"""The token's creator puts this many wei into the liquidity pool."""
SPENT = 5 * COIN
"""Each player buys tokens for this many wei."""
BURNED = "0x000000000000000000000000000000000000dead"
"""The address that burned tokens are sent to. Nobody has its key."""
BURN_PERCENT = 10
LOCK_SECONDS = 20


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the token's maker, the arcade and the players."""
    found = {"maker": stage.actor("maker", HOME), "arcade": stage.actor("arcade", AWAY)}
    return found | {f"player {i}": stage.actor("players", AWAY) for i in range(PLAYERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Sell, spend, burn and unlock tokens, recording how the price changes."""
    maker = cast["maker"]
    arcade = cast["arcade"]
    players = [actor for name, actor in cast.items() if name.startswith("player")]

    stage.tell("The maker creates 10,000 tokens, locks a fifth of them, and sells others through a pool.")
    token = stage.create_token(maker, "Arcade", "PLAY", SUPPLY, HOME)
    pool = stage.deploy(maker, "kit/pool", COINS, token, maker, 25, 5)
    lock = stage.deploy(maker, "kit/lock", token, maker, 0, LOCK_SECONDS)
    meter = stage.deploy(maker, "kit/meter", 1)
    stage.together(maker.plans(token, "approve", place, SUPPLY) for place in (pool, lock))
    maker.calls(lock, "fill", LOCKED)
    maker.calls(pool, "add", COINS_FILLED, FILLED, 0, maker, value=COINS_FILLED)
    prices = [("at the start", _price(pool))]

    stage.tell(f"{PLAYERS} players buy tokens for {SPENT // COIN} coins each, and take them to the arcade's shard.")
    stage.together(player.plans(pool, "buy", SPENT, 0, player, value=SPENT, shard=HOME) for player in players)
    prices.append(("after the sale", _price(pool)))
    bought = {player: int(token.ask("balanceOf", player, shard=HOME)) for player in players}
    stage.cross([(player, token, amount) for player, amount in bought.items()], HOME, AWAY)

    stage.tell("They play. Each game is a signature, and the arcade settles once for each player and burns a tenth.")
    stage.together(player.plans(token, "approve", meter, amount) for player, amount in bought.items())
    stage.together(player.plans(meter, "deposit", player, arcade, token, amount) for player, amount in bought.items())
    stage.together(
        arcade.plans(meter, "redeem", player, arcade, token, amount, sign(player, meter, arcade, amount, token, AWAY))
        for player, amount in bought.items()
    )
    arcade.calls(meter, "withdraw", arcade, token, arcade)
    income = int(token.ask("balanceOf", arcade, shard=AWAY))
    burned = income * BURN_PERCENT // 100
    stage.together([_burn(arcade, token, burned)])

    stage.tell("The maker's tokens are unlocked, and it sells them all.")
    stage.wait(LOCK_SECONDS, HOME)
    maker.calls(lock, "release")
    sold = maker.calls(pool, "sell", LOCKED, 0, maker)
    prices.append(("after the unlock", _price(pool)))
    left = maker.calls(pool, "remove", pool.ask("balanceOf", maker), 0, 0, maker)

    rows: list[tuple[Cell, ...]] = [(name, price) for name, price in prices]
    return Story(
        [Table(("price of 1,000 tokens", "coins"), rows)],
        "Demand comes from use, not from the price. An unlock takes most of the gain back, though everybody knew of it.",
        [
            f"Of {SUPPLY // COIN:,} tokens, {burned / COIN:,.0f} are burned, and the arcade earned {income / COIN:,.0f} from games.",
            f"The maker has {(left.moved_to(maker, COINS) + sold.moved_to(maker, COINS) - COINS_FILLED) / COIN:.2f} coins more.",
        ],
    )


def _price(pool: Contract) -> int:
    return int(pool.ask("price")) * 1_000


def _burn(actor: Actor, token: Contract, amount: int) -> Order:
    """Return an unsent transaction that burns tokens by transferring them to an address whose key nobody has."""
    return Order(actor, AWAY, token.address, 0, token.artefact.call("transfer", plain((BURNED, amount))), "burning of tokens")

"""A scenario about NFT sales and royalties.

Two artists sell a picture. They earn a royalty each time a market on any shard resells the picture.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Party, Stage

SHARDS = 2
HOME = 0
AWAY = 1
SHARES = (70, 30)
"""How the two artists, Ida and Jon, split their income, in percent."""
ROYALTY_BP = 500
"""The artists' royalty, in basis points."""
MARKET_FEE_BP = 250
"""The market's fee, in basis points."""
FIRST_PRICE = 10 * COIN
SECOND_PRICE = 40 * COIN


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the artists, the buyers, a friend and the market's owner."""
    return {
        "ida": stage.actor("artist Ida", HOME),
        "jon": stage.actor("artist Jon", HOME),
        "collector": stage.actor("collector", HOME),
        "buyer": stage.actor("buyer", AWAY),
        "friend": stage.actor("friend", AWAY),
        "owner": stage.actor("market", HOME),
    }


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Sell a picture, resell it on another shard, and give it away."""
    ida = cast["ida"]
    jon = cast["jon"]
    collector = cast["collector"]
    buyer = cast["buyer"]

    stage.tell("The artists agree on shares of 70 and 30 %, and a market opens on both shards.")
    artists = stage.deploy(ida, "kit/split", [ida, jon], SHARES, stage.number(HOME), stage.first_chain)
    pictures = stage.deploy(ida, "kit/nft", "Pictures", "PIC", ida, stage.number(HOME), stage.first_chain, artists, ROYALTY_BP)
    market = stage.deploy(cast["owner"], "kit/market", cast["owner"], MARKET_FEE_BP, False)

    stage.tell("Ida creates a picture and offers it for 10 coins. A collector buys it.")
    ida.calls(pictures, "mint", ida, "ipfs://picture")
    picture = pictures.ask("created")
    ida.calls(pictures, "approve", market, picture)
    ida.calls(market, "offer", pictures, picture, COINS, FIRST_PRICE, artists)
    first = collector.calls(market, "buy", pictures, picture, COINS, FIRST_PRICE, collector, value=FIRST_PRICE)

    stage.tell("The collector takes the picture to the other shard. It costs 40 coins now, and 5 % of them are for the artists.")
    stage.cross([(collector, pictures, picture)], HOME, AWAY)
    collector.calls(pictures, "approve", market, picture, shard=AWAY)
    collector.calls(market, "offer", pictures, picture, COINS, SECOND_PRICE, collector, shard=AWAY)
    second = buyer.calls(market, "buy", pictures, picture, COINS, SECOND_PRICE, buyer, value=SECOND_PRICE)

    stage.tell("The buyer gives the picture to a friend, without a market. Nobody earns anything.")
    buyer.calls(pictures, "transferFrom", buyer, cast["friend"], picture)

    payees: dict[str, Party] = {"collector": collector, "market": cast["owner"], "artists": artists}
    rows: list[tuple[Cell, ...]] = [
        (name, str(stage.number(shard)), sale.paid, *(sale.paid_to(payee) for payee in payees.values()))
        for name, shard, sale in (("1st", HOME, first), ("2nd", AWAY, second))
    ]
    rows.append(("gift", str(stage.number(AWAY)), None, None, None, None))
    return Story(
        [Table(("sale", "shard", "price", *payees), rows)],
        "A royalty follows a picture to other shards. But only markets pay it, and the token cannot make them.",
    )

"""A scenario about funding research.

Backers fund a lab by milestones. They share the lab's income when its result is licensed. Another project misses its funding goal.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Stage

SHARDS = 2
HOME = 0
AWAY = 1
BACKERS = 15
PLEDGE = 4 * COIN
GOAL = 50 * COIN
LOST_PLEDGE = 1 * COIN
PARTS = (50, 30, 20)
"""The percentage of the raised funds that the research project receives at each milestone."""
OPEN_SECONDS = 25
PATIENCE_SECONDS = 3_600
LICENCE_PRICE = 30 * COIN
RESALE_PRICE = 40 * COIN
ROYALTY_BP = 1_000
MARKET_FEE_BP = 250


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the scenario's actors: two research projects, backers, cited authors, two licence buyers and a market owner."""
    found = {"lab": stage.actor("lab", HOME), "other": stage.actor("other project", HOME), "market": stage.actor("market", HOME)}
    found |= {"firm": stage.actor("firm", HOME), "buyer": stage.actor("second firm", AWAY)}
    found |= {f"cited {i}": stage.actor("cited works", HOME) for i in range(2)}
    return found | {f"backer {i}": stage.actor("backers", i % 2) for i in range(BACKERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Run the research funding scenario: collect pledges, pay for milestones, refund a failed project and sell licences."""
    lab = cast["lab"]
    firm = cast["firm"]
    buyer = cast["buyer"]
    backers, cited = ([actor for name, actor in cast.items() if name.startswith(kind)] for kind in ("backer", "cited"))

    stage.tell(f"{BACKERS} backers pledge for two projects. One of them misses its goal.")
    place = (COINS, GOAL, OPEN_SECONDS, PATIENCE_SECONDS, PARTS)
    fund, missed = (stage.deploy(who, "kit/fund", who, *place) for who in (lab, cast["other"]))
    stage.together(backer.plans(fund, "pledge", PLEDGE, value=PLEDGE, shard=HOME) for backer in backers)
    stage.together(backer.plans(missed, "pledge", LOST_PLEDGE, value=LOST_PLEDGE, shard=HOME) for backer in backers)
    stage.wait(OPEN_SECONDS, HOME)

    stage.tell("The lab reaches three milestones. Each is paid when most of the backers approve it.")
    most = backers[: BACKERS // 2 + 1]
    for milestone in range(len(PARTS)):
        stage.together(backer.plans(fund, "approve", milestone, shard=HOME) for backer in most)
    stage.tell("Everybody gets the money back from the other project. Nobody can block that.")
    stage.together(backers[0].plans(missed, "refund", backer, shard=HOME) for backer in backers)

    stage.tell("A firm buys the licence and sells it on, on another shard. Lab, backers and cited works share both times.")
    shares = [50 * BACKERS, *[30] * BACKERS, *[10 * BACKERS] * len(cited)]
    till = stage.deploy(lab, "kit/split", [lab, *backers, *cited], shares, stage.number(HOME), stage.first_chain)
    licences = stage.deploy(lab, "kit/nft", "Licences", "LIC", lab, stage.number(HOME), stage.first_chain, till, ROYALTY_BP)
    market = stage.deploy(cast["market"], "kit/market", cast["market"], MARKET_FEE_BP, False)
    lab.calls(licences, "mint", lab, "ipfs://result")
    lab.calls(licences, "approve", market, 1)
    lab.calls(market, "offer", licences, 1, COINS, LICENCE_PRICE, till)
    first = firm.calls(market, "buy", licences, 1, COINS, LICENCE_PRICE, firm, value=LICENCE_PRICE)
    stage.cross([(firm, licences, 1)], HOME, AWAY)
    firm.calls(licences, "approve", market, 1, shard=AWAY)
    firm.calls(market, "offer", licences, 1, COINS, RESALE_PRICE, firm, shard=AWAY)
    second = buyer.calls(market, "buy", licences, 1, COINS, RESALE_PRICE, buyer, value=RESALE_PRICE)

    pledged = int(fund.ask("pledgesTotal"))
    income = first.paid_to(till) + second.paid_to(till)
    rows: list[tuple[Cell, ...]] = [
        ("pledged for the lab", pledged),
        ("refunded by the other project", BACKERS * LOST_PLEDGE - int(missed.ask("left"))),
        ("licences, for all", income),
        ("of that for each backer", income * 30 // (100 * BACKERS)),
        ("for each cited work", income // 10),
    ]
    return Story([Table(("money", "coins"), rows)], "Money that backers take back themselves cannot be kept from them.")

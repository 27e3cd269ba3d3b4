"""A scenario about the income of a virtual world.

The world sells land. It also earns from activity on that land: rent, tickets, a shop and advertising.
"""

from __future__ import annotations

from dataclasses import dataclass

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Party, Stage
from shardnet.apps.scenarios.vouchers import sign

SHARDS = 1
HOME = 0
PLOTS = 6
GUESTS = 12
TICKETS = 8
SHOPPERS = 4
PLOT_PRICE = 10 * COIN
TICKET_PRICE = COIN
PURCHASE = 2 * COIN
VIEW_PRICE = COIN // 100
RENT = COIN
MONTHS = 3
VIEWS = 200
MONTH_SECONDS = 30 * 86_400
WORLD_BP = 500
"""The commission that the virtual world's owner takes on sales, in basis points."""


@dataclass
class World:
    """The virtual world's owner and contracts."""

    owner: Actor
    market: Contract
    meter: Contract

    def pay(self, payer: Actor, payee: Party, amount: int) -> int:
        """Pay `amount` wei with a voucher: deposit the coins, sign the voucher and redeem it. Return the wei that `payee` earned."""
        payer.calls(self.meter, "deposit", payer, payee, COINS, amount, value=amount)
        voucher = sign(payer, self.meter, payee, amount)
        return self.owner.calls(self.meter, "redeem", payer, payee, COINS, amount, voucher).paid_to(payee)


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the scenario's actors: a virtual world's operator, land owners, guests, a tenant, an organiser and an advertiser."""
    names = ("world", "tenant", "organiser", "advertiser")
    found = {name: stage.actor(name, HOME) for name in names}
    found |= {f"owner {i}": stage.actor("land owners", HOME) for i in range(PLOTS)}
    return found | {f"guest {i}": stage.actor("guests", HOME) for i in range(GUESTS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Run the scenario, in which a virtual world earns from land sales, rent, a shop, tickets and advertising."""
    owner = cast["world"]
    tenant = cast["tenant"]
    organiser = cast["organiser"]
    owners, guests = ([actor for name, actor in cast.items() if name.startswith(kind)] for kind in ("owner", "guest"))
    home = (stage.number(HOME), stage.first_chain)

    stage.tell(f"The world sells {PLOTS} plots of land.")
    world = World(owner, stage.deploy(owner, "kit/market", owner, WORLD_BP, True), stage.deploy(owner, "kit/meter", 1))
    land = stage.deploy(owner, "kit/nft", "Land", "LAND", owner, *home, owner, 0)
    sales = _sell(stage, world, owner, land, owners, PLOT_PRICE)

    stage.tell(f"An owner lets a plot for {MONTHS} months. The tenant opens a shop there. The world gets a tenth of both.")
    landlord = owners[0]
    lease = stage.deploy(owner, "kit/split", [landlord, owner], [90, 10], *home)
    rent = world.pay(tenant, lease, RENT * MONTHS)
    landlord.calls(land, "setUser", 1, tenant, stage.time(HOME) + MONTHS * MONTH_SECONDS)
    till = stage.deploy(tenant, "kit/split", [tenant, owner], [90, 10], *home)
    shop = sum(world.pay(guest, till, PURCHASE) for guest in guests[:SHOPPERS])

    stage.tell(f"An organiser sells {TICKETS} tickets. A guest sells one on, for no more than it cost.")
    tickets = stage.deploy(organiser, "kit/nft", "Concert", "SHOW", organiser, *home, organiser, 0)
    entry = _sell(stage, world, organiser, tickets, guests[:TICKETS], TICKET_PRICE)
    seller = guests[0]
    late = guests[TICKETS]
    seller.calls(tickets, "approve", world.market, 1)
    refusal = stage.refusal(seller.plans(world.market, "offer", tickets, 1, COINS, 2 * TICKET_PRICE, seller))
    seller.calls(world.market, "offer", tickets, 1, COINS, TICKET_PRICE, seller)
    entry += late.calls(world.market, "buy", tickets, 1, COINS, TICKET_PRICE, late, value=TICKET_PRICE).paid_to(owner)

    stage.tell(f"An advertiser pays for {VIEWS} views of a poster. World and landlord share that.")
    poster = stage.deploy(owner, "kit/split", [owner, landlord], [50, 50], *home)
    views = world.pay(cast["advertiser"], poster, VIEWS * VIEW_PRICE)

    rows: list[tuple[Cell, ...]] = [
        ("land", sales, "once"),
        ("tickets", entry, "with each concert"),
        ("shop", shop // 10, "with each purchase"),
        ("advertising", views // 2, "with each view"),
        ("rent", rent // 10, "with each month"),
    ]
    income = rent * 9 // 10 + views // 2
    return Story(
        [Table(("income of the world", "coins", "how often"), rows)],
        "Land is sold once. What people do there pays again and again.",
        [
            f"The landlord paid {PLOT_PRICE // COIN} coins for a plot and earned {income / COIN:.2f} with it.",
            f"A dearer resale was refused: {refusal}.",
        ],
    )


def _sell(stage: Stage, world: World, seller: Actor, things: Contract, buyers: list[Actor], price: int) -> int:
    """Mint and sell one NFT to each buyer. Return how many wei the owner of the virtual world earned from these sales."""
    count = range(1, len(buyers) + 1)
    seller.calls(things, "setApprovalForAll", world.market, True)
    stage.together(seller.plans(things, "mint", seller, f"ipfs://{number}") for number in count)
    stage.together(seller.plans(world.market, "offer", things, number, COINS, price, seller) for number in count)
    sold = stage.together(
        buyer.plans(world.market, "buy", things, number, COINS, price, buyer, value=price) for number, buyer in enumerate(buyers, 1)
    )
    return sum(sale.paid_to(world.owner) for sale in sold)

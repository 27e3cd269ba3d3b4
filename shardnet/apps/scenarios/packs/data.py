"""A scenario about selling data with consent.

People contribute readings to a data pool, and buyers pay per query. The money goes to the contributors who currently consent.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Contract, Order, Stage
from shardnet.apps.scenarios.trees import Tree
from shardnet.apps.scenarios.vouchers import sign

SHARDS = 1
HOME = 0
PEOPLE = 12
PRICE = COIN // 10
"""The price of one query result, in wei."""
ANSWERS = 20
"""The number of query results that each buyer pays for per month."""
PERSON_SHARE = 4
"""Weight of each contributor in the split of the revenue from data sales. The contributors together get 80 %."""
POOL_SHARE = 1
"""Weight of the data pool, per contributor, in the split of the revenue from data sales. The pool gets 20 %."""


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the data pool, two buyers and the people who contribute data."""
    found = {"pool": stage.actor("data pool", HOME), "city": stage.actor("city", HOME), "shop": stage.actor("shop", HOME)}
    names = {0: "Noor, who leaves"}
    return found | {f"person {i}": stage.actor(names.get(i, "others"), HOME) for i in range(PEOPLE)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Play a scenario in which a data pool sells data for two months. One person withdraws consent after the first month."""
    pool = cast["pool"]
    buyers = [cast["city"], cast["shop"]]
    people = [actor for name, actor in cast.items() if name.startswith("person")]
    readings = {person.address: stage.lot.randint(0, 40) for person in people}
    meter = stage.deploy(pool, "kit/meter", 1)

    rows: list[tuple[Cell, ...]] = []
    for month, consenting in enumerate([people, people[1:]], 1):
        stage.tell(f"Month {month}: {len(consenting)} people consent. The pool publishes the root of their consents, and only sums.")
        tree = Tree([f"consent of {person.address} in month {month}".encode() for person in consenting])
        stage.together([Order(pool, HOME, pool.address, 0, tree.root, "publication of consents")])
        shares = [PERSON_SHARE] * len(consenting) + [POOL_SHARE * len(consenting)]
        till = stage.deploy(pool, "kit/split", [*consenting, pool], shares, stage.number(HOME), stage.first_chain)
        total = sum(readings[person.address] for person in consenting)
        paid = sum(_buy(buyer, pool, meter, till) for buyer in buyers)
        each = paid * PERSON_SHARE // sum(shares)
        rows.append((f"{month}", str(len(consenting)), f"{total / len(consenting):.1f}", str(ANSWERS * len(buyers)), paid, each))
    return Story(
        [Table(("month", "people", "mean reading", "answers", "paid", "for each person"), rows)],
        "Consent is a condition of payment: who withdraws it is no longer sold, and no longer paid.",
        ["The chain does not make data anonymous. It shows who consented, who bought, and who was paid."],
    )


def _buy(buyer: Actor, pool: Actor, meter: Contract, till: Contract) -> int:
    """Have `buyer` pay for a month of data queries with one voucher. Return the wei paid to `till`, the revenue-sharing contract."""
    price = ANSWERS * PRICE
    buyer.calls(meter, "deposit", buyer, till, COINS, price, value=price)
    settled = pool.calls(meter, "redeem", buyer, till, COINS, price, sign(buyer, meter, till, price))
    return settled.paid_to(till)

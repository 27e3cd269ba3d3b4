"""A scenario in which token holders vote on how to spend a treasury.

One holder has many votes. Another borrows tokens to vote, but gets them too late to count.
"""

from __future__ import annotations

from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Stage

SHARDS = 2
HOME = 0
HOLDERS = 8
WHALE = 40 * COIN
HOLDER = 7 * COIN
BORROWED = 50 * COIN
FEE = COIN
TREASURY = 50 * COIN
GRANT = 20 * COIN
VOTING_SECONDS = 30
DELAY_SECONDS = 2
QUORUM_BP = 4_000


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the actors: a token issuer, token holders, a grant applicant, and an attacker who borrows tokens to vote."""
    found = {"maker": stage.actor("maker", HOME), "whale": stage.actor("whale", HOME), "greedy": stage.actor("greedy borrower", HOME)}
    found["builder"] = stage.actor("builder", HOME)
    return found | {f"holder {i}": stage.actor("holders", i % 2) for i in range(HOLDERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Vote on a grant, which passes, and on a raid of the treasury, which fails."""
    maker = cast["maker"]
    whale = cast["whale"]
    greedy = cast["greedy"]
    builder = cast["builder"]
    holders = [actor for name, actor in cast.items() if name.startswith("holder")]

    stage.tell(f"A whale has {WHALE // COIN} votes, and {HOLDERS} holders have {HOLDER // COIN} each. The maker fills a treasury.")
    token = stage.create_token(maker, "Vote", "VOTE", WHALE + HOLDERS * HOLDER + BORROWED, HOME)
    dao = stage.deploy(maker, "kit/dao", token, FEE, VOTING_SECONDS, DELAY_SECONDS, QUORUM_BP)
    stage.together(maker.plans(token, "transfer", each, WHALE if each is whale else HOLDER) for each in [whale, *holders])
    maker.calls(dao, "fill", value=TREASURY)
    voters = [whale, *holders]
    stage.together(each.plans(token, "approve", dao, WHALE, shard=HOME) for each in voters)
    stage.together(each.plans(dao, "lock", WHALE if each is whale else HOLDER, shard=HOME) for each in voters)
    tickets = {str(dao.ask("tickets", number)[0]): number for number in range(1, len(voters) + 1)}

    stage.tell("A builder proposes a grant. The greedy one proposes to take everything, and borrows tokens to vote for it.")
    stage.wait(1)
    builder.calls(dao, "propose", builder, GRANT, "A wallet for phones", value=FEE)
    greedy.calls(dao, "propose", greedy, TREASURY, "All to me", value=FEE)
    maker.calls(token, "transfer", greedy, BORROWED)
    greedy.calls(token, "approve", dao, BORROWED)
    greedy.calls(dao, "lock", BORROWED)
    late = len(voters) + 1
    refusal = stage.refusal(greedy.plans(dao, "vote", 2, late, True))

    stage.tell("Six holders vote for the grant, and the whale against it. Nobody else votes for the raid.")
    votes = [each.plans(dao, "vote", 1, tickets[each.address], each is not whale, shard=HOME) for each in [whale, *holders[:6]]]
    stage.together([*votes, whale.plans(dao, "vote", 2, tickets[whale.address], False)])
    stage.wait(VOTING_SECONDS + DELAY_SECONDS)
    builder.calls(dao, "execute", 1)
    raid = stage.refusal(greedy.plans(dao, "execute", 2))
    stage.together(each.plans(dao, "unlock", tickets[each.address], each, shard=HOME) for each in voters)
    greedy.calls(dao, "unlock", late, greedy)
    greedy.calls(token, "transfer", maker, BORROWED)

    rows: list[tuple[Cell, ...]] = []
    for number, name in ((1, "grant"), (2, "raid")):
        _, amount, _, _, _, in_favour, against, is_paid = dao.ask("proposals", number)
        rows.append((name, amount, in_favour, against, "paid" if is_paid else "not paid"))
    return Story(
        [Table(("proposal", "asks for", "for", "against", "outcome"), rows)],
        "Votes count only if they were locked before the proposal. So tokens that are borrowed for a vote come too late.",
        [
            f"The borrowed votes were refused: {refusal}. The raid could not be paid: {raid}.",
            f"The treasury had {TREASURY / COIN:.0f} coins, and has {dao.ask('treasury') / COIN:.0f}.",
        ],
    )

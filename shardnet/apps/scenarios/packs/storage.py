"""A scenario about paid storage.

A client pays three providers to store data. One provider keeps the data, one loses it, and one never had it.
"""

from __future__ import annotations

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Order, Stage
from shardnet.apps.scenarios.trees import Tree, drawn_leaf

SHARDS = 1
HOME = 0
LEAVES = 1_024
LEAF_BYTES = 1_024
PRICE = COIN
"""The price of one storage period, in wei."""
COLLATERAL = 10 * COIN
"""Each provider's collateral, in wei."""
PERIODS = 5
PERIOD_STEPS = 14
"""Time that a provider has to submit each storage proof. The unit is the measured time that one transaction takes to be mined."""
LOST_IN = 2
"""The period, counted from 0, in which one storage provider loses the data and stops submitting proofs."""


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the client and the three storage providers."""
    names = {"client": "client", "keeper": "keeps the data", "loser": "loses it", "faker": "never had it"}
    return {name: stage.actor(words, HOME) for name, words in names.items()}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Run storage deals for five periods. Each provider submits one proof per period while it has the data."""
    client = cast["client"]
    providers = [cast["keeper"], cast["loser"], cast["faker"]]
    chain = stage.chain(HOME)

    stage.tell("The client signs deals about 1 MiB, for five periods. The providers leave collateral.")
    tree = Tree([stage.lot.randbytes(LEAF_BYTES) for _ in range(LEAVES)])
    deal = stage.deploy(client, "kit/deal")
    period_blocks = PERIOD_STEPS * _blocks_of_a_step(stage, client)
    terms = (tree.root, LEAVES, PRICE, COLLATERAL, period_blocks, PERIODS)
    stage.together(client.plans(deal, "offer", provider, *terms, value=PRICE * PERIODS) for provider in providers)
    stage.together(provider.plans(deal, "accept", number, value=COLLATERAL) for number, provider in enumerate(providers, 1))
    began = [int(deal.ask("deals", number)[8]) for number in range(1, len(providers) + 1)]

    stage.tell("In each period, the beacon chain draws a leaf. Who has it proves it, and is paid.")
    proven = [0] * len(providers)
    for period in range(PERIODS):
        firsts = [start + 1 + period * period_blocks for start in began]
        _make_blocks(stage, client, max(firsts))
        proofs: list[Order] = []
        for place, (provider, first) in enumerate(zip(providers, firsts, strict=True)):
            if provider is cast["keeper"] or (provider is cast["loser"] and period < LOST_IN):
                header = bytes.fromhex(chain.ask("debug_getRawHeader", hex(first))[2:])
                leaf = drawn_leaf(header, LEAVES)
                proofs.append(provider.plans(deal, "prove", place + 1, header, tree.leaves[leaf], tree.path(leaf)))
                proven[place] += 1
        stage.together(proofs)

    stage.tell("The deals are over. Three missed proofs cost the collateral.")
    _make_blocks(stage, client, max(began) + 1 + PERIODS * period_blocks)
    settled = stage.together(client.plans(deal, "settle", number) for number in range(1, len(providers) + 1))
    rows: list[tuple[Cell, ...]] = []
    for provider, count, receipt in zip(providers, proven, settled, strict=True):
        lost = receipt.paid_to(client)
        refunded = receipt.moved_to(client, COINS)
        rows.append((provider.name, str(count), str(PERIODS - count), count * PRICE, lost, refunded))
    return Story(
        [Table(("who", "proofs", "missed", "earned", "lost", "refunded"), rows)],
        "The client pays for proofs, not for promises. Payment stops at the last proof, not when the loss is discovered.",
    )


def _blocks_of_a_step(stage: Stage, actor: Actor) -> int:
    """Send one transaction and return how many blocks pass until it is mined, at least 1. The count is higher on a busy machine."""
    before = int(stage.chain(HOME).ask("eth_blockNumber"), 16)
    actor.pays(actor, 0)
    return max(1, int(stage.chain(HOME).ask("eth_blockNumber"), 16) - before)


def _make_blocks(stage: Stage, actor: Actor, height: int) -> None:
    """Wait until the shard is past block `height`, sending empty payments so that blocks come as fast as possible."""
    while int(stage.chain(HOME).ask("eth_blockNumber"), 16) <= height:
        actor.pays(actor, 0)

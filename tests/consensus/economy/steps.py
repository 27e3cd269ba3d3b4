"""Random operations on a world, followed by the withdrawal of all stake."""

from collections.abc import Callable
from contextlib import suppress

from consensus.economy import decisions, owners
from consensus.economy.flows import Term
from consensus.economy.messages import Message, encode_order
from consensus.economy.records import PAYMENT
from primitives.economy import BP, COIN
from primitives.errors import InvalidBlock
from tests.consensus.economy.staking_model import Staking
from tests.consensus.economy.world import World, address, call


def odd(world: World, most: int) -> int:
    """Return a random amount, biased to 1, a third of `most`, and `most`."""
    return world.random.choice((1, most // 3, most, world.random.randrange(most + 1))) if most > 0 else 0


def signed(operation: Callable[..., None], *arguments: object) -> None:
    """Apply a validator's signed operation, and ignore it if it is invalid, as a pool would."""
    with suppress(InvalidBlock):
        operation(*arguments)


def step(world: World) -> str:
    """Perform one random operation."""
    r, ledger = world.random, world.ledger
    shard = r.randrange(world.shards)
    names = [name for name in world.accounts[shard] if name not in ("thief", "staking")]
    who, v = r.choice(names), r.randrange(len(ledger.validators))
    what = r.choices(
        ("trade", "delegate", "undelegate", "settle", "own", "up", "down", "block", "slash", "decide", "forge", "node"),
        (14, 12, 10, 16, 6, 14, 12, 14, 0.06, 1.3, 0.05, 0.2),
    )[0]
    match what:
        case "trade":
            world.trade(shard, who, r.choice(names), odd(world, world.accounts[shard][who] // 4), odd(world, COIN // 7))
        case "delegate":
            chosen = len(ledger.validators) if r.random() < 0.02 else v
            world.delegate(shard, who, chosen, odd(world, world.accounts[shard][who] // 3) + r.randrange(2) * COIN)
        case "undelegate" if world.staking[shard].shares:
            (who, v), shares = r.choice(list(world.staking[shard].shares.items()))
            world.staking[shard].undelegate(who, v, odd(world, shares))
        case "settle":
            claims = [
                (ticket, who)
                for table in (world.staking[shard].joins, world.staking[shard].leaves)
                for ticket in table
                for who in table[ticket]
            ]
            if claims:
                ticket, who = r.choice(claims)
                world.settle(shard, who, ticket)
        case "own":
            own(world, shard, who, v)
        case "up":
            world.deliver_up(shard)
        case "down":
            world.deliver_down(shard)
        case "block":
            if not world.block():
                # more than a third is offline: nothing happens until the nodes are back
                world.silent = set()
        case "node":
            world.silent ^= {v}
        case "slash":
            others = [i for i in ledger.weights if i != v and ledger.validators[i].works and ledger.validators[i].trust]
            if others:
                world.slash(v, r.choice(others))
        case "decide":
            decide(world, shard, who, v)
        case "forge" if world.corrupt or r.random() < 0.1:
            thief = next(iter(world.corrupt), shard)
            world.corrupt.add(thief)
            world.send(thief, encode_order(10**6 + world.height, [(v, 0, r.choice((1, 10**38)))]), 0, "thief")
            world.ask(thief, ledger.validators[v].owner.rstrip(b"\0").decode(), call(Message.LEAVE, v))
    return what


def own(world: World, shard: int, who: str, v: int) -> None:
    """Perform a random operation of a validator's owner."""
    r, ledger = world.random, world.ledger
    mine = ledger.validators[v]
    owner = mine.owner.rstrip(b"\0").decode()
    kind = r.choice(("deposit", "deposit", "top up", "reduce", "leave", "leave", "commission", "commission", "lost key"))
    if kind == "deposit":
        world.deposit(shard, who, odd(world, world.accounts[shard][who] // 2), r.randrange(0, 3500, 250))
    elif kind == "top up":
        world.ask(mine.home, owner if r.random() < 0.9 else who, call(Message.TOP_UP, v), odd(world, world.accounts[mine.home][owner] // 9))
    elif kind == "reduce":
        signed(owners.reduce, ledger, v, odd(world, mine.stake))
    elif kind == "leave" and r.random() < 0.4:
        signed(owners.leave, ledger, v)
    elif kind == "commission":
        signed(owners.set_commission, ledger, v, r.randrange(0, 3500, 100))
    elif kind == "lost key":
        world.ask(mine.home, owner, call(Message.LEAVE, v))


def decide(world: World, shard: int, who: str, v: int) -> None:
    """Make a random proposal or cast a random vote."""
    r, ledger = world.random, world.ledger
    if r.random() < 0.25:
        subject, value = r.choice(
            (
                (0, r.randrange(BP)),
                (1, r.randrange(BP)),
                (2, r.randrange(3000)),
                (6, 3000),
                (PAYMENT, odd(world, ledger.terms[Term.TREASURY])),
            )
        )
        signed(decisions.propose, ledger, v, subject, value, shard, address(who))
    elif ledger.proposals:
        signed(decisions.vote, ledger, v, r.choice(ledger.proposals).number, r.random() < 0.8)


def run(seed: int, steps: int, staking: Callable[[], Staking] = Staking) -> World:
    """Run random operations with all checks, then withdraw all stake. `staking` creates a shard's contract."""
    from primitives.economy import COIN

    world = World(seed=seed, founders=[(i % 3, f"u{i}", 1000 * COIN) for i in range(4)])
    world.turnout, world.staking = 0.9, [staking() for _ in world.staking]
    for number in range(steps):
        step(world)
        world.check()
        if number % 10 == 0:
            world.check_shares()
    world.check_shares()
    if not world.corrupt:
        wind_down(world)
    return world


def wind_down(world: World) -> int:
    """Withdraw all stake except the last validator's. Return the number of epochs until all payouts are complete."""
    world.silent, ledger, began = set(), world.ledger, world.ledger.epoch
    while ledger.epoch < began + 50:
        for shard, contract in enumerate(world.staking):
            while world.down[shard] or world.up[shard]:
                world.deliver_down(shard)
                world.deliver_up(shard)
            world.settle_all(shard)
            for (who, v), shares in list(contract.shares.items()):
                contract.undelegate(who, v, shares)
        for v in range(len(ledger.validators)):
            signed(owners.leave, ledger, v)
        for _ in range(8):
            assert world.block()
            world.check()
        left = [v for v in ledger.validators if v.total]
        if not (ledger.lots or ledger.requests or any(c.wei for c in world.staking)) and len(left) <= 1 and not any(v.pool for v in left):
            world.check_shares()
            return ledger.epoch - began
    raise AssertionError("somebody waits 50 epochs for the money")

"""A scenario about yield farming.

Liquidity providers stake their pool shares in a farm, which pays them newly issued tokens. One more provider joins in each round, while
the trading volume and the emission stay the same. Stakes change only between emissions, so the results do not depend on timing.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from shardnet.client.format import round_coins
from shardnet.scenario import COIN, COINS, Actor, Cell, Contract, Parameter, Stage, Story, Table, coins_text, show_bp

SHARDS = 1
PROVIDERS: Annotated[int, Parameter("providers", 2, 8, "Liquidity providers, of whom one joins in each round")] = 4
DEPOSIT: Annotated[int, Parameter("coins", COIN, 90 * COIN, "Coins that each provider deposits, with tokens of equal value")] = 50 * COIN
VOLUME: Annotated[int, Parameter("coins", COIN // 10, 50 * COIN, "Coins for which the trader buys tokens in each round")] = 20 * COIN
LIQUIDITY_BP: Annotated[int, Parameter("basis points", 1, 1_000, "Fee on every trade, which the providers earn")] = 30
EMISSION: Annotated[int, Parameter("tokens", 0, 10_000 * COIN, "Tokens that the farm emits in each round")] = 100 * COIN
PROTOCOL_BP: Annotated[int, Parameter("basis points", 0, 5_000, "Share of the emission that the protocol keeps")] = 1_000
SUPPLY = 1_000_000 * COIN
TOKENS_PER_COIN = 100
"""The pool's initial price."""
EMISSION_SECONDS = 2


@dataclass(frozen=True)
class Round:
    """The value of the pool at the start of a round, and all providers' income in that round. Tokens count at the starting price."""

    liquidity: int
    fees: int
    rewards: int

    @property
    def total_yield(self) -> str:
        return _percent(self.fees + self.rewards, self.liquidity)

    @property
    def dilution(self) -> str:
        """The part of the yield that consists of emitted tokens."""
        return _percent(self.rewards, self.fees + self.rewards)


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the token's issuer, the protocol that runs the farm, a trader and the liquidity providers."""
    names = ["issuer", "protocol", "trader", *(f"provider {number + 1}" for number in range(PROVIDERS))]
    return {name: stage.actor(name) for name in names}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Run one round for each provider that joins, and compare the yields of the rounds."""
    issuer = cast["issuer"]
    protocol = cast["protocol"]
    providers = [actor for name, actor in cast.items() if name.startswith("provider")]

    stage.tell(f"An issuer creates a token, a pool and a farm. The protocol keeps {show_bp(PROTOCOL_BP)} of what the farm emits.")
    token = stage.create_token(issuer, "Crop", "CROP", SUPPLY)
    pool = stage.deploy(issuer, "pool", COINS, token, protocol, LIQUIDITY_BP, 0, purpose="trades between coins and CROP")
    farm = stage.deploy(issuer, "farm", pool, token, issuer, protocol, PROTOCOL_BP, purpose="rewards for staked pool shares")

    stage.tell(f"In each round, the farm emits {coins_text(EMISSION, 'tokens')}.")
    stage.tell(f"Meanwhile, a trader buys tokens for {coins_text(VOLUME)} and sells them again, at a fee of {show_bp(LIQUIDITY_BP)}.")
    deposited: dict[Actor, int] = {}
    rounds = []
    for number, provider in enumerate(providers, 1):
        stage.tell(f"Round {number}: {provider.name} deposits {coins_text(DEPOSIT)} and tokens from the issuer, and stakes the shares.")
        deposited[provider] = _join(stage, issuer, provider, token, pool, farm)
        rounds.append(_run_round(stage, issuer, cast["trader"], providers[:number], token, pool, farm))

    stage.tell("The providers unstake their shares and leave the pool.")
    _leave(stage, deposited, token, pool, farm)
    return _story(rounds, farm.ask("totalDistributed"), farm.ask("owed", protocol, token), SUPPLY - token.ask("balanceOf", issuer))


def _join(stage: Stage, issuer: Actor, provider: Actor, token: Contract, pool: Contract, farm: Contract) -> int:
    """Deposit coins and tokens at the pool's price, and stake the shares. Return the deposited tokens."""
    reserve = pool.ask("reserves", 0)
    tokens: int = DEPOSIT * pool.ask("reserves", 1) // reserve if reserve else DEPOSIT * TOKENS_PER_COIN
    stage.together([issuer.plans(token, "transfer", provider, tokens), provider.plans(token, "approve", pool, tokens)])
    provider.calls(pool, "add", DEPOSIT, tokens, 0, provider, value=DEPOSIT)
    shares = pool.ask("balanceOf", provider)
    stage.together([provider.plans(pool, "approve", farm, shares), provider.plans(farm, "stake", shares)])
    return tokens


def _run_round(stage: Stage, issuer: Actor, trader: Actor, stakers: list[Actor], token: Contract, pool: Contract, farm: Contract) -> Round:
    """Run one emission and two trades, claim the rewards, and return the round's figures."""
    coins, tokens = (pool.ask("reserves", side) for side in (0, 1))
    if EMISSION:
        stage.together([issuer.plans(token, "approve", farm, EMISSION), issuer.plans(farm, "start", EMISSION, EMISSION_SECONDS)])
    bought = trader.calls(pool, "buy", VOLUME, 0, trader, value=VOLUME).moved_to(trader, token.address)
    stage.together([trader.plans(token, "approve", pool, bought), trader.plans(pool, "sell", bought, 0, trader)])
    # The pool has all its tokens back, so the fees of both trades are now in its coins.
    fees = pool.ask("reserves", 0) - coins
    _, _, ends, _ = farm.ask("emission")
    stage.wait(ends - stage.time())
    claims = stage.together(staker.plans(farm, "claim", staker) for staker in stakers)
    rewards = sum(claim.paid_to(staker) for staker, claim in zip(stakers, claims, strict=True))
    return Round(liquidity=2 * coins, fees=fees, rewards=rewards * coins // tokens)


def _leave(stage: Stage, deposited: dict[Actor, int], token: Contract, pool: Contract, farm: Contract) -> None:
    """Unstake and redeem every provider's shares, and book the difference from its deposit as its income."""
    shares = {provider: farm.ask("staked", provider) for provider in deposited}
    stage.together(provider.plans(farm, "unstake", amount, provider) for provider, amount in shares.items())
    exits = stage.together(provider.plans(pool, "remove", amount, 0, 0, provider) for provider, amount in shares.items())
    for (provider, tokens), receipt in zip(deposited.items(), exits, strict=True):
        stage.realize(pool, provider, receipt.moved_to(provider, COINS) - DEPOSIT)
        stage.realize(pool, provider, receipt.moved_to(provider, token.address) - tokens, token)


def _story(rounds: list[Round], emitted: int, kept: int, circulating: int) -> Story:
    rows: list[tuple[Cell, ...]] = [
        (str(count), each.liquidity, each.fees, each.rewards, each.total_yield, each.dilution) for count, each in enumerate(rounds, 1)
    ]
    columns = ("providers", "liquidity", "fees", "rewards", "yield", "of which dilution")
    table = Table(columns, rows, "Income of all providers per round, in coins (tokens count at the pool's price)")
    notes = [f"The yield per round fell from {rounds[0].total_yield} to {rounds[-1].total_yield} as providers joined."]
    if not emitted:
        return Story([table], "Without an emission, providers earn only what traders pay, and each newcomer takes a part of it.", notes)
    notes.append(
        f"The farm emitted {coins_text(emitted, 'tokens')}, of which the protocol kept {round_coins(kept)}. "
        f"Emitted tokens are now {_percent(emitted, circulating)} of all tokens in circulation."
    )
    return Story([table], "Only the fees are revenue. Rewards dilute the token's holders, and selling them would lower its price.", notes)


def _percent(part: int, whole: int) -> str:
    return f"{round_coins(100 * COIN * part // whole)} %"

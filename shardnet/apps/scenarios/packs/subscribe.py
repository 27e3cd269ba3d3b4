"""A scenario that compares a subscription with paying per call.

An API provider offers both, and a light and a heavy user try each for a month. Nobody waits for that month: its calls are off chain, so
the scenario only pays for them. A pass that lasts a few seconds shows what happens when a subscription expires.
"""

from __future__ import annotations

from typing import Annotated

from shardnet.apps.scenarios.vouchers import sign
from shardnet.scenario import COIN, COINS, Actor, Cell, Contract, InvalidParameter, Parameter, Stage, Story, Table, coins_text, counted

SHARDS = 1
MONTHLY_PRICE: Annotated[int, Parameter("coins", COIN // 1_000, 5 * COIN, "Price of a month with unlimited calls")] = COIN // 4
CALL_PRICE: Annotated[int, Parameter("coins", COIN // 10**6, COIN // 20, "Price of one call without a subscription")] = COIN // 1_000
LIGHT_CALLS: Annotated[int, Parameter("calls", 1, 1_000, "Calls that a light user makes in a month")] = 50
HEAVY_CALLS: Annotated[int, Parameter("calls", 50, 50_000, "Calls that a heavy user makes in a month")] = 1_000
RENEWED_MONTHS: Annotated[int, Parameter("months", 1, 12, "Months that Cleo adds to her subscription before she cancels")] = 2
DAY_SECONDS = 86_400
MONTH_SECONDS = 30 * DAY_SECONDS
PASS_PRICE = COIN // 100
PASS_SECONDS = 2
NOTICE_SECONDS = DAY_SECONDS
BILL_MAX = 90 * COIN
"""An actor has 100 coins, and needs some of them for gas."""

Row = tuple[Cell, ...]


def check() -> None:
    """Reject a light user who makes more calls than the heavy user, and a bill that an actor cannot pay."""
    if LIGHT_CALLS > HEAVY_CALLS:
        raise InvalidParameter("the light user would make more calls than the heavy user: lower light_calls or raise heavy_calls")
    if HEAVY_CALLS * CALL_PRICE > BILL_MAX:
        raise InvalidParameter(f"the heavy user's calls would cost more than {coins_text(BILL_MAX)}: lower heavy_calls or call_price")


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the provider, a light and a heavy user for each way to pay, and two users who renew."""
    users = [f"{usage} user, {plan}" for usage in ("light", "heavy") for plan in ("subscribed", "per call")]
    return {name: stage.actor(name) for name in ("provider", *users, "Cleo", "Dan")}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Pay for a month's calls in both ways. Then renew a subscription and cancel it, and let a pass expire."""
    provider = cast["provider"]
    stage.tell(f"A provider charges {coins_text(MONTHLY_PRICE)} for 30 days of unlimited calls, or {coins_text(CALL_PRICE)} per call.")
    monthly = stage.deploy(provider, "subscription", provider, COINS, MONTHLY_PRICE, MONTH_SECONDS, purpose="monthly plan")
    passes = stage.deploy(provider, "subscription", provider, COINS, PASS_PRICE, PASS_SECONDS, purpose="short pass")
    meter = stage.deploy(provider, "meter", NOTICE_SECONDS, purpose="payment per call")

    costs: list[Row] = []
    for usage, calls in (("light", LIGHT_CALLS), ("heavy", HEAVY_CALLS)):
        stage.tell(f"Two {usage} users need {counted(calls, 'calls')} each this month. One subscribes, and the other pays per call.")
        flat = cast[f"{usage} user, subscribed"].calls(monthly, "subscribe", 1, value=MONTHLY_PRICE).paid_to(provider)
        metered = _pay_per_call(cast[f"{usage} user, per call"], provider, meter, calls)
        cheaper = "neither" if flat == metered else "subscription" if flat < metered else "per call"
        costs.append((usage, f"{calls:,}", flat, metered, cheaper))

    steps = _renew_and_cancel(stage, cast["Cleo"], monthly) + _expire_and_renew(stage, cast["Dan"], passes)
    tables = [
        Table(("user", "calls", "subscription", "per call", "cheaper"), costs, "Cost of one month in coins, before gas"),
        Table(("step", "paid", "refunded", "expires"), steps, "Renewal, cancellation and expiry (times count from the first payment)"),
    ]
    lesson = "A subscriber pays for time, not for use. Below the break-even point, that favours the provider, and above it the user."
    return Story(tables, lesson, [_break_even()])


def _pay_per_call(user: Actor, provider: Actor, meter: Contract, calls: int) -> int:
    """Prepay a month's calls and settle them. Return what the provider earned."""
    total = calls * CALL_PRICE
    user.calls(meter, "deposit", user, provider, COINS, total, value=total)
    # A user signs the running total with every call. Only the last voucher reaches the chain, so we sign only that one.
    voucher = sign(user, meter, provider, total)
    return provider.calls(meter, "redeem", user, provider, COINS, total, voucher).paid_to(provider)


def _renew_and_cancel(stage: Stage, user: Actor, plan: Contract) -> list[Row]:
    """Subscribe, renew before the month ends, and cancel. Return a table row for each step."""
    stage.tell(f"{user.name} subscribes, renews early for {counted(RENEWED_MONTHS, 'months')}, and then cancels.")
    paid = _subscribe(user, plan, 1)
    start = plan.ask("expires", user) - MONTH_SECONDS

    def expiry() -> str:
        return "after " + counted((plan.ask("expires", user) - start) // DAY_SECONDS, "days")

    rows: list[Row] = [(f"{user.name} subscribes", paid, None, expiry())]
    paid = _subscribe(user, plan, RENEWED_MONTHS)
    rows.append((f"{user.name} renews early", paid, None, expiry()))
    user.calls(plan, "cancel")
    return [*rows, (f"{user.name} cancels", None, plan.ask("owed", user, COINS), expiry())]


def _expire_and_renew(stage: Stage, user: Actor, plan: Contract) -> list[Row]:
    """Buy a pass, wait until it has expired, and renew it. Return a table row for each payment."""
    stage.tell(f"{user.name} buys a pass for {counted(PASS_SECONDS, 'seconds')}, and lets it run out.")
    paid = _subscribe(user, plan, 1)
    start = plan.ask("expires", user) - PASS_SECONDS

    def expiry() -> str:
        return "after " + counted(plan.ask("expires", user) - start, "seconds")

    rows: list[Row] = [(f"{user.name} buys a pass", paid, None, expiry())]
    stage.wait(plan.ask("expires", user) - stage.time())
    status = "active" if plan.ask("isActive", user) else "expired"
    stage.tell(f"The contract reports the pass as {status}. {user.name} renews it, and the new period begins with that payment.")
    paid = _subscribe(user, plan, 1)
    return [*rows, (f"{user.name} renews the {status} pass", paid, None, expiry())]


def _subscribe(user: Actor, plan: Contract, periods: int) -> int:
    """Pay for `periods` in advance, and return the amount that the contract received."""
    return user.calls(plan, "subscribe", periods, value=periods * plan.ask("price")).moved_to(plan, COINS)


def _break_even() -> str:
    calls, rest = divmod(MONTHLY_PRICE, CALL_PRICE)
    tie = "" if rest else f" At {counted(calls, 'calls')}, both cost the same."
    return f"A subscription pays off from {counted(calls + 1, 'calls')} a month.{tie}"

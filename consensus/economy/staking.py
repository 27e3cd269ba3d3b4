"""Bonding, unbonding, release and slashing of stake (docs/reference/protocol/economy.md#end-of-an-epoch)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container

from consensus.economy.flows import Term
from consensus.economy.ledger import Ledger, Payment
from consensus.economy.records import Lot, Request, RequestKind, Result, ResultKind
from primitives.economy import BP
from primitives.types import Address

SHARES_PER_WEI = 10**9
"""Initial number of delegation shares issued per wei delegated to a validator. It is high to keep rounding errors far below one wei."""


def queue_owner_request(ledger: Ledger, kind: RequestKind, validator: int, amount: int) -> None:
    """Queue an owner's top-up or withdrawal. Requests of the same kind are merged, so that spam cannot bloat the state."""
    home = ledger.validators[validator].home
    for place, request in enumerate(ledger.requests):
        if (request.kind, request.validator) == (kind, validator):
            ledger.requests[place] = Request(kind, validator, home, 0, request.amount + amount)
            return
    ledger.requests.append(Request(kind, validator, home, 0, amount))


def apply_requests(ledger: Ledger) -> None:
    """Apply the epoch's queued stake changes. Call this after paying rewards, so that delegation shares trade at the updated price."""
    requests = ledger.requests
    ledger.requests = []
    for request in requests:
        match RequestKind(request.kind):
            case RequestKind.DELEGATE:
                _delegate(ledger, request)
            case RequestKind.UNDELEGATE:
                _undelegate(ledger, request)
            case RequestKind.ADD:
                ledger.move("joinedByOwners", request.amount)
                ledger.change(request.validator, stake=ledger.validators[request.validator].stake + request.amount)
            case RequestKind.REDUCE:
                _reduce(ledger, request.validator, request.amount)


def _delegate(ledger: Ledger, request: Request) -> None:
    i = request.validator
    wei = request.amount
    v = ledger.validators[i] if i < len(ledger.validators) else None
    if v is None or v.leaving or v.slashed_at:
        ledger.move("returned", wei)
        ledger.results[request.shard].append(Result(ResultKind.RETURNED, i, request.order, wei))
        return
    shares = wei * v.shares // v.pool if v.shares else wei * SHARES_PER_WEI
    ledger.move("joinedByDelegators", wei)
    ledger.change(i, pool=v.pool + wei, shares=v.shares + shares, held=_with(v.held, request.shard, shares))
    ledger.results[request.shard].append(Result(ResultKind.MINTED, i, request.order, shares))


def _undelegate(ledger: Ledger, request: Request) -> None:
    i = request.validator
    shares = request.amount
    v = ledger.validators[i]
    wei = shares * v.pool // v.shares
    ledger.move("leftByDelegators", wei)
    ledger.change(i, pool=v.pool - wei, shares=v.shares - shares, held=_with(v.held, request.shard, -shares))
    _unbond(ledger, i, request.shard, request.order, wei)


def _reduce(ledger: Ledger, validator: int, wei: int) -> None:
    v = ledger.validators[validator]
    wei = min(wei, v.stake)
    ledger.move("leftByOwners", wei)
    ledger.change(validator, stake=v.stake - wei)
    _unbond(ledger, validator, v.home, 0, wei)


def _with(held: tuple[int, ...], shard: int, more: int) -> tuple[int, ...]:
    return (*held[:shard], held[shard] + more, *held[shard + 1 :])


def _unbond(ledger: Ledger, validator: int, shard: int, order: int, wei: int) -> None:
    """Add stake to the unbonding queue. The queue releases only a limited amount per epoch, so large amounts wait longer."""
    everything = ledger.terms[Term.STAKES] + ledger.terms[Term.DELEGATED] + ledger.terms[Term.UNBONDING]
    room = max(everything * ledger.rules.churn_bp // BP, ledger.rules.bond_min)
    first = ledger.epoch + ledger.rules.unbonding
    if first > ledger.exit_epoch:
        ledger.exit_epoch = first
        ledger.exit_left = room
    if wei > ledger.exit_left:
        more = -(-(wei - ledger.exit_left) // room)
        ledger.exit_epoch += more
        ledger.exit_left += more * room
    ledger.exit_left -= wei
    ledger.lots.append(Lot(ledger.exit_epoch, validator, shard, order, wei))


def leave(ledger: Ledger) -> None:
    """Start unbonding the owner's whole stake for each exiting validator."""
    for i, v in enumerate(ledger.validators):
        if v.leaving and v.stake:
            _reduce(ledger, i, v.stake)


def release(ledger: Ledger, on_duty: Container[int]) -> None:
    """Pay out stake that has finished unbonding. An exiting validator gets its own stake only after its committee duty ends."""
    kept = []
    owed = Counter[int]()
    for lot in ledger.lots:
        v = ledger.validators[lot.validator]
        if lot.release > ledger.epoch or (lot.order == 0 and v.leaving and lot.validator in on_duty):
            kept.append(lot)
            continue
        ledger.move("released", lot.wei)
        if lot.order:
            ledger.results[lot.shard].append(Result(ResultKind.RELEASED, lot.validator, lot.order, lot.wei))
        else:
            owed[lot.validator] += lot.wei
    ledger.lots = kept
    for i, wei in owed.items():
        ledger.move("settled", wei)
        ledger.sent.append(Payment(ledger.validators[i].home, Address(ledger.validators[i].owner), wei))


def slash(ledger: Ledger, validator: int, proposer: int, height: int, percent: int, reward_percent: int) -> None:
    """Cut a validator's own, delegated and unbonding stake by `percent`, and reward the proposer that included the evidence.

    The reward comes only out of the owner's stake. If delegators paid for it too, an owner could profit by reporting its own validator.
    """
    v = ledger.validators[validator]
    own = v.stake * percent // 100
    pool = v.pool * percent // 100
    reward = 0 if validator == proposer else own * reward_percent // 100
    ledger.move("slashedOwners", own - reward)
    ledger.move("slashedDelegators", pool)
    ledger.note("evidenceRewards", reward)
    ledger.change(validator, stake=v.stake - own, pool=v.pool - pool, slashed_at=height)
    ledger.change(proposer, stake=ledger.validators[proposer].stake + reward)
    for place, lot in enumerate(ledger.lots):
        if lot.validator == validator:
            cut = lot.wei * percent // 100
            ledger.move("slashedUnbonding", cut)
            ledger.lots[place] = Lot(lot.release, lot.validator, lot.shard, lot.order, lot.wei - cut)

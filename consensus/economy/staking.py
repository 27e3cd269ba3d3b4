"""Stake that joins, leaves and is released at the end of an epoch (PROTOCOL 7, Stake)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container

from consensus.economy.flows import Term
from consensus.economy.ledger import Ledger, Payment
from consensus.economy.records import Lot, Request, RequestKind, Result, ResultKind
from primitives.economy import BP
from primitives.types import Address

SHARES_PER_WEI = 10**9
"""That the first wei of a pool buys. So rounding happens far below a wei."""


def queue_owner_request(ledger: Ledger, kind: RequestKind, validator: int, amount: int) -> None:
    """An owner adds or takes out wei. All of an epoch is one entry, or a single owner could fill the state."""
    home = ledger.validators[validator].home
    for place, request in enumerate(ledger.requests):
        if (request.kind, request.validator) == (kind, validator):
            ledger.requests[place] = Request(kind, validator, home, 0, request.amount + amount)
            return
    ledger.requests.append(Request(kind, validator, home, 0, amount))


def apply_requests(ledger: Ledger) -> None:
    """Carries out the requests of the epoch, at the share prices after its rewards."""
    requests, ledger.requests = ledger.requests, []
    for request in requests:
        match request.kind:
            case RequestKind.DELEGATE:
                _delegate(ledger, request)
            case RequestKind.UNDELEGATE:
                _undelegate(ledger, request)
            case RequestKind.ADD:
                ledger.move("joinedByOwners", request.amount)
                ledger.change(request.validator, stake=ledger.validators[request.validator].stake + request.amount)
            case _:
                _reduce(ledger, request.validator, request.amount)


def _delegate(ledger: Ledger, request: Request) -> None:
    i, wei = request.validator, request.amount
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
    i, shares = request.validator, request.amount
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
    """Sets wei aside until its turn. At most `churn_bp` of all stake, with that which is unbonding, is released per epoch."""
    everything = ledger.terms[Term.STAKES] + ledger.terms[Term.DELEGATED] + ledger.terms[Term.UNBONDING]
    room = max(everything * ledger.rules.churn_bp // BP, ledger.rules.bond_min)
    first = ledger.epoch + ledger.rules.unbonding
    if first > ledger.exit_epoch:
        ledger.exit_epoch, ledger.exit_left = first, room
    if wei > ledger.exit_left:
        more = -(-(wei - ledger.exit_left) // room)
        ledger.exit_epoch += more
        ledger.exit_left += more * room
    ledger.exit_left -= wei
    ledger.lots.append(Lot(ledger.exit_epoch, validator, shard, order, wei))


def leave(ledger: Ledger) -> None:
    """Unbonds the whole stake of owners who have asked for it."""
    for i, v in enumerate(ledger.validators):
        if v.leaving and v.stake:
            _reduce(ledger, i, v.stake)


def release(ledger: Ledger, on_duty: Container[int]) -> None:
    """Pays lots whose time has come. An owner who leaves waits while its validator is on duty for a shard.

    An owner gets one payment for all lots: a block sends only so many receipts.
    """
    kept, owed = [], Counter[int]()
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
    """Cuts own stake, pool and all that still unbonds alike. Only the owner's part pays the proposer who includes the evidence.

    Otherwise an owner with much delegated stake would gain by betraying its own validator.
    """
    v = ledger.validators[validator]
    own, pool = v.stake * percent // 100, v.pool * percent // 100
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

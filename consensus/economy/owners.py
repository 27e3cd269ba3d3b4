"""Changes to a validator's own stake and commission (docs/reference/protocol/economy.md#instructions-and-decisions).

The validator's key must sign each change. A call from the owner's account would be unsafe: a dishonest shard committee could forge it.
"""

from __future__ import annotations

from consensus.economy.ledger import Ledger
from consensus.economy.records import RequestKind, Validator
from consensus.economy.staking import queue_owner_request
from primitives.errors import BlockReason, InvalidBlock


def reduce(ledger: Ledger, validator: int, wei: int) -> None:
    """Queue a withdrawal of part of the owner's stake. Raise `InvalidBlock` (BAD_OPERATION) unless the minimum bond remains."""
    v = require_working(ledger, validator)
    asked = sum(r.amount for r in ledger.requests if (r.kind, r.validator) == (RequestKind.REDUCE, validator))
    withdrawable = max(v.stake - asked - ledger.bond(), 0)
    if not 0 < wei <= withdrawable:
        raise _bad(f"the amount is 0, or exceeds the {withdrawable} wei that validator {validator} can still withdraw")
    queue_owner_request(ledger, RequestKind.REDUCE, validator, wei)


def leave(ledger: Ledger, validator: int) -> None:
    """Start a validator's exit. Raise `InvalidBlock` (BAD_OPERATION) if it is already exiting, or is the last active validator."""
    v = ledger.validators[validator]
    if v.leaving:
        raise _bad(f"validator {validator} is already leaving")
    if v.works and not any(i != validator and ledger.validators[i].works and ledger.validators[i].trust for i in ledger.weights):
        raise _bad(f"validator {validator} cannot leave, because it is the last active validator")
    ledger.change(validator, leaving=1)


def set_commission(ledger: Ledger, validator: int, rate: int) -> None:
    """Set a validator's commission. A decrease applies at once, an increase after a delay. Raise `InvalidBlock` for a forbidden change."""
    v = require_working(ledger, validator)
    if not 0 <= rate <= ledger.policy.commission_max_bp:
        raise _bad(f"the commission is above the limit of {ledger.policy.commission_max_bp} basis points")
    if rate <= v.commission:
        ledger.change(validator, commission=rate, next_commission=0, commission_from=0)
    else:
        ledger.change(validator, next_commission=rate, commission_from=ledger.epoch + ledger.rules.notice)


def require_working(ledger: Ledger, validator: int) -> Validator:
    """Return an active validator's record. Raise `InvalidBlock` (BAD_OPERATION) if it has no stake, is leaving or was slashed."""
    v = ledger.validators[validator]
    if v.leaving or v.slashed_at:
        raise _bad(f"validator {validator} has left or was slashed")
    if not v.works:
        raise _bad(f"validator {validator} has no active stake yet: wait until its deposit has taken effect at the end of an epoch")
    return v


def _bad(message: str) -> InvalidBlock:
    return InvalidBlock(BlockReason.BAD_OPERATION, message)

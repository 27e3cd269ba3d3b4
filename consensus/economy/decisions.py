"""Governance: proposals that validators vote on by weight (docs/reference/protocol/economy.md#instructions-and-decisions)."""

from __future__ import annotations

from dataclasses import replace

from pydantic import ValidationError

from consensus.economy.flows import Term
from consensus.economy.ledger import Ledger, Payment
from consensus.economy.owners import require_working
from consensus.economy.records import PARAMETERS, PAYMENT, PROPOSALS_MAX, Proposal
from primitives.economy import BP, Policy
from primitives.errors import BlockReason, InvalidBlock
from primitives.types import Address


def propose(ledger: Ledger, validator: int, subject: int, value: int, shard: int = 0, to: bytes = bytes(20)) -> None:
    """Open a governance proposal, with its author's vote in favour. Raise `InvalidBlock` (BAD_OPERATION) if it is not allowed."""
    require_working(ledger, validator)
    if any(proposal.validator == validator for proposal in ledger.proposals):
        raise _bad(f"validator {validator} already has an open proposal: wait until it closes")
    if subject == PAYMENT:
        if shard >= len(ledger.ordered) or value == 0:
            raise _bad("the proposed payment names an unknown shard, or its amount is 0")
    elif subject > PAYMENT:
        raise _bad(f"the proposal names an unknown parameter (number {subject})")
    elif isinstance(validation_error := _changed(ledger.policy, subject, value), str):
        raise _bad(f"{PARAMETERS[subject]} cannot be {value}: {validation_error}")
    _make_room(ledger, validator)
    ledger.proposed += 1
    ledger.proposals.append(
        Proposal(
            number=ledger.proposed,
            validator=validator,
            opened=ledger.epoch,
            passed=0,
            subject=subject,
            value=value,
            shard=shard,
            to=to,
            in_favour=(validator,),
        )
    )


def _make_room(ledger: Ledger, validator: int) -> None:
    """Make room for a new governance proposal. If the list is full, evict the open proposal with the least weight voting for it.

    Raise `InvalidBlock` unless `validator` has more weight than that proposal's supporters. This stops spam from small validators.
    """
    if len(ledger.proposals) < PROPOSALS_MAX:
        return
    support, weakest = min(((votes_for(ledger, one), one.number) for one in ledger.proposals if not one.passed), default=(0, 0))
    if support >= ledger.weights.get(validator, 0) or not weakest:
        raise _bad(f"there are already {PROPOSALS_MAX} proposals (the limit), and your stake cannot displace any: wait until one closes")
    ledger.proposals = [one for one in ledger.proposals if one.number != weakest]


def vote(ledger: Ledger, validator: int, number: int, in_favour: bool) -> None:
    """Record a vote on an open proposal, replacing the validator's earlier one. Raise `InvalidBlock` (BAD_OPERATION) if not allowed."""
    require_working(ledger, validator)
    place = next((at for at, proposal in enumerate(ledger.proposals) if proposal.number == number and not proposal.passed), None)
    if place is None:
        raise _bad(f"proposal {number} is not open")
    proposal = ledger.proposals[place]
    supporters = set(proposal.in_favour) - {validator} | ({validator} if in_favour else set())
    ledger.proposals[place] = replace(proposal, in_favour=tuple(sorted(supporters)))


def decide(ledger: Ledger) -> None:
    """Tally the governance proposals whose voting has ended. Enact each passed proposal `ledger.rules.notice` epochs after its tally."""
    kept = []
    for proposal in ledger.proposals:
        closes = proposal.opened + ledger.rules.voting
        if ledger.epoch == closes:
            # The majority is of all weight, so a low turnout does not help a proposal.
            proposal = replace(proposal, passed=int(2 * votes_for(ledger, proposal) > sum(ledger.weights.values())))
        if ledger.epoch < closes or (proposal.passed and ledger.epoch < closes + ledger.rules.notice):
            kept.append(proposal)
        elif proposal.passed:
            _enact(ledger, proposal)
    ledger.proposals = kept


def votes_for(ledger: Ledger, proposal: Proposal) -> int:
    """Return the voting weight in favour of a proposal. Only validators that registered before the proposal's epoch count."""
    return sum(ledger.weights.get(i, 0) for i in proposal.in_favour if ledger.validators[i].entered <= proposal.opened)


def _enact(ledger: Ledger, proposal: Proposal) -> None:
    if proposal.subject == PAYMENT:
        wei = min(proposal.value, ledger.terms[Term.TREASURY] * ledger.rules.spend_bp // BP)
        ledger.move("paidByTreasury", wei)
        ledger.sent.append(Payment(proposal.shard, Address(proposal.to), wei))
        return
    # A decision enacted in the meantime may have made this value invalid.
    if isinstance(changed := _changed(ledger.policy, proposal.subject, proposal.value), Policy):
        ledger.policy = changed


def _changed(policy: Policy, subject: int, value: int) -> Policy | str:
    """Return the policy with one parameter changed, or an error message if the value is invalid."""
    try:
        return Policy(**policy.model_dump() | {PARAMETERS[subject]: value})
    except ValidationError as error:
        return error.errors()[0]["msg"].removeprefix("Value error, ").replace("Input", "it")


def _bad(message: str) -> InvalidBlock:
    return InvalidBlock(BlockReason.BAD_OPERATION, message)

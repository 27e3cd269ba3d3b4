"""Adapter between the beacon state and the mutable ledger of `consensus.economy` (docs/reference/protocol/economy.md#staking)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from consensus.beacon.staked import Accounts, Earnings, OutgoingReceipt, StakedState
from consensus.beacon.state import BeaconState, FrozenMember
from consensus.beacon.supply import supply_terms
from consensus.economy.epoch import end_epoch
from consensus.economy.flows import FLOW_INDEX, Term, closing_balances
from consensus.economy.ledger import Ledger, Payment, Reward, Settlement
from consensus.economy.records import PARAMETERS
from consensus.economy.staking import slash
from primitives.economy import BANK_WEI, STAKING, Policy
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind, Summary
from primitives.types import ZERO_ADDRESS

SETTLEMENT_GAS = 21_000
"""Base gas limit of the end-of-epoch call to a shard's Staking contract."""
RESULT_GAS = 15_000
"""Gas added to `SETTLEMENT_GAS` for each result that the call reports."""
_SELECTOR = keccak256(b"settleOrder(uint64,uint256[])")[:4]
_REGISTRY = ("validators", "votes_due", "votes_seen")
_LISTS = ("points", "ordered", "requests", "lots", "proposals")
_NUMBERS = ("proposed", "exit_epoch", "exit_left")
_TERMS = ("delegated", "queued", "unbonding", "unclaimed", "fee_pool", "treasury")
"""Names of the wei balances, such as the treasury, that are copied between the beacon state and its mutable working copy (`Ledger`)."""


def open_ledger(state: StakedState, parameters: Parameters) -> Ledger:
    """Return a mutable `Ledger` with a copy of the beacon state's stakes, balances and governance data."""
    economy = state.economy
    same: dict[str, Any] = {name: list(getattr(state, name)) for name in _REGISTRY}
    same |= {name: list(getattr(economy, name)) for name in _LISTS}
    same |= {name: getattr(economy, name) for name in _NUMBERS}
    return Ledger(
        **same,
        rules=parameters.economy,
        policy=Policy(**dict(zip(PARAMETERS, economy.policy, strict=True))),
        epoch=state.epoch,
        genesis_wei=state.genesis_wei,
        issued=state.issued,
        burned=state.burned,
        terms=list(supply_terms(state)[: len(Term)]),
        weights={member.index: member.stake for member in state.epoch_sets[-1].members},
        results=[list(results) for results in economy.results],
        flows=list(economy.accounts.flows),
        banked=BANK_WEI * parameters.shard_count if parameters.developer_controls else 0,
    )


def close_ledger(state: StakedState, ledger: Ledger, parameters: Parameters) -> StakedState:
    """Return a new beacon state that includes the changes made in `ledger`, a working copy of the state's economy."""
    changed: dict[str, Any] = {name: tuple(getattr(ledger, name)) for name in _LISTS} | {name: getattr(ledger, name) for name in _NUMBERS}
    economy = replace(
        state.economy,
        **changed,
        results=tuple(map(tuple, ledger.results)),
        policy=tuple(getattr(ledger.policy, name) for name in PARAMETERS),
        accounts=replace(state.economy.accounts, flows=tuple(ledger.flows)),
    )
    totals: dict[str, Any] = {name: ledger.terms[Term[name.upper()]] for name in _TERMS}
    totals |= {name: tuple(getattr(ledger, name)) for name in _REGISTRY}
    state = replace(state, **totals, issued=ledger.issued, burned=ledger.burned, economy=economy)
    return _send(state, ledger.sent, parameters) if ledger.sent else state


def _send(state: StakedState, messages: Sequence[Payment | Settlement], parameters: Parameters) -> StakedState:
    outgoing = list(state.own.outgoing)
    in_flight = [list(row) for row in state.in_flight]
    sent = list(state.economy.sent)
    for message in messages:
        shard = message.shard
        channel = outgoing[message.shard]
        if isinstance(message, Payment):
            kind = ReceiptKind.CREDIT
            to = bytes(message.to)
            gas = 0
            data = b""
        else:
            gas = min(SETTLEMENT_GAS + RESULT_GAS * len(message.results), parameters.receipt_gas_max)
            kind = ReceiptKind.CALL
            to = STAKING
            data = _settlement_data(state.own.incoming[shard].count, message)
        receipt = CrossShardReceipt(
            source=state.beacon,
            destination=shard,
            nonce=channel.count,
            kind=kind,
            sender=ZERO_ADDRESS,
            to=to,
            amount=message.wei,
            gas_limit=gas,
            fee=0,
            refund_to=ZERO_ADDRESS,
            data=data,
        )
        outgoing[shard] = channel.add([receipt], parameters.receipt_form)
        in_flight[state.beacon][shard] += message.wei
        sent.append(OutgoingReceipt(channel.accumulator, receipt))
    own = Summary(state.own.burned, state.own.fees, tuple(outgoing), state.own.incoming)
    return replace(state, own=own, in_flight=tuple(map(tuple, in_flight)), economy=replace(state.economy, sent=tuple(sent)))


def _settlement_data(taken: int, settlement: Settlement) -> bytes:
    """Encode an epoch's delegation results as a call to a shard's Staking contract. `taken` counts the receipts processed from it."""
    words = [taken + 1, 64, len(settlement.results)]
    words += [result.amount | result.validator << 128 | result.order << 160 | result.kind << 192 for result in settlement.results]
    return _SELECTOR + b"".join(word.to_bytes(32, "big") for word in words)


def is_empty_settlement(receipt: CrossShardReceipt) -> bool:
    """Return whether `receipt` is an empty settlement: an end-of-epoch report to a shard's Staking contract with no delegation results."""
    return receipt.kind == ReceiptKind.CALL and len(receipt.data) == len(_settlement_data(0, Settlement(receipt.destination, (), 0)))


def begin_block(state: BeaconState) -> BeaconState:
    """Clear the state's two per-block lists before a new block: the receipts sent to shards, and the results of staking operations."""
    if not isinstance(state, StakedState) or not (state.economy.sent or state.economy.answers):
        return state
    return replace(state, economy=replace(state.economy, sent=(), answers=()))


def slash_validator(state: StakedState, validator: int, proposer: int, parameters: Parameters) -> StakedState:
    """Return the state after slashing a validator that has not been slashed before."""
    ledger = open_ledger(state, parameters)
    slash(ledger, validator, proposer, state.height, parameters.slash_percent, parameters.evidence_reward_percent)
    return close_ledger(state, ledger, parameters)


def record_crosslink_flows(before: BeaconState, state: BeaconState) -> BeaconState:
    """Update the epoch's coin statistics from new crosslinks: fees, burned coins and cross-shard transfers."""
    if not isinstance(state, StakedState):
        return state
    flows = list(state.economy.accounts.flows)
    for old, new in zip(before.shards, state.shards, strict=True):
        if old.summary is new.summary:
            continue
        flows[FLOW_INDEX["fees"]] += new.summary.fees - old.summary.fees
        flows[FLOW_INDEX["burnedOnShards"]] += new.summary.burned - old.summary.burned
        for name, side in (("sent", "outgoing"), ("received", "incoming")):
            flows[FLOW_INDEX[name]] += sum(channel.value for channel in getattr(new.summary, side))
            flows[FLOW_INDEX[name]] -= sum(channel.value for channel in getattr(old.summary, side))
    if tuple(flows) == state.economy.accounts.flows:
        return state
    return replace(state, economy=replace(state.economy, accounts=replace(state.economy.accounts, flows=tuple(flows))))


def award_proposer_points(before: BeaconState, state: BeaconState, proposer: int) -> BeaconState:
    """Give the proposer one point for each vote in its block. Each epoch's proposer reward is shared out by these points."""
    if not isinstance(state, StakedState):
        return state
    points = list(state.economy.points)
    points[proposer] += sum(state.votes_seen) - sum(before.votes_seen)
    return replace(state, economy=replace(state.economy, points=tuple(points)))


def settle_epoch(state: StakedState, parameters: Parameters) -> tuple[StakedState, tuple[FrozenMember, ...], list[int]]:
    """Pay the epoch's rewards and apply its stake changes.

    Return the new state, the validator set for the epoch after next, and the indices of validators that may join shard committees.
    """
    ledger = open_ledger(state, parameters)
    weights = end_epoch(ledger, state.mix, _on_duty(state))
    ledger.points = [0] * len(ledger.points)
    ledger.ordered = [0] * len(ledger.ordered)
    state = close_ledger(state, ledger, parameters)
    opening = tuple(supply_terms(state)[: len(Term)])
    accounts = Accounts(state.epoch + 1, opening, (0,) * len(FLOW_INDEX), ())
    earned = tuple(Earnings(*ledger.rewards.get(i, Reward(0, 0, 0))) for i in range(len(state.validators)))
    state = replace(state, economy=replace(state.economy, last_accounts=replace(state.economy.accounts, earned=earned), accounts=accounts))
    members = tuple(FrozenMember(i, state.validators[i].public_key, weight) for i, weight in sorted(weights.items()))
    members = members or state.epoch_sets[-1].members
    seated = [member.index for member in members if state.validators[member.index].seated]
    return state, members, seated or [member.index for member in members]


def term_mismatches(state: BeaconState) -> dict[str, int]:
    """Audit each part of the coin supply (stakes, treasury and so on). Return the error in wei of each incorrect part, keyed by name.

    Each part must equal its value at the start of the epoch plus the net inflow since then.
    """
    if not isinstance(state, StakedState):
        return {}
    accounts = state.economy.accounts
    terms = supply_terms(state)
    expected = closing_balances(accounts.opening, accounts.flows)
    return {term.name.lower(): terms[term] - wei for term, wei in zip(Term, expected, strict=True) if terms[term] != wei}


def _on_duty(state: StakedState) -> set[int]:
    """Return the validators that are currently serving on any shard's committee."""
    places = {held.epoch: place for place, held in enumerate(state.epoch_sets)}
    return {index for shard, record in enumerate(state.shards) for index in state.seats[places[record.instance_epoch]][shard]}

"""The beacon_* methods for staking, per-epoch accounting of the coin supply, and governance proposals. Every endpoint serves them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from typing import TypeVar

import msgspec

from consensus.beacon.economy import open_ledger
from consensus.beacon.staked import Accounts, StakedState
from consensus.economy.decisions import votes_for
from consensus.economy.flows import FLOW_INDEX, FLOWS, Term, closing_balances
from consensus.economy.ledger import Ledger
from consensus.economy.messages import Outcome
from consensus.economy.records import PARAMETERS, PAYMENT, Proposal, Validator
from node.backend.interface import ShardBackend
from node.backend.turns import charge, take_turn
from node.executors.requests.reads import Storage
from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.errors import BUSY, SERVER, RpcError, invalid_params, require_block
from node.rpc.nesting import decode_result
from node.rpc.params.forms import data, parse_address, parse_data, parse_hash, parse_quantity
from primitives.api.economy import EpochEconomy, RewardParts, SupplyBalances, SupplyFlow, ValidatorRewards
from primitives.api.forms import Data, Quantity, from_json
from primitives.api.staking import (
    Delegation,
    DelegationTicket,
    GovernanceProposal,
    Stakes,
    StakingOutcome,
    TreasuryPayee,
    UnbondingStake,
    ValidatorStake,
)
from primitives.blocks import Evidence
from primitives.economy import STAKING
from primitives.errors import InvalidBlock, InvalidEncoding, InvalidQuery, QueryReason
from primitives.instructions import Instruction, instruction_id
from primitives.operations import decode_operation
from shard.tickets import Ticket, decode_position, has_result, staking_slot
from shard.views import big

EPOCHS_MAX = 1000
"""Maximum number of epochs in one response. beacon_getStakes also uses it as the maximum length of its list of unbonding stake."""
TICKETS_READ_MAX = 4096
"""Maximum number of an account's delegation and undelegation requests ("tickets"), settled or not, that one call reads per shard."""
_EPOCH_WORK = 8
_WORK_PER_TURN = 128
"""Work between two turns, counted in decoded rewards of validators. The rest of an epoch's record counts as `_EPOCH_WORK`."""
_STAKES_PER_CALL = 16
"""Number of entries of beacon_getStakes that count as one more call against the rate limit."""
Entry = TypeVar("Entry")
_TERMS = SupplyBalances.__struct_encode_fields__
"""The JSON name of each balance, indexed by `Term`."""


def _state(context: Context) -> StakedState:
    state = context.backend.beacon.staked()
    if state is None:
        raise RpcError(SERVER, "this network uses version 1 of the rules, which has no staking: create a new one with `shardnet start`")
    return state


def _epoch_economy(accounts: Accounts) -> EpochEconomy:
    totals = {name: Quantity(accounts.flows[place]) for name, place in FLOW_INDEX.items()}
    return EpochEconomy(
        epoch=Quantity(accounts.epoch),
        opening=_balances(accounts.opening),
        flows=[
            SupplyFlow(
                name=flow.name,
                value=totals[flow.name],
                source=None if flow.source is None else _TERMS[flow.source],
                target=None if flow.target is None else _TERMS[flow.target],
            )
            for flow in FLOWS
        ],
        parts=RewardParts(commission=totals["commission"], proposers=totals["proposers"], evidence_rewards=totals["evidenceRewards"]),
        closing=_balances(closing_balances(accounts.opening, accounts.flows)),
    )


def _balances(terms: Sequence[int]) -> SupplyBalances:
    return SupplyBalances(*map(Quantity, terms))


@network_method("beacon_getEconomy(epoch?) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_economy(context: Context, arguments: list[object]) -> EpochEconomy | None:
    """How many coins are in stakes, the treasury and other holdings in an epoch, and how many moved between them."""
    state = _state(context)
    epoch = state.economy.accounts.epoch if arguments[0] is None else parse_quantity(arguments[0], "argument 0", 64)
    found = context.backend.beacon.accounts(epoch)
    return None if found is None else _epoch_economy(found)


@network_method("beacon_getEconomyHistory(from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_history(context: Context, arguments: list[object]) -> list[EpochEconomy]:
    """The result of `beacon_getEconomy` for each of several past epochs."""
    return await _past(context, arguments[0], arguments[1], 0, _epoch_economy)


async def _past(context: Context, start: object, number: object, place: int, convert: Callable[[Accounts], Entry | None]) -> list[Entry]:
    """Convert the coin supply records of `number` past epochs, beginning at epoch `start`, or else the newest. Each costs one call.

    `start` and `number` are raw JSON-RPC arguments. `place` is the position of `start` in the request, for use in error messages.
    """
    current = _state(context).economy.accounts.epoch
    count = 10 if number is None else parse_quantity(number, f"argument {place + 1}", 32)
    if not 1 <= count <= EPOCHS_MAX:
        raise invalid_params(f"invalid argument {place + 1}: the epoch count is {count}, want 1 to {EPOCHS_MAX}")
    first = max(current - count, 0) if start is None else parse_quantity(start, f"argument {place}", 64)
    epochs = range(first, min(first + count, current))
    charge(len(epochs))
    found = []
    work = 0
    try:
        for epoch in reversed(epochs):
            if work >= _WORK_PER_TURN:
                work = 0
                await take_turn()
            if (accounts := context.backend.beacon.accounts(epoch)) is not None:
                found.append(convert(accounts))
                work += _EPOCH_WORK + len(accounts.earned)
    except InvalidQuery as error:
        if start is not None or error.reason is not QueryReason.HISTORY_BEGINS:
            raise
    return [entry for entry in reversed(found) if entry is not None]


@network_method("beacon_getValidatorRewards(validator, from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_rewards(context: Context, arguments: list[object]) -> list[ValidatorRewards]:
    """Rewards that a validator's owner and its delegators earned in past epochs. `commission` includes the part on the owner's stake."""
    validator = parse_quantity(arguments[0], "argument 0", 32)
    return await _past(context, arguments[1], arguments[2], 1, partial(_rewards, validator))


def _rewards(validator: int, accounts: Accounts) -> ValidatorRewards | None:
    if validator >= len(accounts.earned):
        return None
    earned = accounts.earned[validator]
    return ValidatorRewards(
        epoch=Quantity(accounts.epoch),
        owner=Quantity(earned.owner),
        delegators=Quantity(earned.delegators),
        commission=Quantity(earned.commission),
    )


def _validator(index: int, validator: Validator, weight: int) -> ValidatorStake:
    has_increase = validator.commission_from > 0
    return ValidatorStake(
        index=Quantity(index),
        public_key=data(validator.public_key),
        home=Quantity(validator.home),
        owner=data(validator.owner),
        fee_address=data(validator.fee_address),
        stake=Quantity(validator.stake),
        delegated=Quantity(validator.pool),
        shares=Quantity(validator.shares),
        commission=Quantity(validator.commission),
        next_commission=Quantity(validator.next_commission) if has_increase else None,
        next_commission_epoch=Quantity(validator.commission_from) if has_increase else None,
        votes=Quantity(weight),
        trust=Quantity(validator.trust),
        seated=bool(validator.seated),
        leaving=bool(validator.leaving),
        slashed=bool(validator.slashed_at),
        instructions=Quantity(validator.operations),
    )


@network_method("beacon_getStakes() -> object", cost=Cost.HEAVY)
async def get_stakes(context: Context, arguments: list[object]) -> Stakes:
    """Each validator's stake, commission and votes, plus the stake that is unbonding."""
    state = _state(context)
    economy = state.economy
    rules = context.backend.genesis.parameters.economy
    weights = {member.index: member.stake for member in state.epoch_sets[-2].members}
    charge((len(state.validators) + len(economy.lots[:EPOCHS_MAX])) // _STAKES_PER_CALL)
    return Stakes(
        epoch=Quantity(economy.accounts.epoch),
        validators=[_validator(index, validator, weights.get(index, 0)) for index, validator in enumerate(state.validators)],
        unbonding=[
            UnbondingStake(
                validator=Quantity(lot.validator),
                shard=Quantity(lot.shard),
                order=Quantity(lot.order),
                value=Quantity(lot.wei),
                epoch=Quantity(lot.release),
            )
            for lot in economy.lots[:EPOCHS_MAX]
        ],
        policy={name: Quantity(value) for name, value in zip(PARAMETERS, economy.policy, strict=True)},
        bond=Quantity(open_ledger(state, context.backend.genesis.parameters).bond()),
        call_fee=Quantity(rules.call_fee),
        year=Quantity(rules.year),
        notice_epochs=Quantity(rules.notice),
        unbonding_epochs=Quantity(rules.unbonding),
    )


@network_method("beacon_getDelegations(address) -> array", cost=Cost.HEAVY, forwarding=Forwarding.FROM_PEERS)
async def get_delegations(context: Context, arguments: list[object]) -> list[Delegation]:
    """An account's delegated stake on all shards, and its pending requests to delegate or undelegate (`tickets`)."""
    account = parse_address(arguments[0], "argument 0")
    state = _state(context)
    found: list[Delegation] = []
    for number, shard in context.hosted():
        if shard is not None:
            found += await _delegations(context, number, shard, state, account)
        elif context.remote is not None:
            (response,) = await context.remote.call(number, "beacon_getDelegations", [[data(account)]])
            found += _of_shard(number, response)
    return found


async def _delegations(context: Context, number: int, shard: ShardBackend, state: StakedState, account: bytes) -> list[Delegation]:
    word = partial(_word, shard, shard.heads().latest.number)
    claims = await word("claimsOf", account)
    if not claims:
        return []
    positions = [decode_position(await word("positions", index, account)) for index in range(len(state.validators))]
    tickets: list[list[DelegationTicket]] = [[] for _ in positions]
    # Each validator's tickets form a list from the newest back, which keeps settled ones. The count of claims says when to stop.
    unsettled = claims - sum(shares > 0 for shares, _ in positions)
    unread = deque((index, order) for index, (_, order) in enumerate(positions) if order)
    for _ in range(TICKETS_READ_MAX):
        if not (unsettled and unread):
            break
        index, order = unread.popleft()
        ticket = Ticket.decode(await word("tickets", order, index, account))
        if ticket.is_open:
            parts = ["joining"] * bool(ticket.delegated) + ["leaving"] * bool(ticket.undelegated)
            tickets[index].append(ticket.to_record(order, any([has_result(await word(part, order, index)) for part in parts])))
            unsettled -= 1
        if ticket.previous:
            unread.append((index, ticket.previous))
    else:
        context.observe.limit_hit("tickets_read_max")
    return [
        Delegation(
            shard=Quantity(number),
            validator=Quantity(index),
            shares=Quantity(shares),
            value=Quantity(shares * v.pool // v.shares if v.shares else 0),
            tickets=tickets[index],
        )
        for index, (v, (shares, _)) in enumerate(zip(state.validators, positions, strict=True))
        if shares or tickets[index]
    ]


def _of_shard(number: int, response: object) -> list[Delegation]:
    """Return the delegations on shard `number` from a peer's response. Raise `RpcError` if the response is an error or malformed."""
    if isinstance(response, RpcError):
        raise response
    try:
        return [each for each in from_json(decode_result(response), list[Delegation]) if each.shard == number]  # type: ignore[arg-type]
    except (msgspec.MsgspecError, TypeError) as error:
        raise RpcError(BUSY, f"busy: a peer sent an invalid response for shard {number}, try again") from error


async def _word(shard: ShardBackend, height: int, variable: str, *keys: int | bytes) -> int:
    """Read one entry of a mapping in the Staking contract's storage. A nested mapping takes several keys."""
    charge(1)
    return int.from_bytes(require_block(await shard.request(Storage(height, STAKING, big(staking_slot(variable, *keys))))), "big")


@network_method("beacon_getStakingOperation(hash) -> object|null")
async def get_operation(context: Context, arguments: list[object]) -> StakingOutcome | None:
    """The outcome of a staking or governance request: whether the beacon chain accepted it, and for which validator."""
    _state(context)
    answer = context.backend.beacon.answer(parse_hash(arguments[0], "argument 0"))
    if answer is None:
        return None
    outcome = Outcome(answer.outcome)
    return StakingOutcome(done=outcome is Outcome.DONE, outcome=outcome.name.lower(), validator=Quantity(answer.validator))


def _proposal(proposal: Proposal, ledger: Ledger) -> GovernanceProposal:
    voting = ledger.rules.voting
    notice = ledger.rules.notice
    is_payment = proposal.subject == PAYMENT
    return GovernanceProposal(
        number=Quantity(proposal.number),
        validator=Quantity(proposal.validator),
        opened=Quantity(proposal.opened),
        closes=Quantity(proposal.opened + voting),
        takes_effect=Quantity(proposal.opened + voting + notice),
        passed=bool(proposal.passed),
        parameter=None if is_payment else PARAMETERS[proposal.subject],
        value=Quantity(proposal.value),
        payment=TreasuryPayee(shard=Quantity(proposal.shard), to=data(proposal.to)) if is_payment else None,
        in_favour=[Quantity(index) for index in proposal.in_favour],
        votes=Quantity(votes_for(ledger, proposal)),
        all_votes=Quantity(sum(ledger.weights.values())),
    )


@network_method("beacon_getProposals() -> array", cost=Cost.HEAVY)
async def get_proposals(context: Context, arguments: list[object]) -> list[GovernanceProposal]:
    """Governance proposals that are open, or passed but not yet in effect."""
    ledger = open_ledger(_state(context), context.backend.genesis.parameters)
    return [_proposal(proposal, ledger) for proposal in ledger.proposals]


@network_method("beacon_sendOperation(data) -> string", cost=Cost.HEAVY)
async def send_operation(context: Context, arguments: list[object]) -> Data:
    """Submits a staking or governance request that a validator signed, and returns its id."""
    _state(context)
    try:
        instruction = decode_operation(parse_data(arguments[0], "argument 0"))
    except InvalidEncoding as error:
        raise invalid_params(f"invalid argument 0: not an encoded staking or governance request ({error.message})") from error
    if not isinstance(instruction, Instruction):
        raise invalid_params("invalid argument 0: the operation is not a staking or governance request signed by a validator")
    try:
        context.backend.instruct(instruction)
    except InvalidBlock as error:
        raise RpcError(SERVER, error.message) from error
    return data(instruction_id(instruction))


@network_method("beacon_sendEvidence(data) -> boolean", cost=Cost.HEAVY)
async def send_evidence(context: Context, arguments: list[object]) -> bool:
    """Submits two conflicting votes as evidence, so that the validator who signed them is slashed."""
    try:
        evidence = Evidence.decode(parse_data(arguments[0], "argument 0"))
    except InvalidEncoding as error:
        raise invalid_params(f"invalid argument 0: not valid slashing evidence, want two encoded votes ({error.message})") from error
    try:
        context.backend.accuse(evidence)
    except InvalidBlock as error:
        raise RpcError(SERVER, error.message) from error
    return True


assert SupplyBalances.__struct_fields__ == tuple(term.name.lower() for term in Term)

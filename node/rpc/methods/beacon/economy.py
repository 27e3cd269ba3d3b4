"""The beacon_* methods for staking, per-epoch accounting of the coin supply, and governance proposals. Every endpoint serves them."""

from __future__ import annotations

from collections import deque
from functools import partial

import msgspec

from consensus.beacon.economy import open_ledger
from consensus.beacon.staked import Accounts, StakedState
from consensus.economy.decisions import votes_for
from consensus.economy.flows import FLOW_INDEX, FLOWS, PARTS, Term, closing_balances
from consensus.economy.ledger import Ledger
from consensus.economy.messages import Outcome
from consensus.economy.records import PARAMETERS, PAYMENT, Proposal, Validator
from node.backend.interface import ShardBackend
from node.executors.requests.reads import Storage
from node.rpc.context import Context
from node.rpc.declarations import Forwarding, network_method
from node.rpc.errors import BUSY, SERVER, RpcError, invalid_params, require_block
from node.rpc.nesting import decode_result
from node.rpc.params.forms import data, parse_address, parse_data, parse_hash, parse_quantity
from node.rpc.render import Json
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
_TERMS = ("shards", "inFlight", "stakes", "delegated", "queued", "unbonding", "unclaimed", "feePool", "treasury")


def _state(context: Context) -> StakedState:
    state = context.backend.beacon.staked()
    if state is None:
        raise RpcError(SERVER, "this network uses version 1 of the rules, which has no staking: create a new one with `shardnet start`")
    return state


def _accounts(accounts: Accounts) -> Json:
    flows = {name: hex(accounts.flows[place]) for name, place in FLOW_INDEX.items()}
    return {
        "epoch": hex(accounts.epoch),
        "opening": dict(zip(_TERMS, map(hex, accounts.opening), strict=True)),
        "flows": [
            {
                "name": flow.name,
                "value": flows[flow.name],
                "from": None if flow.source is None else _TERMS[flow.source],
                "to": None if flow.target is None else _TERMS[flow.target],
            }
            for flow in FLOWS
        ],
        "parts": {name: flows[name] for name in PARTS},
        "closing": dict(zip(_TERMS, map(hex, closing_balances(accounts.opening, accounts.flows)), strict=True)),
    }


@network_method("beacon_getEconomy(epoch?) -> object|null", forwarding=Forwarding.IF_PRUNED)
async def get_economy(context: Context, arguments: list[object]) -> object:
    """How many coins are in stakes, the treasury and other holdings in an epoch, and how many moved between them."""
    state = _state(context)
    epoch = state.economy.accounts.epoch if arguments[0] is None else parse_quantity(arguments[0], "argument 0", 64)
    found = context.backend.beacon.accounts(epoch)
    return None if found is None else _accounts(found)


@network_method("beacon_getEconomyHistory(from?, count?) -> array", forwarding=Forwarding.IF_PRUNED)
async def get_history(context: Context, arguments: list[object]) -> object:
    """The result of `beacon_getEconomy` for each of several past epochs."""
    current = _state(context).economy.accounts.epoch
    return [_accounts(accounts) for accounts in _past(context, current, arguments[0], arguments[1], 0)]


def _past(context: Context, current: int, start: object, number: object, place: int) -> list[Accounts]:
    """Return the coin supply records of `number` past epochs, beginning at epoch `start`. If `start` is None, return the newest.

    `start` and `number` are raw JSON-RPC arguments. `place` is the position of `start` in the request, for use in error messages.
    """
    count = 10 if number is None else parse_quantity(number, f"argument {place + 1}", 32)
    if not 1 <= count <= EPOCHS_MAX:
        raise invalid_params(f"invalid argument {place + 1}: the epoch count is {count}, want 1 to {EPOCHS_MAX}")
    first = max(current - count, 0) if start is None else parse_quantity(start, f"argument {place}", 64)
    found: list[Accounts | None] = []
    try:
        for epoch in reversed(range(first, min(first + count, current))):
            found.append(context.backend.beacon.accounts(epoch))
    except InvalidQuery as error:
        if start is not None or error.reason is not QueryReason.HISTORY_BEGINS:
            raise
    return [accounts for accounts in reversed(found) if accounts is not None]


@network_method("beacon_getValidatorRewards(validator, from?, count?) -> array", forwarding=Forwarding.IF_PRUNED)
async def get_rewards(context: Context, arguments: list[object]) -> object:
    """Rewards that a validator's owner and its delegators earned in past epochs. `commission` includes the part on the owner's stake."""
    validator = parse_quantity(arguments[0], "argument 0", 32)
    current = _state(context).economy.accounts.epoch
    found = []
    for accounts in _past(context, current, arguments[1], arguments[2], 1):
        if validator < len(accounts.earned):
            earned = accounts.earned[validator]
            found.append(
                {
                    "epoch": hex(accounts.epoch),
                    "owner": hex(earned.owner),
                    "delegators": hex(earned.delegators),
                    "commission": hex(earned.commission),
                }
            )
    return found


def _validator(index: int, v: Validator, state: StakedState) -> Json:
    return {
        "index": hex(index),
        "publicKey": data(v.public_key),
        "home": hex(v.home),
        "owner": data(v.owner),
        "feeAddress": data(v.fee_address),
        "stake": hex(v.stake),
        "delegated": hex(v.pool),
        "shares": hex(v.shares),
        "commission": hex(v.commission),
        "nextCommission": hex(v.next_commission) if v.commission_from else None,
        "nextCommissionEpoch": hex(v.commission_from) if v.commission_from else None,
        "votes": hex(next((member.stake for member in state.epoch_sets[-2].members if member.index == index), 0)),
        "trust": hex(v.trust),
        "seated": bool(v.seated),
        "leaving": bool(v.leaving),
        "slashed": bool(v.slashed_at),
        "instructions": hex(v.operations),
    }


@network_method("beacon_getStakes() -> object")
async def get_stakes(context: Context, arguments: list[object]) -> object:
    """Each validator's stake, commission and votes, plus the stake that is unbonding."""
    state = _state(context)
    economy = state.economy
    rules = context.backend.genesis.parameters.economy
    return {
        "epoch": hex(economy.accounts.epoch),
        "validators": [_validator(index, v, state) for index, v in enumerate(state.validators)],
        "unbonding": [
            {
                "validator": hex(lot.validator),
                "shard": hex(lot.shard),
                "order": hex(lot.order),
                "value": hex(lot.wei),
                "epoch": hex(lot.release),
            }
            for lot in economy.lots[:EPOCHS_MAX]
        ],
        "policy": {name: hex(value) for name, value in zip(PARAMETERS, economy.policy, strict=True)},
        "bond": hex(open_ledger(state, context.backend.genesis.parameters).bond()),
        "callFee": hex(rules.call_fee),
        "year": hex(rules.year),
        "noticeEpochs": hex(rules.notice),
        "unbondingEpochs": hex(rules.unbonding),
    }


@network_method("beacon_getDelegations(address) -> array", forwarding=Forwarding.FROM_PEERS)
async def get_delegations(context: Context, arguments: list[object]) -> object:
    """An account's delegated stake on all shards, and its pending requests to delegate or undelegate (`tickets`)."""
    account = parse_address(arguments[0], "argument 0")
    state = _state(context)
    found: list[Json] = []
    for number, shard in context.hosted():
        if shard is not None:
            found += await _delegations(context, number, shard, state, account)
        elif context.remote is not None:
            (response,) = await context.remote.call(number, "beacon_getDelegations", [[data(account)]])
            found += _of_shard(number, response)
    return found


async def _delegations(context: Context, number: int, shard: ShardBackend, state: StakedState, account: bytes) -> list[Json]:
    word = partial(_word, shard, shard.heads().latest.number)
    claims = await word("claimsOf", account)
    if not claims:
        return []
    positions = [decode_position(await word("positions", index, account)) for index in range(len(state.validators))]
    tickets: list[list[Json]] = [[] for _ in positions]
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
            tickets[index].append(ticket.to_json(order, any([has_result(await word(part, order, index)) for part in parts])))
            unsettled -= 1
        if ticket.previous:
            unread.append((index, ticket.previous))
    else:
        context.observe.limit_hit("tickets_read_max")
    return [
        {
            "shard": hex(number),
            "validator": hex(index),
            "shares": hex(shares),
            "value": hex(shares * v.pool // v.shares if v.shares else 0),
            "tickets": tickets[index],
        }
        for index, (v, (shares, _)) in enumerate(zip(state.validators, positions, strict=True))
        if shares or tickets[index]
    ]


def _of_shard(number: int, response: object) -> list[Json]:
    """Return the delegations on shard `number` from a peer's response. Raise `RpcError` if the response is an error or malformed."""
    if isinstance(response, RpcError):
        raise response
    try:
        return [one for one in decode_result(response, list[Json]) if one.get("shard") == hex(number)]  # type: ignore[arg-type]
    except (msgspec.MsgspecError, TypeError) as error:
        raise RpcError(BUSY, f"busy: a peer sent an invalid response for shard {number}, try again") from error


async def _word(shard: ShardBackend, height: int, variable: str, *keys: int | bytes) -> int:
    """Read one entry of a mapping in the Staking contract's storage. A nested mapping takes several keys."""
    return int.from_bytes(require_block(await shard.request(Storage(height, STAKING, big(staking_slot(variable, *keys))))), "big")


@network_method("beacon_getStakingOperation(hash) -> object|null")
async def get_operation(context: Context, arguments: list[object]) -> object:
    """Outcome of a validator's staking operation: whether it succeeded, and the validator's index."""
    _state(context)
    answer = context.backend.beacon.answer(parse_hash(arguments[0], "argument 0"))
    if answer is None:
        return None
    outcome = Outcome(answer.outcome)
    return {"done": outcome is Outcome.DONE, "outcome": outcome.name.lower(), "validator": hex(answer.validator)}


def _proposal(proposal: Proposal, ledger: Ledger) -> Json:
    voting = ledger.rules.voting
    notice = ledger.rules.notice
    is_payment = proposal.subject == PAYMENT
    return {
        "number": hex(proposal.number),
        "validator": hex(proposal.validator),
        "opened": hex(proposal.opened),
        "closes": hex(proposal.opened + voting),
        "takesEffect": hex(proposal.opened + voting + notice),
        "passed": bool(proposal.passed),
        "parameter": None if is_payment else PARAMETERS[proposal.subject],
        "value": hex(proposal.value),
        "payment": {"shard": hex(proposal.shard), "to": data(proposal.to)} if is_payment else None,
        "inFavour": [hex(index) for index in proposal.in_favour],
        "votes": hex(votes_for(ledger, proposal)),
        "allVotes": hex(sum(ledger.weights.values())),
    }


@network_method("beacon_getProposals() -> array")
async def get_proposals(context: Context, arguments: list[object]) -> object:
    """Governance proposals that are open, or passed but not yet in effect."""
    ledger = open_ledger(_state(context), context.backend.genesis.parameters)
    return [_proposal(proposal, ledger) for proposal in ledger.proposals]


@network_method("beacon_sendOperation(data) -> string")
async def send_operation(context: Context, arguments: list[object]) -> object:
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


@network_method("beacon_sendEvidence(data) -> boolean")
async def send_evidence(context: Context, arguments: list[object]) -> object:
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


assert len(_TERMS) == len(Term)

"""Complete results of the methods of staking and the economy, for fake nodes. Keyword arguments replace fields, by their JSON names."""

from primitives.api.economy import RewardParts, SupplyBalances
from primitives.economy import Policy

ADDRESS = "0x" + "00" * 20


def _zeros(*names):
    return dict.fromkeys(names, "0x0")


def stakes_result(**fields):
    """Return a result of `beacon_getStakes` with two validators and the default policy."""
    return {
        **_zeros("epoch", "bond", "callFee"),
        "validators": [validator_stake(index="0x0"), validator_stake(index="0x1")],
        "unbonding": [],
        "policy": {name: hex(value) for name, value in Policy().model_dump().items()},
        "year": hex(365),
        "noticeEpochs": hex(10),
        "unbondingEpochs": hex(8),
        **fields,
    }


def validator_stake(**fields):
    """Return an entry of `validators` in `beacon_getStakes`."""
    return {
        **_zeros("index", "home", "stake", "delegated", "shares", "commission", "votes", "instructions"),
        "publicKey": "0x" + "00" * 48,
        "owner": ADDRESS,
        "feeAddress": ADDRESS,
        "nextCommission": None,
        "nextCommissionEpoch": None,
        "trust": "0x4",
        "seated": True,
        "leaving": False,
        "slashed": False,
        **fields,
    }


def delegation(**fields):
    """Return an entry of `beacon_getDelegations`."""
    return _zeros("shard", "validator", "shares", "value") | {"tickets": []} | fields


def proposal(**fields):
    """Return an entry of `beacon_getProposals`."""
    numbers = _zeros("number", "validator", "opened", "closes", "takesEffect", "value", "votes", "allVotes")
    return numbers | {"passed": False, "parameter": "burn_bp", "payment": None, "inFavour": []} | fields


def economy_result(*, epoch=1, flows=(), opening=(), closing=(), parts=()):
    """Return a result of `beacon_getEconomy`. Each flow is (name, from, to, wei). Balances and parts are in wei, and default to 0."""

    def amounts(record, given):
        return _zeros(*record.__struct_encode_fields__) | {name: hex(wei) for name, wei in dict(given).items()}

    return {
        "epoch": hex(epoch),
        "opening": amounts(SupplyBalances, opening),
        "flows": [{"name": name, "from": source, "to": target, "value": hex(wei)} for name, source, target, wei in flows],
        "parts": amounts(RewardParts, parts),
        "closing": amounts(SupplyBalances, closing),
    }

"""Keeps accounts whose keys everybody knows out of a bridge that reaches beyond this machine."""

from __future__ import annotations

from collections.abc import Iterable

from primitives.errors import InvalidConfig, UserError
from primitives.settings.public_phrases import is_public
from shardnet.apps.bridge.side import Side
from shardnet.apps.bridge.witness import AttesterWitness, load_witness
from shardnet.client.hints import own_command

OWN_KEY = "put a private key of your own in SHARDNET_KEY"
OWN_ACCOUNT = "specify an account with a private key"


def require_private(option: str, accounts: Iterable[str]) -> None:
    """Raise InvalidConfig if everybody knows the key of one of the accounts that `option` specifies."""
    for account in accounts:
        if is_public(account):
            problem = f"everybody knows the key of test account {account}, and this bridge leads to a chain that is not local"
            raise InvalidConfig(option, f"{problem}: {OWN_KEY if option == '--from' else OWN_ACCOUNT}")


def public_holders(home: Side, away: Side) -> list[str]:
    """Return the holders of a deployed bridge whose keys everybody knows. A bridge between two shardnet networks has no holders."""
    witness = None if home.witness is None else load_witness(away, home.chain, home.witness)
    return list(filter(is_public, witness.holders())) if isinstance(witness, AttesterWitness) else []


def describe_exposure(holders: list[str]) -> str:
    """Return a sentence that tells the users of a bridge with these public holders what to do."""
    problem = f"this bridge trusts {', '.join(holders)}, whose key everybody knows"
    remedy = f"take your funds out with `bridge send --back`, and create a new bridge with {own_command('bridge up --to URL --name NAME')}"
    return f"{problem}: {remedy}"


def require_private_holders(home: Side, away: Side) -> None:
    """Raise UserError if a deployed bridge trusts an account whose key everybody knows."""
    if holders := public_holders(home, away):
        raise UserError(describe_exposure(holders))

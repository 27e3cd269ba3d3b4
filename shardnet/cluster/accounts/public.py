"""The warning for a new network that funds accounts whose keys everybody knows."""

from __future__ import annotations

from primitives.settings.public_phrases import REFUSED_PHRASES, TOOL_PHRASES, example_phrases, public_addresses
from shardnet.cluster.accounts.stored import Accounts


def public_warning(accounts: Accounts) -> str | None:
    """Return a warning if strangers know the phrase, or the key of a funded account."""
    if accounts.mnemonic in TOOL_PHRASES or accounts.mnemonic in example_phrases():
        return "everybody knows this mnemonic, so strangers can spend its coins: create the network with a secret one"
    if accounts.funded and (known := accounts.funded.keys() & public_addresses(*REFUSED_PHRASES, *TOOL_PHRASES)):
        return f"everybody knows the key of the funded account {min(known)}, so strangers can spend its coins: remove it from the list"
    return None

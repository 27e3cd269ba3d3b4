"""Applies --mnemonic and --funded-accounts to a new or an existing network."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

from primitives.dev_accounts import DERIVATION_PATH, TEST_ACCOUNTS, TEST_MNEMONIC, derive_accounts
from primitives.errors import InvalidConfig, StartupRefused
from primitives.settings.phrases import parse_phrase
from primitives.settings.public_phrases import REFUSED_PHRASES
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.cluster.accounts.stored import Accounts, is_funded, own_accounts, read_accounts, write_accounts
from shardnet.cluster.layout import Layout

MNEMONIC_VARIABLE = "SHARDNET_MNEMONIC"


def accounts_of(mnemonic: str, source: str = "--mnemonic") -> Accounts:
    """Return the accounts of a phrase. The faucet is the eleventh. Raise `InvalidConfig`, which names `source`, for a bad phrase."""
    try:
        phrase = parse_phrase(mnemonic)
    except ValueError as error:
        raise InvalidConfig("", f"{source} is not a BIP-39 phrase: {error}") from None
    *numbered, faucet = derive_accounts(phrase, DERIVATION_PATH, len(TEST_ACCOUNTS) + 1)
    return Accounts(phrase, tuple(numbered), faucet)


def choose_accounts(layout: Layout | None, mnemonic: str | None, funding: Path | None) -> Accounts | None:
    """Return the own accounts of a new network, or None for the public ones. Raise `UserError` for an invalid option.

    An omitted option keeps the value of the folder's previous network, so that --fresh never opens a network to strangers.
    `funding` without any mnemonic gets a random one.
    """
    previous = None if layout is None else read_accounts(layout.accounts)
    funded = {} if previous is None else previous.funded
    if funding is not None:
        from shardnet.cluster.accounts.funding import read_funding  # slow to import

        funded = read_funding(funding)
    if mnemonic is not None:
        accounts = accounts_of(mnemonic)
        if accounts.mnemonic in REFUSED_PHRASES:
            raise InvalidConfig("--mnemonic", "everybody knows this phrase: give a secret one, or leave the option out")
    elif previous is not None and previous.mnemonic:
        accounts = previous
    elif previous is not None or funding is not None:
        from eth_account.hdaccount import generate_mnemonic
        from eth_account.types import Language

        accounts = accounts_of(generate_mnemonic(12, Language.ENGLISH))
    elif layout is not None and any(layout.folder.glob(f"node-*/{Layout.FAUCET_KEY}")):
        problem = f"the network in {layout.folder} has its own mnemonic, but {layout.accounts} is missing"
        raise StartupRefused(f"{problem}: give --mnemonic, or choose another folder for a network with public accounts")
    else:
        reject_empty_mnemonic()
        return None
    return replace(accounts, funded=funded)


def reject_empty_mnemonic() -> None:
    """Raise `InvalidConfig` if the mnemonic's variable is set but empty, as a missing file or CI secret leaves it.

    Call this before falling back to the public accounts, which is not what somebody who sets the variable wants.
    """
    if os.environ.get(MNEMONIC_VARIABLE) == "":
        raise InvalidConfig("", f"{MNEMONIC_VARIABLE} is empty: set it to a secret mnemonic, or unset it to use the public test accounts")


def resume_accounts(layout: Layout, mnemonic: str | None, funding: Path | None) -> Accounts | None:
    """Return an existing network's own accounts, or None. Store those of `mnemonic` if their file is lost.

    Raise `StartupRefused` if an option differs from the genesis.
    """
    accounts = own_accounts(layout)
    if mnemonic is not None:
        given = accounts_of(mnemonic)
        if not is_funded(layout, given):
            raise _differs("--mnemonic (or SHARDNET_MNEMONIC)", "another mnemonic")
        if accounts is not None:
            accounts = replace(given, funded=accounts.funded)
        elif given.mnemonic != TEST_MNEMONIC:
            further = genesis_balances(layout).items() - given.balances.items() - _alloc_balances(layout)
            accounts = replace(given, funded=dict(sorted(further)))
            write_accounts(layout.accounts, accounts)
    if funding is not None:
        from shardnet.cluster.accounts.funding import read_funding  # slow to import

        funded = read_funding(funding)
        if accounts is None or replace(accounts, funded=funded).balances != accounts.balances:
            raise _differs("--funded-accounts", "other funded accounts")
    return accounts


def require_same_alloc(layout: Layout, path: Path, cap_coins: int | None) -> None:
    """Raise `StartupRefused` unless the existing network was created with the accounts in the file of --alloc."""
    from shardnet.cluster.accounts.alloc_option import is_created_with  # slow to import

    if not is_created_with(layout, path, cap_coins):
        raise _differs("--alloc", "other genesis accounts or another --cap-balances")


def _alloc_balances(layout: Layout) -> set[tuple[str, int]]:
    """Return the addresses and balances that came from --alloc, and so not from --funded-accounts."""
    if not layout.alloc.exists():
        return set()
    from shardnet.cluster.accounts.alloc_file import read_alloc_file  # slow to import

    return {("0x" + account.address.hex(), account.balance) for account in read_alloc_file(layout.alloc).accounts}


def genesis_balances(layout: Layout) -> dict[str, int]:
    """Return the genesis balances of the accounts without code, by lower-case address. Raise `StartupRefused` for a bad file."""
    try:
        accounts = read_json(layout.genesis)["accounts"]
        return {each["address"].lower(): int(each.get("balance", 0)) for each in accounts if each.get("code", "0x") == "0x"}
    except UNUSABLE as error:
        raise StartupRefused(f"{layout.genesis} cannot be used ({error}): restore it, or delete the chains with --fresh") from error


def _differs(option: str, actual: str) -> StartupRefused:
    return StartupRefused(
        f"this network was created with {actual}: leave {option} out to resume it, "
        "choose another --data-dir for a second network, or delete the chains with --fresh"
    )

"""A network's test accounts, and the file that holds them if they are not the public ones. Imports little, because commands read it."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, FAUCET_COINS, TEST_ACCOUNT_COINS, TEST_ACCOUNTS, TEST_MNEMONIC, DevAccount
from primitives.errors import StartupRefused
from primitives.support.disks import disk_remedy
from primitives.support.json_files import MALFORMED, read_json
from primitives.support.texts import read_text
from shardnet.client.files import replace_file
from shardnet.cluster.layout import Layout

_ADDRESS = re.compile(r"0x[0-9a-fA-F]{40}")
_KEY = re.compile(r"(0x[0-9a-f]{64})?")


@dataclass(frozen=True, slots=True)
class Accounts:
    """The accounts that a genesis funds. The mnemonic and the keys are empty in the copy that other machines get."""

    mnemonic: str = field(repr=False)
    numbered: tuple[DevAccount, ...] = field(repr=False)
    """The test accounts, which commands name by their index."""
    faucet: DevAccount = field(repr=False)
    funded: Mapping[str, int] = field(default_factory=dict)
    """Further balances in wei on every shard, by lower-case address. They override the default balances."""

    @property
    def by_name(self) -> dict[str, DevAccount]:
        """The accounts by the names that options such as --from take."""
        return {str(number): account for number, account in enumerate(self.numbered)} | {"faucet": self.faucet}

    @property
    def balances(self) -> dict[str, int]:
        """The genesis balance of every account in wei on each shard, by lower-case address."""
        defaults = {account.address.lower(): TEST_ACCOUNT_COINS * COIN for account in self.numbered}
        return {**defaults, self.faucet.address.lower(): FAUCET_COINS * COIN, **self.funded}

    def without_secrets(self) -> Accounts:
        numbered = tuple(account._replace(key="") for account in self.numbered)
        return replace(self, mnemonic="", numbered=numbered, faucet=self.faucet._replace(key=""))


PUBLIC = Accounts(TEST_MNEMONIC, TEST_ACCOUNTS, FAUCET_ACCOUNT)


def write_accounts(path: Path, accounts: Accounts) -> None:
    """Store accounts in a file that only its owner can read."""
    content = {
        "mnemonic": accounts.mnemonic,
        "accounts": {name: {"address": each.address, "private_key": each.key} for name, each in accounts.by_name.items()},
        "funded_wei": {address: str(wei) for address, wei in accounts.funded.items()},
    }
    replace_file(path, json.dumps(content, indent=2) + "\n", mode=0o600)


def read_accounts(path: Path) -> Accounts | None:
    """Return the accounts in a file, or None if it is missing. Raise `StartupRefused`, without quoting a secret, if it is unusable."""
    try:
        content = read_json(path)
        entries = [content["accounts"][name] for name in PUBLIC.by_name]
        *numbered, faucet = (DevAccount(entry["address"], entry["private_key"]) for entry in entries)
        if not all(_ADDRESS.fullmatch(each.address) and _KEY.fullmatch(each.key) for each in (*numbered, faucet)):
            raise ValueError
        return Accounts(str(content["mnemonic"]), tuple(numbered), faucet, {key: int(wei) for key, wei in content["funded_wei"].items()})
    except (FileNotFoundError, NotADirectoryError):
        return None
    except OSError as error:
        remedy = disk_remedy(error, "run the command as the owner of the network's folder")
        raise StartupRefused(f"{path} cannot be read ({error.strerror}): {remedy}") from error
    except MALFORMED:
        raise StartupRefused(f"{path} is damaged: restore it, or move it aside and start with the network's --mnemonic") from None


def own_accounts(layout: Layout) -> Accounts | None:
    """Return the own accounts of the network in a folder, or None. `up --fresh` of an older release leaves the file of a former network."""
    accounts = read_accounts(layout.accounts)
    return accounts if accounts is not None and is_funded(layout, accounts) else None


def is_funded(layout: Layout, accounts: Accounts) -> bool:
    """Return whether the folder's genesis file lists the faucet of `accounts`. Return False if that file cannot be read."""
    try:
        return accounts.faucet.address.lower() in read_text(layout.genesis).lower()
    except (OSError, ValueError):
        return False  # the node reports a bad genesis file

"""Loads a genesis file and checks that its accounts avoid the protocol's reserved addresses."""

from __future__ import annotations

from pathlib import Path

from primitives.economy import STAKING
from primitives.errors import InvalidGenesis
from primitives.forks import GENESIS_VERSION
from primitives.genesis import GENESIS_FILE_BYTES_MAX, Genesis, parse_genesis
from shard.contracts import ACCOUNTS, BEACON_ROOTS, BLOCK_HASHES, DEVELOPER, INBOX, MOVER, OUTBOX, REPLAY, SYSTEM_ADDRESS

_RESERVED: dict[bytes, str] = {
    OUTBOX: "Outbox",
    INBOX: "Inbox",
    DEVELOPER: "the developer account",
    BEACON_ROOTS: "the beacon roots contract of EIP-4788",
    BLOCK_HASHES: "the block hash contract of EIP-2935",
    SYSTEM_ADDRESS: "the system caller of EIP-4788",
}
_RESERVED_SINCE_2: dict[bytes, str] = {STAKING: "Staking", REPLAY: "Replay", MOVER: "Mover", ACCOUNTS: "the account that works for Mover"}
SYSTEM_ACCOUNTS = _RESERVED | _RESERVED_SINCE_2
"""The names of the protocol's accounts under the newest rules, by address."""


def load_genesis(path: Path) -> Genesis:
    """Load and validate a genesis file. Raise InvalidGenesis, naming the field and the problem, if it is invalid."""
    try:
        with path.open("rb") as file:
            content = file.read(GENESIS_FILE_BYTES_MAX + 1)
    except OSError as error:
        remedy = "copy it from another node or a backup, or correct the path"
        raise InvalidGenesis("", f"the genesis file {path} cannot be read: {error.strerror}; {remedy}") from error
    try:
        genesis = parse_genesis(content)
    except InvalidGenesis as error:
        if error.field:
            raise
        raise InvalidGenesis("", f"{path} is not a genesis file: {error}") from error
    check_accounts(genesis)
    return genesis


def check_accounts(genesis: Genesis) -> None:
    """Raise InvalidGenesis if a genesis account has the address of a system contract, a system account or a precompile."""
    reserved = SYSTEM_ACCOUNTS if genesis.parameters.rules.has_staking else _RESERVED
    precompiles = genesis.parameters.chain_config(0).fork_at(genesis.timestamp, GENESIS_VERSION).precompiles
    for i, account in enumerate(genesis.accounts):
        occupant = reserved.get(account.address)
        if occupant is None and account.address in precompiles:
            occupant = "a precompiled contract"
        if occupant is not None:
            raise InvalidGenesis(f"accounts.{i}.address", f"0x{account.address.hex()} is reserved for {occupant}: use another address")

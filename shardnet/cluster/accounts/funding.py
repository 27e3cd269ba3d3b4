"""Parses the file of --funded-accounts. Each line has an address and optionally its coins, and `#` starts a comment."""

from __future__ import annotations

import re
from pathlib import Path

from node.hosting.predeployed import PREDEPLOYED
from primitives.dev_accounts import COIN, DERIVATION_PATH, TEST_ACCOUNT_COINS, TEST_MNEMONIC, derive_accounts
from primitives.errors import InvalidConfig
from primitives.genesis import ACCOUNTS_MAX
from primitives.support.texts import decode_text
from shardnet.client.format import with_checksum

OPTION = "--funded-accounts"
FILE_BYTES_MAX = 16 * 1024 * 1024
FUNDED_MAX = ACCOUNTS_MAX - 100
"""Leaves room in the genesis for the test accounts, the faucet and the predeployed contracts."""
PUBLIC_ACCOUNTS = 20
"""Number of accounts of the test mnemonic that development tools print, with their keys."""
RESERVED_BELOW = 2**16
"""Precompiles and system contracts have addresses below this number."""
_LINE = re.compile(r"(0x[0-9a-fA-F]{40})(?:[\s,]+([0-9]{1,20})(?:\.([0-9]{1,18}))?)?")


def read_funding(path: Path) -> dict[str, int]:
    """Return the file's balances in wei, by lower-case address. Raise `InvalidConfig` if it is unreadable or has an invalid line."""
    refused = {
        account.address.lower(): "has a publicly known key" for account in derive_accounts(TEST_MNEMONIC, DERIVATION_PATH, PUBLIC_ACCOUNTS)
    }
    refused |= {"0x" + account.address.hex(): "is a predeployed contract" for account in PREDEPLOYED}
    funded: dict[str, int] = {}
    for number, line in enumerate(_read(path).splitlines(), 1):
        if not (entry := line.partition("#")[0].strip()):
            continue
        place = f"line {number} of {path}"
        if (match := _LINE.fullmatch(entry)) is None:
            # The line is not quoted, because it may be a secret key.
            raise InvalidConfig(OPTION, f"{place} is malformed: write an address (0x and 40 hex digits), and optionally coins, like 1.5")
        written, coins, fraction = match.groups()
        address = written.lower()
        if written[2:] not in (address[2:], address[2:].upper()) and written != with_checksum(written):
            raise InvalidConfig(OPTION, f"the address in {place} has a letter in the wrong case (EIP-55): check it for a typo")
        if problem := "is reserved for the protocol" if int(address, 16) < RESERVED_BELOW else refused.get(address):
            raise InvalidConfig(OPTION, f"the account in {place} {problem}: remove that line")
        refused[address] = f"is already in line {number}"
        funded[address] = int(coins or TEST_ACCOUNT_COINS) * COIN + int((fraction or "").ljust(18, "0"))
    if not 1 <= len(funded) <= FUNDED_MAX:
        raise InvalidConfig(OPTION, f"{path} lists {len(funded):,} accounts: list 1 to {FUNDED_MAX:,}, one address per line")
    return funded


def _read(path: Path) -> str:
    try:
        with path.open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
        if len(content) > FILE_BYTES_MAX:
            raise ValueError(f"it has over {FILE_BYTES_MAX:,} bytes")
        return decode_text(content)
    except (OSError, ValueError) as error:
        cause = getattr(error, "strerror", error)
        raise InvalidConfig(OPTION, f"cannot read {path} ({cause}): name a text file with one address per line") from error

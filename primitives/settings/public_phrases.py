"""The phrases and accounts whose keys everybody knows."""

from __future__ import annotations

from functools import cache

from primitives.dev_accounts import DERIVATION_PATH, FAUCET_ACCOUNT, TEST_ACCOUNTS, TEST_MNEMONIC, derive_accounts

REFUSED_PHRASES = (TEST_MNEMONIC, "abandon " * 11 + "about")
TOOL_PHRASES = (
    "candy maple cake sugar pudding cream honey rich smooth crumble sweet treat",
    "myth like bonus scare over problem client lizard pioneer submit female collect",
    "bottom drive obey lake curtain smoke basket hold race lonely fit walk",
    "giant issue aisle success illegal bike spike question tent bar rely arctic "
    "volcano long crawl hungry vocal artwork sniff fantasy very lucky have athlete",
)
"""The defaults of Truffle, `ganache -d`, Substrate and Ethereum's devnet tools. A user who specifies one gets a warning."""
PUBLIC_ACCOUNTS = 20
"""Number of a phrase's accounts that development tools print, with their keys."""


def public_addresses(*phrases: str) -> set[str]:
    """Return the first addresses of each phrase, in lower case."""
    return {account.address.lower() for phrase in phrases for account in derive_accounts(phrase, DERIVATION_PATH, PUBLIC_ACCOUNTS)}


@cache
def known_addresses() -> frozenset[str]:
    """Return the addresses of all public phrases, which include the public faucet's, in lower case."""
    return frozenset(public_addresses(*REFUSED_PHRASES, *TOOL_PHRASES, *example_phrases()))


def is_public(address: str) -> bool:
    """Return whether everybody knows an account's key. For other accounts than the test accounts, the first call derives many keys."""
    return any(address.lower() == each.address.lower() for each in (*TEST_ACCOUNTS, FAUCET_ACCOUNT)) or address.lower() in known_addresses()


def example_phrases() -> set[str]:
    """Return the phrases of one repeated byte, which BIP-39's test vectors have made common in examples."""
    from eth_account.hdaccount.mnemonic import VALID_ENTROPY_SIZES, Mnemonic  # slow to import

    return {Mnemonic().to_mnemonic(bytes([byte]) * size) for byte in (0x00, 0x7F, 0x80, 0xFF) for size in VALID_ENTROPY_SIZES}

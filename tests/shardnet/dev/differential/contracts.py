"""The accounts and the small contracts that the sequences use."""

from eth_abi import encode

from primitives.dev_accounts import TEST_ACCOUNTS

KEYS = {account.address.lower(): account.key for account in TEST_ACCOUNTS[:3]}
SENDERS = list(KEYS)
STRANGERS = ["0x" + "a1" * 20, "0x" + "a2" * 20]
"""Accounts without keys. The first has coins."""
COINBASE = "0x" + "cb" * 20
STORE, REVERTS, INVALID, EXHAUSTS, CONTEXT, FORWARDS, BLOCK = ("0x" + f"c{index}" * 20 for index in range(7))
CODE = {
    # Stores the second word of its input under the first, logs both as topics, and returns the old value.
    STORE: "0x5f35545f526020355f35556020355f3560205fa260205ff3",
    # Reverts with its input.
    REVERTS: "0x365f5f37365ffd",
    INVALID: "0xfe",
    # Runs out of gas at once, by reading distant memory.
    EXHAUSTS: "0x63ffffffff51",
    # Returns NUMBER, CHAINID, CALLVALUE and SELFBALANCE.
    CONTEXT: "0x435f5246602052346040524760605260805ff3",
    # Calls the address in its first word with the remaining input and its value, and returns the output even if the call failed.
    FORWARDS: "0x602036038060205f375f5f825f345f355af13d5f5f3e3d5ff3",
    # Returns NUMBER, COINBASE, GASLIMIT, BLOBBASEFEE, and whether TIMESTAMP and PREVRANDAO are 7.
    BLOCK: "0x435f5241602052456040524a606052426007146080524460071460a05260c05ff3",
}
INIT_CODES = [
    "0x6018600a5f3960185ff3" + CODE[STORE][2:],
    "0x",
    "0x602a5f5260205ffd",  # reverts
    "0x60ef5f5360015ff3",  # returns code that starts with 0xef
    "0x33ff",  # destroys itself
]
REVERT_DATA = [
    "0x",
    "0x08c379a0" + encode(["string"], ["not allowed"]).hex(),
    "0x4e487b71" + encode(["uint256"], [0x11]).hex(),
    "0xdeadbeef" + encode(["uint256"], [7]).hex(),
]


def word(value: int | str) -> str:
    """Return a number or an address as 32 bytes in hex."""
    return f"0x{int(value, 16) if isinstance(value, str) else value:064x}"

"""Bytecode of reentrant accounts, which call back while they receive or transfer funds."""

PUSH_0, PUSH_1, PUSH_2, PUSH_4, PUSH_20, JUMPDEST = 0x5F, 0x60, 0x61, 0x63, 0x73, 0x5B
BALANCE_OF, TRANSFER_FROM = bytes.fromhex("70a08231"), bytes.fromhex("23b872dd")
DECIMALS = bytes.fromhex("313ce567")
RETURN_WORD = bytes.fromhex("5f5260205ff3")
"""Returns what is on the stack."""


def _assemble(*parts):
    """Concatenate code. A string that ends in a colon defines a label, and any other string pushes a label's address."""
    places, size = {}, 0
    for part in parts:
        if isinstance(part, str) and part.endswith(":"):
            places[part[:-1]] = size
        size += len(part) if isinstance(part, bytes) else 1 if part.endswith(":") else 3
    found = b""
    for part in parts:
        if isinstance(part, bytes):
            found += part
        elif part.endswith(":"):
            found += bytes([JUMPDEST])
        else:
            found += bytes([PUSH_2]) + places[part].to_bytes(2, "big")
    return found


def _call(target, data):
    """Return code that calls a contract and ignores the result. The call data follows the code, at the label `data`."""
    size = bytes([PUSH_2]) + len(data).to_bytes(2, "big")
    # skip the label's own JUMPDEST byte
    copy = (size, "data", bytes.fromhex("6001015f39"))
    return (*copy, bytes.fromhex("5f5f"), size, bytes.fromhex("5f5f"), bytes([PUSH_20]) + target, bytes.fromhex("5af150"))


def payee(target, data):
    """Return the code of an account that calls `target` when it receives coins."""
    return _assemble(*_call(target, data), b"\0", "data:", data)


def nft_receiver():
    """Return the code of a contract that accepts NFTs."""
    return bytes.fromhex("63150b7a0260e01b") + RETURN_WORD


def one_holder_token(target=bytes(20), data=b""):
    """Return the code of a token with a single balance. `transferFrom` raises it and then calls `target`, and `transfer` lowers it.

    `decimals` returns the balance too, so that a vault can be deployed for the new token.
    """
    selector = bytes.fromhex("5f3560e01c")
    return _assemble(
        *(selector + bytes([PUSH_4]) + BALANCE_OF + b"\x14", "balance", b"\x57"),
        *(selector + bytes([PUSH_4]) + TRANSFER_FROM + b"\x14", "from", b"\x57"),
        *(selector + bytes([PUSH_4]) + DECIMALS + b"\x14", "balance", b"\x57"),
        bytes.fromhex("6024355f54035f556001") + RETURN_WORD,
        *("from:", bytes.fromhex("6044355f54015f55"), *_call(target, data), bytes.fromhex("6001") + RETURN_WORD),
        *("balance:", bytes.fromhex("5f54") + RETURN_WORD),
        *("data:", data),
    )


def second_address(target):
    """Return the code of a contract that forwards every call to `target`, and returns one word of its result."""
    return bytes.fromhex("365f5f3760205f365f5f") + bytes([PUSH_20]) + target + bytes.fromhex("5af160205ff3")


def token(target, data):
    """Return the code of a token that replaces its first transfer of 100 units with a call to `target`.

    A transfer made in that call pays for both.
    """
    selector = bytes.fromhex("5f3560e01c80")
    return _assemble(
        selector,
        bytes([PUSH_4]) + BALANCE_OF + b"\x14",
        "balance",
        b"\x57",
        bytes([PUSH_4]) + TRANSFER_FROM + b"\x14",
        "from",
        b"\x57",
        "done",
        b"\x56",
        "from:",
        bytes.fromhex("6044356064141560015417"),
        "later",
        b"\x57",
        bytes.fromhex("6001600155"),
        *_call(target, data),
        "done:",
        bytes.fromhex("6001") + RETURN_WORD,
        "later:",
        bytes.fromhex("6044355f54015f55"),
        "done",
        b"\x56",
        "balance:",
        bytes.fromhex("5f54") + RETURN_WORD,
        "data:",
        data,
    )

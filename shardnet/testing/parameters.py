"""Rejects parameters that are written as the shell's commands take them, such as `sender=1` or `value=1.01`, and says what to write."""

from __future__ import annotations

from typing import Any

from shardnet.client.abis.values import shortened

_ACCOUNT_DIGITS_MAX = 9


def address_in(name: str, given: Any) -> Any:
    """Return the address of a contract, or else the given text or None. Raise TypeError for others, such as an account's number."""
    __tracebackhide__ = True
    return None if given is None else check_account(name, getattr(given, "address", given))


def check_account(name: str, given: object) -> str:
    """Return `given` if it may be an address or a secret key. Otherwise raise TypeError, without showing what may be a key."""
    __tracebackhide__ = True
    if isinstance(given, (int, str)) and str(given).isdecimal() and len(str(given)) <= _ACCOUNT_DIGITS_MAX:
        raise TypeError(f"{name} must be an address, not an account's number: write shardnet.accounts[{given}]")
    if not isinstance(given, str):
        raise TypeError(f"{name} must be hexadecimal text, not {type(given).__name__}: write an address, such as shardnet.accounts[1]")
    return given


def check_wei(value: object) -> None:
    """Raise TypeError unless `value` is an integer."""
    __tracebackhide__ = True
    if not hasattr(value, "__index__"):
        raise TypeError(f"value must be an integer of wei, not {shortened(repr(value))}: for 1.01 coins, write 101 * 10**16")


def check_integers(**given: object) -> None:
    """Raise TypeError unless each parameter is an integer or None."""
    __tracebackhide__ = True
    for name, number in given.items():
        if number is not None and not hasattr(number, "__index__"):
            raise TypeError(f"{name} must be an integer, not {shortened(repr(number))}: write it without quotes, a point or an exponent")


def salt_number(salt: int | str) -> int:
    """Return a salt as a number. Raise TypeError or ValueError if it is none, or does not fit 32 bytes."""
    __tracebackhide__ = True
    try:
        number = int(salt, 0) if isinstance(salt, str) else salt
    except ValueError:
        raise ValueError(f"the salt {shortened(repr(salt))} is not a number: write one such as 7 or '0x07'") from None
    check_integers(salt=number)
    if not 0 <= number < 2**256:
        raise ValueError(f"the salt {salt} does not fit 32 bytes")
    return number

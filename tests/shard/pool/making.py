"""Pool transactions without signatures, which the pool never checks."""

from primitives.types import Address
from shard.transactions import Signature, Transaction

RICH = 10**18


def address(number: int) -> Address:
    return Address(number.to_bytes(20, "big"))


ALICE, BOB, CAROL = address(1), address(2), address(3)


def make(
    sender: Address, nonce: int, fee: int = 100, tip: int | None = None, *, gas: int = 21_000, value: int = 0, size: int = 110
) -> Transaction:
    """Return a transaction of `sender`. Its hash depends on every field that tests vary."""
    name = (sender, nonce, fee, tip, gas, value, size)
    return Transaction(
        2,
        1,
        nonce,
        gas,
        fee,
        fee if tip is None else tip,
        b"\1" * 20,
        value,
        b"",
        (),
        (),
        Signature(0, 1, 1),
        100,
        bytes(size),
        repr(name).encode(),
        21_000,
        21_000,
    )

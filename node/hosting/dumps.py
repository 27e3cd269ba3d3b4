"""The block at which a state dump was taken. Loading its accounts does not move a chain to that block."""

from __future__ import annotations

import re

import msgspec

_NUMBER = re.compile(r"0[xX][0-9a-fA-F]{1,64}|[1-9][0-9]{0,19}")


class _Header(msgspec.Struct):
    number: int | str | None = None


class _Dump(msgspec.Struct):
    best_block_number: int | str | None = None
    block: _Header | None = None
    number: int | str | None = None
    """The field of geth's genesis file."""


def dumped_block(text: str | bytes) -> int:
    """Return the block number in anvil's state or geth's genesis file. Return 0 if the JSON has none that is well formed."""
    try:
        dump = msgspec.json.decode(text, type=_Dump)
    except (msgspec.DecodeError, ValueError):
        return 0
    numbers = map(str, (dump.best_block_number, dump.number, dump.block and dump.block.number))
    return max((int(number, 0) for number in numbers if _NUMBER.fullmatch(number)), default=0)


def describe_later_block(option: str, block: int) -> str:
    """Return the warning for a dump with contracts that `option` has named, and that is from a later block than genesis."""
    return (
        f"the accounts of {option} are from block {block}, but a new chain starts at block 0: contracts that stored block numbers, "
        "such as ERC20Votes, can revert until it gets there, so deploy them again, or use anvil_mine on a development chain"
    )

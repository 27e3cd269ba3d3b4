"""Detects contract behaviour that would break or change if the contract moved to another shard."""

from __future__ import annotations

from collections.abc import Iterator

NUMBER = 0x43
CHAINID = 0x46
PUSH1 = 0x60
PUSH32 = 0x7F
TRANSFER_FROM = bytes.fromhex("23b872dd")
COMPARISONS = frozenset({0x03, 0x10, 0x11, 0x14, 0x18})
"""Comparison opcodes (SUB, LT, GT, EQ, XOR). Code that compares a function selector is dispatching on it, not calling that function."""
OWNER = bytes.fromhex("8da5cb5b")
"""Selector of `owner()`."""
MAY_MOVE = bytes.fromhex("aedbac5c")
"""Selector of `mayMove(uint32,address)`."""


def steps(code: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield each opcode in the bytecode, with the bytes that it pushes."""
    place = 0
    while place < len(code):
        opcode = code[place]
        size = opcode - PUSH1 + 1 if PUSH1 <= opcode <= PUSH32 else 0
        yield opcode, code[place + 1 : place + 1 + size]
        place += 1 + size


def warnings_of(code: bytes, chain_id: int, sends_messages: bool) -> list[str]:
    """Return warnings about moving a contract, given its code, its current chain id, and whether it calls other shards."""
    listed = list(steps(code))
    opcodes = {opcode for opcode, _ in listed}
    pushed = {word.lstrip(b"\0") for _, word in listed if word}
    spends = any(
        word == TRANSFER_FROM and COMPARISONS.isdisjoint(opcode for opcode, _ in listed[place + 1 : place + 3])
        for place, (_, word) in enumerate(listed)
    )
    found = []
    if NUMBER in opcodes:
        found.append("It reads block.number, which differs between shards.")
    if CHAINID in opcodes or chain_id.to_bytes(32, "big").lstrip(b"\0") in pushed:
        found.append("It uses the chain id, which differs between shards. Signatures for the old one are void.")
    if spends:
        found.append("It spends tokens that others approved. Holders must approve it again.")
    if sends_messages:
        found.append("It calls contracts on other shards. They will see another alias as its address.")
    return found


def has_function(code: bytes, selector: bytes) -> bool:
    """Return whether the bytecode appears to have the function with this selector."""
    return any(word == selector for _, word in steps(code))

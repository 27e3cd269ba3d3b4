"""Resolves a proxy to its implementations, for the node and for its clients (docs/contributing/decisions/explorer.md).

`resolve` does no I/O. It yields reads as Ethereum's standard JSON-RPC calls, and its caller adds the block and performs them. So it works
with any node, at any block. The result is only what the contract's code and storage claim: a contract can pose as a proxy of any other.
"""

from __future__ import annotations

import re
from collections.abc import Generator, Iterator, Sequence
from typing import Literal, NamedTuple

from primitives.evm.opcodes import Op

IMPLEMENTATION_SLOT = bytes.fromhex("360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")
BEACON_SLOT = bytes.fromhex("a3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50")
"""The storage slots in which a proxy keeps the address of its implementation, or of a beacon that knows it (ERC-1967)."""
PROXY_DEPTH_MAX = 4
"""Length of a chain of proxies, including its first address and the last implementation."""
GETTER_GAS_MAX = 200_000
"""Gas for the call that asks a beacon or a Safe for the implementation."""
DELEGATION_PREFIX = b"\xef\x01\x00"
"""The code of an account with an EIP-7702 delegation is this prefix and an address."""
_CLONE_HEAD_BYTES = 64
"""Known clones push their implementation's address at this offset or earlier."""
_CLONE_PUSH_BYTES = range(12, 21)
"""A clone may omit the leading zeros of that address (ERC-1167)."""
_PROXY_CODE_BYTES = 4096
"""Safe's proxies and beacon proxies have a few hundred bytes. Longer code is not searched."""
_IMPLEMENTATION_CALL = "0x5c60da1b"
_MASTER_COPY_CALL = "0xa619486e"
_MASTER_COPY_CONSTANTS = (bytes.fromhex("a619486e"), bytes.fromhex("530ca437"))
"""The selector of `masterCopy()`, and its half, which solc's optimizer pushes and then shifts."""
_WORD = re.compile(r"0x[0-9a-f]{24}([0-9a-f]{40})")

Kind = Literal["delegation", "clone", "erc1967", "beacon", "safe"]


class Implementation(NamedTuple):
    """The address, in lower case, to which a proxy of some `kind` delegates its calls."""

    address: str
    kind: Kind


class Read(NamedTuple):
    """A JSON-RPC call without its last argument, the block."""

    method: Literal["eth_getCode", "eth_getStorageAt", "eth_call"]
    arguments: tuple[object, ...]


Results = Sequence[str | None]
"""The result of each read as a hex string, or None if the read has failed."""
Resolution = Generator[Sequence[Read], Results, list[Implementation]]


def resolve(address: str) -> Resolution:
    """Return the implementations behind an address, nearest first. The list is empty unless the address is a proxy.

    Yield groups of reads, and receive their results. At most two of the reads run code, each with `GETTER_GAS_MAX` gas.
    """
    chain = [address.lower()]
    found: list[Implementation] = []
    is_storage_read = False
    while len(chain) < PROXY_DEPTH_MAX:
        (text,) = yield [Read("eth_getCode", (chain[-1],))]
        code = bytes.fromhex((text or "0x")[2:])
        following = None
        if (fixed := forwarded_to(code)) is not None:
            following = Implementation(f"0x{fixed.hex()}", "delegation" if code.startswith(DELEGATION_PREFIX) else "clone")
        elif code and not is_storage_read:
            # All delegated code uses the storage of the first address, so a second read would find the same implementation.
            is_storage_read = True
            following = yield from _stored(chain[0], code)
        if following is None or following.address in chain:
            break
        chain.append(following.address)
        found.append(following)
    return found


def forwarded_to(code: bytes) -> bytes | None:
    """Return the address that is hard-coded in an EIP-7702 delegation or in a clone, or None for other code.

    A clone starts by delegating to a constant address. Any immutable arguments follow its instructions.
    """
    if code.startswith(DELEGATION_PREFIX):
        return code[3:] if len(code) == 23 else None
    for offset, _, pushed in _instructions(code):
        if offset > _CLONE_HEAD_BYTES:
            break
        if len(pushed) in _CLONE_PUSH_BYTES and code.startswith(bytes((Op.GAS, Op.DELEGATECALL)), offset + 1 + len(pushed)):
            return pushed.rjust(20, b"\0")
    return None


def may_be_proxy(code: bytes) -> bool:
    """Return whether code is as short as a proxy's, and can delegate."""
    return len(code) <= _PROXY_CODE_BYTES and any(opcode == Op.DELEGATECALL for _, opcode, _ in _instructions(code))


def _stored(proxy: str, code: bytes) -> Generator[Sequence[Read], Results, Implementation | None]:
    """Return the implementation that `code` would find in the storage of `proxy`."""
    words = yield [Read("eth_getStorageAt", (proxy, f"0x{slot.hex()}")) for slot in (IMPLEMENTATION_SLOT, BEACON_SLOT)]
    stored, beacon = map(_address_in, words)
    if stored:
        return Implementation(stored, "erc1967")
    if beacon:
        (output,) = yield [_call(beacon, _IMPLEMENTATION_CALL)]
        if named := _address_in(output):
            return Implementation(named, "beacon")
    if _may_be_safe(code):
        words = yield [Read("eth_getStorageAt", (proxy, f"0x{0:064x}")), _call(proxy, _MASTER_COPY_CALL)]
        singleton, named = map(_address_in, words)
        if singleton and singleton == named:
            return Implementation(singleton, "safe")
    return None


def _may_be_safe(code: bytes) -> bool:
    """Return whether code knows `masterCopy()` and delegates. A factory of proxies often has that function too, but does not delegate."""
    return any(constant in code for constant in _MASTER_COPY_CONSTANTS) and may_be_proxy(code)


def _instructions(code: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield each instruction's offset, opcode and pushed bytes. Stop at INVALID, after which solc puts data."""
    offset = 0
    while offset < len(code) and code[offset] != Op.INVALID:
        size = code[offset] - Op.PUSH0 if Op.PUSH0 <= code[offset] <= Op.PUSH32 else 0
        yield offset, code[offset], code[offset + 1 : offset + 1 + size]
        offset += 1 + size


def _call(address: str, selector: str) -> Read:
    return Read("eth_call", ({"to": address, "data": selector, "gas": hex(GETTER_GAS_MAX)},))


def _address_in(word: str | None) -> str | None:
    """Return the address in the low bytes of a word, or None if that is zero or `word` is anything else."""
    found = _WORD.fullmatch((word or "").lower())
    return f"0x{found[1]}" if found and int(found[1], 16) else None

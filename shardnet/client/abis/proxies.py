"""Finds the contracts whose ABIs apply to an address: the contract deployed there and, if that is a proxy, its implementation."""

from __future__ import annotations

import re
from contextlib import suppress

from primitives.errors import UserError
from shardnet.client.abis.catalog import Abis, Owners
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.system import STANDARD
from shardnet.client.rpc import CallRefused, ShardClient

IMPLEMENTATION_SLOT = bytes.fromhex("360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")
BEACON_SLOT = bytes.fromhex("a3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50")
"""The storage slots in which a proxy keeps the address of its implementation, or of a beacon that knows it (ERC-1967)."""
PROXY_DEPTH_MAX = 4
PRECOMPILED_MAX = 0x1FF
"""Addresses up to this one are assumed to be precompiles. Calling one is valid although it has no code."""
_IMPLEMENTATION_CALL = "0x5c60da1b"
_FORWARDER = re.compile(rb"\xef\x01\x00(.{20})|.{0,64}\x73(.{20})\x5a\xf4.{0,64}", re.DOTALL)
"""An EIP-7702 delegation, or short code with PUSH20, GAS, DELEGATECALL, such as an ERC-1167 clone."""


def is_precompile(address: str) -> bool:
    """Return whether an address is in the range of precompiles. Address 0 is not: a call to it runs nothing."""
    return 0 < int(address, 16) <= PRECOMPILED_MAX


def forwarded_to(code: bytes) -> bytes | None:
    """Return the implementation's address if `code` is a proxy with that address hard-coded, otherwise None."""
    found = _FORWARDER.fullmatch(code)
    return None if found is None else found[1] or found[2]


class ContractFinder:
    """Identifies the contracts at a shard's addresses, using the state of one block. Addresses are hex strings."""

    def __init__(self, rpc: ShardClient, abis: Abis, block: str) -> None:
        self._rpc = rpc
        self._abis = abis
        self._block = block
        self._codes: dict[str, bytes | None] = {}
        self._implementations: dict[str, str | None] = {}

    def contract(self, address: str | None) -> Contract | None:
        """Return the contract that is deployed at an address, if it is known."""
        if address is None:
            return None
        account = bytes.fromhex(address[2:])
        return self._abis.identify(account) or self._abis.identify(account, self.code(address) or b"")

    def standard(self, address: str | None) -> str | None:
        """Return the standard of the adapter at an address, or None if the code there is not exactly an adapter's."""
        is_system = address is not None and self._abis.identify(bytes.fromhex(address[2:]))
        return self._abis.adapters.get(self.code(address) or b"") if address and not is_system else None

    def owners(self, address: str | None) -> list[Contract | None]:
        """Return the contract at an address, followed by its implementation contracts if it is a proxy, and then by their records."""
        return [*map(self.contract, self.addresses(address)), *self.records(address)]

    def record(self, address: str | None) -> Contract | None:
        """Return the node's verified record of the code at an address, if the contract is not known otherwise."""
        if address is None or self._abis.verified is None or self.contract(address):
            return None
        return self._abis.record(self._rpc.shard, bytes.fromhex(address[2:]), self.code(address) or b"")

    def records(self, address: str | None) -> list[Contract]:
        """Return the verified records of the contract at an address and of its implementations."""
        verified = self._abis.verified
        if address is None or verified is None or not verified.may_have_records or self._abis.identify(bytes.fromhex(address[2:])):
            return []
        return list(filter(None, map(self.record, self._chain(address))))

    def addresses(self, address: str | None) -> list[str]:
        """Return an address, followed by those of its implementations if it is a proxy."""
        return self._chain(address) if self._abis.contracts or address is None else [address]

    def _chain(self, address: str | None) -> list[str]:
        chain: list[str] = []
        while address is not None and address not in chain and len(chain) < PROXY_DEPTH_MAX:
            chain.append(address)
            code = self.code(address)
            if not code:
                break
            # All delegated code uses the storage of the first address.
            address = "0x" + fixed.hex() if (fixed := forwarded_to(code)) else self._stored_implementation(chain[0])
        return chain

    def code(self, address: str) -> bytes | None:
        """Return an account's code, or None if the account is a precompile or the node cannot provide the code."""
        if address not in self._codes:
            self._codes[address] = None
            if not is_precompile(address):
                with suppress(CallRefused):
                    self._codes[address] = bytes.fromhex(self._rpc.call("eth_getCode", address, self._block)[2:])
        return self._codes[address]

    def _stored_implementation(self, address: str) -> str | None:
        if address not in self._implementations:
            self._implementations[address] = None
            slots = [("eth_getStorageAt", (address, "0x" + slot.hex(), self._block)) for slot in (IMPLEMENTATION_SLOT, BEACON_SLOT)]
            with suppress(CallRefused, ValueError, TypeError):  # The node's answer may not be hex.
                stored, beacon = map(_address_in, self._rpc.batch(slots))
                if beacon and not stored:
                    stored = _address_in(self._rpc.call("eth_call", {"to": beacon, "data": _IMPLEMENTATION_CALL}, self._block))
                self._implementations[address] = stored
        return self._implementations[address]


def error_owners(rpc: ShardClient, abis: Abis, address: str | None, block: str, output: bytes) -> Owners:
    """Return the contracts whose ABIs decode the revert data of a call to `address`. A failed request must not hide that revert."""
    if len(output) >= 4 and ("error", output[:4]) not in STANDARD.entries:
        with suppress(UserError):
            return ContractFinder(rpc, abis, block).owners(address)
    return ()


def _address_in(word: str) -> str | None:
    return "0x" + word[-40:] if len(word) == 66 and int(word[-40:], 16) else None

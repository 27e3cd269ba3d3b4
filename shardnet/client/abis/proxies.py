"""Finds the contracts whose ABIs apply to an address: the contract deployed there and, if that is a proxy, its implementation."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from primitives.errors import UserError
from primitives.evm.proxies import Implementation, Read, Results, resolve
from shardnet.client.abis.catalog import Abis, Owners
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.system import STANDARD
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.sent.guard import handling

PRECOMPILED_MAX = 0x1FF
"""Addresses up to this one are assumed to be precompiles. Calling one is valid although it has no code."""


def is_precompile(address: str) -> bool:
    """Return whether an address is in the range of precompiles. Address 0 is not: a call to it runs nothing."""
    return 0 < int(address, 16) <= PRECOMPILED_MAX


class ContractFinder:
    """Identifies the contracts at a shard's addresses, using the state of one block. Addresses are hex strings."""

    def __init__(self, rpc: ShardClient, abis: Abis, block: str) -> None:
        self._rpc = rpc
        self._abis = abis
        self._block = block
        self._codes: dict[str, bytes | None] = {}
        self._behind: dict[str, list[Implementation]] = {}

    def contract(self, address: str | None) -> Contract | None:
        """Return the contract that is deployed at an address, if it is known."""
        if address is None:
            return None
        if known := self._identify(address):
            return known
        return self._abis.example if self._abis.is_example(self.code(address) or b"") and not self.record(address) else None

    def _identify(self, address: str) -> Contract | None:
        """Return the built-in contract or the artifact at an address, or None."""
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
        if address is None or self._abis.verified is None or self._identify(address):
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
        return self._chain(address) if self._abis.contracts or self._abis.example or address is None else [address]

    def is_safe(self, address: str) -> bool:
        """Return whether an address is a Safe's proxy."""
        return any(each.kind == "safe" for each in self._implementations(address))

    def _chain(self, address: str | None) -> list[str]:
        return [] if address is None else [address, *(each.address for each in self._implementations(address))]

    def _implementations(self, address: str) -> list[Implementation]:
        if address not in self._behind:
            # The resolver runs here, not in the node, because other chains lack shard_getImplementations.
            resolution = resolve(address)
            try:
                reads = next(resolution)
                while True:
                    reads = resolution.send(self._read(reads))
            except StopIteration as end:
                self._behind[address] = end.value
        return self._behind[address]

    def code(self, address: str) -> bytes | None:
        """Return an account's code, or None if the account is a precompile or the node cannot provide the code."""
        if address not in self._codes:
            self._codes[address] = None
            if not is_precompile(address):
                with suppress(CallRefused), handling(CallRefused):
                    self._codes[address] = bytes.fromhex(self._rpc.call("eth_getCode", address, self._block)[2:])
        return self._codes[address]

    def _read(self, reads: Sequence[Read]) -> Results:
        """Return the results of the resolver's reads. If the node refuses one, all are None."""
        if reads[0].method == "eth_getCode":
            return ["0x" + (self.code(str(read.arguments[0])) or b"").hex() for read in reads]
        with suppress(CallRefused), handling(CallRefused):
            results = self._rpc.batch([(read.method, (*read.arguments, self._block)) for read in reads])
            return [result if isinstance(result, str) else None for result in results]
        return [None] * len(reads)


def error_owners(rpc: ShardClient, abis: Abis, address: str | None, block: str, output: bytes) -> Owners:
    """Return the contracts whose ABIs decode the revert data of a call to `address`. A failed request must not hide that revert."""
    if len(output) >= 4 and ("error", output[:4]) not in STANDARD.entries:
        with suppress(UserError), handling(UserError):
            return ContractFinder(rpc, abis, block).owners(address)
    return ()

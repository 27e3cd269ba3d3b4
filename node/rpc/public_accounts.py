"""The public test accounts for which a node signs, so that the explorer can send without a wallet.

See docs/contributing/decisions/explorer.md.

Everybody knows these ten keys, so signing with them gives a client nothing that it could not do alone. This module reads no other key.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import trio
from coincurve import PrivateKey

from node.rpc.errors import SERVER, RpcError
from node.rpc.limits import TEST_SEND_WAIT_SECONDS_MAX
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import Busy
from primitives.genesis import Genesis

_ALTERNATIVE = "sign the transaction yourself, and use eth_sendRawTransaction"


@dataclass(frozen=True, slots=True)
class PublicAccount:
    """One of the ten test accounts whose keys are public."""

    index: int
    """The account's number, as in `shardnet send --from 0`."""
    address: bytes
    key: PrivateKey = field(repr=False)


class PublicAccounts:
    """The accounts that dev_sendTestTransaction can send from. All endpoints of a node share one instance."""

    def __init__(self, genesis: Genesis, faucet: bytes | None) -> None:
        """`faucet` is the address from which the node's faucet pays, or None if the faucet is off."""
        self._has_faucet = faucet is not None
        self.offered = _funded(genesis, faucet) if self._has_faucet and genesis.parameters.devnet else ()
        self._locks: dict[tuple[int, int], trio.Lock] = {}
        """One lock per shard and account number. Its holder takes the account's next nonce."""

    def require(self, address: bytes) -> PublicAccount:
        """Return the account with this address. Raise `RpcError` if the node does not sign for it."""
        if not self._has_faucet:
            raise RpcError(SERVER, f"this node does not sign for test accounts, because its faucet is turned off: {_ALTERNATIVE}")
        if not self.offered:
            raise RpcError(SERVER, f"this network's genesis does not fund the public test accounts: {_ALTERNATIVE}")
        for account in self.offered:
            if account.address == address:
                return account
        raise RpcError(SERVER, f"unknown account: 0x{address.hex()} is not among the testAccounts of shard_getNetwork: {_ALTERNATIVE}")

    @asynccontextmanager
    async def turn(self, shard: int, account: PublicAccount) -> AsyncIterator[None]:
        """Keep other requests from sending for this account on this shard. Raise `Busy` if the earlier requests take too long."""
        lock = self._locks.setdefault((shard, account.index), trio.Lock())
        with trio.move_on_after(TEST_SEND_WAIT_SECONDS_MAX) as waiting:
            await lock.acquire()
        if waiting.cancelled_caught:
            raise Busy("test_send_wait_seconds_max", "busy: this test account is still sending earlier transactions, try again")
        try:
            yield
        finally:
            lock.release()


def _funded(genesis: Genesis, faucet: bytes | None) -> tuple[PublicAccount, ...]:
    """Return the public test accounts that have coins at genesis. Omit the faucet's account, whose spending has limits of its own."""
    funded = {account.address for account in genesis.accounts if account.balance}
    found = []
    for index, account in enumerate(TEST_ACCOUNTS):
        address = bytes.fromhex(account.address[2:])
        if address in funded and address != faucet:
            found.append(PublicAccount(index, address, PrivateKey.from_hex(account.key[2:])))
    return tuple(found)

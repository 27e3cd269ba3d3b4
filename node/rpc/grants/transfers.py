"""Signs the faucet's transfers, and puts them into a shard's pool."""

from __future__ import annotations

import secrets
from dataclasses import dataclass

import trio
from coincurve import PrivateKey

from node.rpc.errors import SERVER, RpcError
from node.rpc.grants.access import FaucetShard, Transfer, Waiting
from node.rpc.limits import FAUCET_NONCE_TRIES_MAX
from primitives.dev_accounts import GRANT_WEI
from primitives.errors import InvalidTransaction, TransactionReason
from primitives.forks import ChainConfig
from primitives.hashing import keccak256
from shard.pool import PoolLimits
from shard.transactions.encoding import encode_signed

TIP_WEI = 10**9
"""Priority fee of faucet transfers, in wei per gas."""
HEADROOM_WEI = 10**12
"""Added to a transfer's fee cap, per gas. The client holds the transfer's hash, so a rising base fee must not call for a replacement."""
NONCE_TAKEN = (TransactionReason.NONCE_TOO_LOW, TransactionReason.REPLACEMENT_UNDERPRICED, TransactionReason.ALREADY_KNOWN)
_SALT_WEI_MAX = 2**32
_BASE_FEE_MULTIPLE = 2
_CONTRACT_GAS = 100_000
"""Gas limit of a faucet transfer to a contract, whose code runs when it receives the coins. This is at Osaka's prices."""


@dataclass(slots=True)
class Grant:
    """One payment to an address."""

    address: bytes
    transfer: Transfer | None = None
    """The only transaction that can still pay this grant, if there is one."""
    promised: Transfer | None = None
    """The transfer whose hash a client got before its block. The node must complete such a grant, even if no request waits for it."""
    is_for_contract: bool = False
    """True if the recipient was found to have code, which a pooled transaction may yet have to deploy."""
    has_failed: bool = False
    """True once a block is known to include `transfer` as a failure. The grant is not signed again."""

    @property
    def is_forwarded(self) -> bool:
        """True if the grant has a transfer that was signed while only peers ran the shard."""
        return self.transfer is not None and self.transfer.is_forwarded


class Payer:
    """The faucet's account on one shard."""

    def __init__(self, key: PrivateKey, chain: ChainConfig, why_empty: str) -> None:
        self.address = address_of(key)
        self._key = key
        self._chain = chain
        self._why_empty = why_empty
        self._lock = trio.Lock()

    async def send(self, shard: FaucetShard, grant: Grant, *, is_salted: bool) -> Transfer:
        """Pool and return a transfer for `grant`. Raise `RpcError` if the account is empty, or the pool's `InvalidTransaction`.

        A salted transfer has a random fee cap. Otherwise two nodes could sign the same transaction for two grants to one address.
        """
        gas = await self.gas_limit(shard, grant)
        salt = 1 + secrets.randbelow(_SALT_WEI_MAX) if is_salted else 0
        async with self._lock:
            balance = await shard.balance()
            for left in reversed(range(FAUCET_NONCE_TRIES_MAX)):
                # Record the transfer first, because a cancelled or failed submission may have reached the pool.
                grant.transfer = await self._sign(shard, grant.address, gas, balance, salt)
                try:
                    await shard.submit(grant.transfer.raw)
                    return grant.transfer
                except InvalidTransaction as error:
                    grant.transfer = None
                    # Other nodes and clients have the same key, and may have used this nonce.
                    if error.reason not in NONCE_TAKEN or left == 0:
                        raise
        raise AssertionError("unreachable: the retry loop ended without a result or an error")

    async def gas_limit(self, shard: FaucetShard, grant: Grant) -> int:
        """Return the gas limit of a transfer for `grant`."""
        has_code = grant.is_for_contract or await shard.has_code(grant.address)
        latest = await shard.latest_header()
        # Use the prices of the last fork that the shard has adopted or scheduled. That fork may begin while the transfer waits.
        prices = self._chain.fork_at(max([latest.timestamp, *self._chain.schedule.values()]), latest.version).prices
        return prices.enough_for(_CONTRACT_GAS) if has_code else prices.transfer_max

    async def _sign(self, shard: FaucetShard, to: bytes, gas: int, balance: int, salt: int) -> Transfer:
        pending_nonce = await shard.pending_nonce()
        height = shard.height()
        base_fee = shard.base_fee()
        stuck = next((each for each in await shard.waiting() if _is_stuck(each, base_fee)), None)
        nonce = pending_nonce if stuck is None else stuck.nonce
        tip = TIP_WEI if stuck is None else max(TIP_WEI, PoolLimits().replacement_fee(stuck.tip))
        price = _BASE_FEE_MULTIPLE * base_fee + tip + salt
        if balance < GRANT_WEI + gas * price:
            raise RpcError(SERVER, self._why_empty)
        if balance >= GRANT_WEI + gas * (price + HEADROOM_WEI):
            price += HEADROOM_WEI
        raw = encode_signed(
            self._key, chain_id=self._chain.chain_id, nonce=nonce, fee=price, tip=tip, gas=gas, to=to, value=GRANT_WEI, data=b""
        )
        return Transfer(raw, nonce, height, shard.is_remote)


def address_of(key: PrivateKey) -> bytes:
    """Return the address of a key's account."""
    return keccak256(key.public_key.format(compressed=False)[1:])[-20:]


def _is_stuck(waiting: Waiting, base_fee: int) -> bool:
    """Return whether a pending transaction's fee cap is below `base_fee`, so that it blocks all later nonces and should be replaced.

    A grant is never replaced, because its client may already have its hash.
    """
    is_grant = waiting.value == GRANT_WEI and waiting.fee_cap > HEADROOM_WEI
    return waiting.fee_cap < base_fee and not is_grant

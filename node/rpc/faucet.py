"""The devnet faucet. It sends real transactions from one account through the pool (docs/reference/json-rpc.md#dev_faucet)."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from pathlib import Path

import trio
from coincurve import PrivateKey
from eth_utils.address import to_checksum_address

from node.backend.interface import RpcObserver, ShardBackend
from node.executors.requests.reads import Account, Code, Header
from node.rpc.errors import BUSY, SERVER, RpcError, require_block
from node.rpc.limits import FAUCET_GRANTS_MAX, FAUCET_GRANTS_PER_ADDRESS_MAX, FAUCET_NONCE_TRIES_MAX, FAUCET_WINDOW_SECONDS, ITEMS_PER_TURN
from primitives.dev_accounts import FAUCET_ACCOUNT, GRANT_WEI
from primitives.errors import InvalidConfig, InvalidTransaction, TransactionReason
from primitives.forks import ChainConfig
from primitives.genesis import Genesis
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.prices import Prices
from primitives.support.texts import read_text
from shard.pool import PoolLimits
from shard.transactions import Transaction, read_transaction
from shard.transactions.encoding import encode_signed
from shard.views import small

TIP_WEI = 10**9
"""Priority fee of faucet transfers, in wei per gas."""
_BASE_FEE_MULTIPLE = 2
_CONTRACT_GAS = 100_000
"""Gas limit of a faucet transfer to a contract, whose code runs when it receives the coins. This is at Osaka's prices."""
PUBLIC_KEY = PrivateKey.from_hex(FAUCET_ACCOUNT.key[2:])
"""The faucet's secret key on networks without their own mnemonic. Everybody knows it."""
_NONCE_TAKEN = (TransactionReason.NONCE_TOO_LOW, TransactionReason.REPLACEMENT_UNDERPRICED, TransactionReason.ALREADY_KNOWN)


def load_faucet_key(is_on: bool, path: Path | None) -> PrivateKey | None:
    """Return the key for the settings `faucet` and `faucet_key`, or None if the faucet is off. Raise `InvalidConfig` for a bad file."""
    if not is_on or path is None:
        return PUBLIC_KEY if is_on else None
    try:
        secret = bytes.fromhex(read_text(path).strip().removeprefix("0x"))
        if len(secret) == len(PUBLIC_KEY.secret):
            return PrivateKey(secret)
    except OSError as error:
        raise InvalidConfig("faucet_key", f"{path} cannot be read ({error.strerror}): restore it, or set faucet = false") from error
    except ValueError:
        pass  # its message could quote the secret
    raise InvalidConfig("faucet_key", f"{path} is not a secret key (0x and 64 hex digits): restore it, or set faucet = false")


@dataclass(frozen=True, slots=True)
class Grant:
    """A faucet transfer that is in the pool but not yet in a block."""

    transaction_hash: bytes
    nonce: int


@dataclass(slots=True)
class Faucet:
    """Sends test coins at a limited rate. All endpoints of a node share one instance."""

    observe: RpcObserver
    genesis: Genesis
    key: PrivateKey | None = field(repr=False)
    """The key of the account that pays. None if the faucet is off."""
    _given: deque[tuple[float, bytes]] = field(default_factory=deque)
    """Time and recipient of each recent faucet transfer, oldest first, for rate limiting. It has at most `FAUCET_GRANTS_MAX` entries."""
    _locks: dict[int, trio.Lock] = field(default_factory=dict)
    """One lock per chain id, so that two concurrent faucet transfers never use the same nonce."""

    @property
    def payer(self) -> bytes | None:
        """The address of the account that pays, or None if the faucet is off."""
        return None if self.key is None else _address_of(self.key)

    async def give(self, shard: ShardBackend, chain: ChainConfig, address: bytes) -> Grant:
        """Send `GRANT_WEI` to `address`. Raise `RpcError` if off, rate-limited or empty, `InvalidTransaction` if the pool rejects it."""
        if self.key is None:
            raise RpcError(SERVER, "the faucet of this node is turned off: request coins from the network's operator")
        self._count(address)
        try:
            async with self._locks.setdefault(chain.chain_id, trio.Lock()):
                return await self._send(shard, chain, self.key, address)
        except Exception:
            # A cancelled request stays counted, because its transfer may have been sent.
            self._forget(address)
            raise

    async def _send(self, shard: ShardBackend, chain: ChainConfig, key: PrivateKey, address: bytes) -> Grant:
        chain_id = chain.chain_id
        payer = _address_of(key)
        account = await shard.request(Account("latest", payer))
        code = await shard.request(Code("latest", address))
        prices = await _highest_prices(shard, chain)
        gas = prices.enough_for(_CONTRACT_GAS) if code else prices.transfer_max
        for left in reversed(range(FAUCET_NONCE_TRIES_MAX)):
            pending_nonce = await shard.pending_nonce(payer)
            base_fee = shard.heads().next_base_fee
            stuck = await _stuck(shard, payer, base_fee)
            nonce = pending_nonce if stuck is None else stuck.nonce
            tip = TIP_WEI if stuck is None else max(TIP_WEI, PoolLimits().replacement_fee(stuck.max_priority_fee_per_gas))
            price = _BASE_FEE_MULTIPLE * base_fee + tip
            if account is None or small(account.balance) < GRANT_WEI + gas * price:
                raise RpcError(SERVER, self._why_empty(payer))
            raw = encode_signed(key, chain_id=chain_id, nonce=nonce, fee=price, tip=tip, gas=gas, to=address, value=GRANT_WEI, data=b"")
            try:
                return Grant(await shard.submit(raw), nonce)
            except InvalidTransaction as error:
                # Other nodes and clients have the same key, and may have used this nonce.
                if error.reason not in _NONCE_TAKEN or left == 0:
                    raise
        raise AssertionError("unreachable: the retry loop ended without a result or an error")

    def _why_empty(self, payer: bytes) -> str:
        if self.key is PUBLIC_KEY and all(account.address != payer for account in self.genesis.accounts):
            return "the faucet is empty on this shard, because this node lacks the network's faucet_key: use a node that has it"
        return f"the faucet is empty on this shard: send coins to {to_checksum_address(payer)}, or use a test account"

    def _count(self, address: bytes) -> None:
        now = trio.current_time()
        while self._given and self._given[0][0] <= now - FAUCET_WINDOW_SECONDS:
            self._given.popleft()
        if len(self._given) >= FAUCET_GRANTS_MAX:
            self.observe.limit_hit("faucet_grants_max")
            raise RpcError(
                BUSY, f"busy: the faucet reached its limit of {FAUCET_GRANTS_MAX} requests per {FAUCET_WINDOW_SECONDS:g} s, try again later"
            )
        if sum(given == address for _, given in self._given) >= FAUCET_GRANTS_PER_ADDRESS_MAX:
            self.observe.limit_hit("faucet_grants_per_address_max")
            rate = f"{FAUCET_GRANTS_PER_ADDRESS_MAX} faucet requests per {FAUCET_WINDOW_SECONDS:g} s"
            raise RpcError(BUSY, f"busy: this recipient reached its limit of {rate}, try again later")
        self._given.append((now, address))

    def _forget(self, address: bytes) -> None:
        """Stop counting the latest faucet transfer to `address` against the rate limit, because that transfer failed."""
        for i in reversed(range(len(self._given))):
            if self._given[i][1] == address:
                del self._given[i]
                return


async def _highest_prices(shard: ShardBackend, chain: ChainConfig) -> Prices:
    """Return the prices of the last fork that the shard has adopted or scheduled. That fork may begin while a transfer waits."""
    latest = ShardHeader.decode(require_block(await shard.request(Header(shard.heads().latest.number))))
    return chain.fork_at(max([latest.timestamp, *chain.schedule.values()]), latest.version).prices


def _address_of(key: PrivateKey) -> bytes:
    return keccak256(key.public_key.format(compressed=False)[1:])[-20:]


async def _stuck(shard: ShardBackend, payer: bytes, base_fee: int) -> Transaction | None:
    """Return the faucet's first pending transaction whose fee cap is below `base_fee`. Such a transaction blocks all later nonces."""
    waiting = shard.pool_content(payer).pending.get(payer, {})
    for i, nonce in enumerate(sorted(waiting)):
        if i % ITEMS_PER_TURN == ITEMS_PER_TURN - 1:
            await trio.lowlevel.checkpoint()
        transaction = read_transaction(waiting[nonce].raw)
        if transaction.max_fee_per_gas < base_fee:
            return transaction
    return None

"""The devnet faucet. It sends real transactions from one account through the pool (docs/reference/json-rpc.md#dev_faucet)."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import trio
from coincurve import PrivateKey
from eth_utils.address import to_checksum_address

from node.backend.call_gate import CallGate
from node.backend.controls_interface import Mining
from node.backend.interface import NetworkBackend, RpcObserver
from node.rpc.errors import BUSY, NOT_MINED, SERVER, RpcError
from node.rpc.grants.access import LostTrackError, Transfer
from node.rpc.grants.local import LocalShard
from node.rpc.grants.promises import Promises
from node.rpc.grants.recipients import RecipientCheck, require_success
from node.rpc.grants.remote import RemoteShard
from node.rpc.grants.retries import OpenGrants
from node.rpc.grants.transfers import Grant, Payer, address_of
from node.rpc.grants.waiting import GrantWaiter
from node.rpc.limits import FAUCET_GRANTS_MAX, FAUCET_GRANTS_PER_ADDRESS_MAX, FAUCET_WAIT_SECONDS_MAX, FAUCET_WINDOW_SECONDS
from node.rpc.remote_shards import RemoteShards
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import Interrupted, InvalidConfig, InvalidControl, InvalidQuery, Unavailable
from primitives.genesis import Genesis
from primitives.support.texts import read_text

PUBLIC_KEY = PrivateKey.from_hex(FAUCET_ACCOUNT.key[2:])
"""The faucet's secret key on networks without their own mnemonic. Everybody knows it."""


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


def _is_held(backend: NetworkBackend) -> bool:
    """Return whether transactions wait in the pool for manual or interval mining."""
    try:
        return backend.controls.mining is Mining.HELD
    except InvalidControl:
        return False


@dataclass(frozen=True, slots=True)
class _ShardFaucet:
    payer: Payer
    waiter: GrantWaiter
    open_grants: OpenGrants


@dataclass(slots=True)
class Faucet:
    """Sends test coins at a limited rate. All endpoints of a node share one instance."""

    observe: RpcObserver
    genesis: Genesis
    key: PrivateKey | None = field(repr=False)
    """The key of the account that pays. None if the faucet is off."""
    remote: RemoteShards | None = None
    """Access to the shards that this node does not run. Peers get only reads and signed transactions."""
    _given: deque[tuple[float, bytes]] = field(default_factory=deque)
    """Time and recipient of each recent faucet transfer, oldest first, for rate limiting. It has at most `FAUCET_GRANTS_MAX` entries."""
    _shards: dict[int, _ShardFaucet] = field(default_factory=dict)
    promises: Promises = field(init=False)
    """The grants that the node completes after their response. The server runs it."""
    _recipients: RecipientCheck = field(init=False)

    def __post_init__(self) -> None:
        self.promises = Promises(self.observe)
        self._recipients = RecipientCheck(self.observe)

    @property
    def payer(self) -> bytes | None:
        """The address of the account that pays, or None if the faucet is off."""
        return None if self.key is None else address_of(self.key)

    async def give(
        self, backend: NetworkBackend, number: int, address: bytes, next_head: Callable[[int], trio.Event], gate: CallGate
    ) -> Transfer:
        """Pay a grant to `address` on shard `number`, and return its transfer. While other nodes build blocks, wait until it is mined.

        Raise `RpcError` if the faucet is off, rate-limited or empty, the recipient rejects the coins, or the wait times out.
        Raise `InvalidTransaction` for the pool.
        """
        if self.remote is None and backend.shard(number) is None:
            raise RpcError(SERVER, f"shard {number} is not hosted by this node: use a node that hosts it")
        if self.key is None:
            raise RpcError(SERVER, "the faucet of this node is turned off: request coins from the network's operator")
        if number not in self._shards:
            payer = Payer(self.key, self.genesis.parameters.chain_config(number), self._why_empty(address_of(self.key)))
            remote = None if self.remote is None else RemoteShard(self.remote, backend, number, payer.address, self.observe)
            waiter = GrantWaiter(backend, number, payer, next_head, gate, remote, self.observe)
            self._shards[number] = _ShardFaucet(payer, waiter, OpenGrants(gate))
        faucet = self._shards[number]
        shard = faucet.waiter.shard()
        if isinstance(shard, LocalShard) and backend.runs_all_validators():
            return await self._give_at_once(faucet.payer, shard, address, is_held=_is_held(backend))
        with trio.move_on_after(FAUCET_WAIT_SECONDS_MAX):
            return await self._give_and_wait(faucet, address)
        self.observe.limit_hit("faucet_wait_seconds_max")
        raise RpcError(
            NOT_MINED, f"the grant is in no block after {FAUCET_WAIT_SECONDS_MAX:g} s: repeat the request at this node to wait longer"
        )

    async def _give_at_once(self, payer: Payer, shard: LocalShard, address: bytes, *, is_held: bool) -> Transfer:
        self._count(address)
        grant = Grant(address)
        try:
            grant.is_for_contract = is_held and await shard.will_have_code(address)
            await self._recipients.require_acceptance(shard, payer, grant)
            transfer = await payer.send(shard, grant, is_salted=False)
        except Exception:
            # A cancelled request stays counted, because its transfer may have been sent.
            self._forget(address)
            raise
        # With automine, the transfer is in a block already. A failed read must not hide the hash, or the client would be paid again.
        with suppress(Interrupted, InvalidQuery, Unavailable):
            grant.has_failed = await shard.has_failed(transfer)
        require_success(grant)
        return transfer

    async def _give_and_wait(self, faucet: _ShardFaucet, address: bytes) -> Transfer:
        await faucet.open_grants.wait_for_overdue(address)
        shard = faucet.waiter.shard()
        resumed = await faucet.open_grants.resume(address, shard) or await self.promises.take_over(faucet.waiter, address)
        if resumed is None:
            self._count(address)
        grant = resumed or Grant(address)
        try:
            with faucet.open_grants.running(grant):
                if resumed is None:
                    await self._recipients.require_acceptance(shard, faucet.payer, grant)
                transfer = await faucet.waiter.pay(grant, partial(self.promises.add, faucet.waiter, address))
        except BaseException as error:
            if grant.promised is not None and not isinstance(error, LostTrackError):
                self.promises.follow(faucet.waiter, grant)
            elif resumed is None and grant.transfer is None and isinstance(error, Exception):
                self._forget(address)
            raise
        require_success(grant)
        return transfer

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

"""Plans the transactions of a load run. The same workload gives the same bytes on any network."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, StrEnum

import coincurve

from benchmarks.load.pools import Pool
from primitives.hashing import keccak256
from primitives.prices import OSAKA_PRICES, Prices

TIP_WEI = 10**9
MAX_FEE_WEI = 10**12
"""Maximum fee per gas. The base fee starts at 1 gwei and rises by an eighth per full block, so this lasts for 58 full blocks."""
SENDERS_MAX = 1_000
"""Maximum number of senders per shard. One account funds them all, and the pool holds 2,048 transactions per account."""


class Kind(StrEnum):
    """The type of transaction that a workload sends within a shard. Cross-shard transfers are configured separately."""

    TRANSFER = "transfer"
    ERC20 = "erc20"
    MIX = "mix"
    """Alternating coin transfers and ERC-20 transfers."""
    SWAP = "swap"


class Action(Enum):
    """The type of one transaction. The enum value is its gas limit under Osaka."""

    TRANSFER = 21_000
    ERC20 = 60_000
    CROSSING = 150_000
    """A coin transfer to another shard."""
    SWAP = 300_000


@dataclass(frozen=True, slots=True)
class Planned:
    """A transaction of the workload before it is signed."""

    sender: int
    nonce: int
    action: Action
    receiver: int
    """Number of the receiving account, for `Workload.address`."""
    to_shard: int


@dataclass(frozen=True, slots=True)
class Workload:
    """The transactions of a load run. All shards have the same senders, and their transaction counts differ by at most one."""

    kind: Kind
    transactions: int
    """Total number of transactions on all shards."""
    shards: int
    senders: int
    """Number of sending accounts on each shard."""
    cross_percent: int
    """Percentage of the transactions that send coins to another shard."""
    chain_id: int
    """Chain id of shard 0. Shard s has this id plus s."""
    seed: bytes
    """Seed from which the senders' keys and the new receivers are derived. A second run on the same network needs a new one."""
    pool: Pool | None = None
    """The pool that the swaps use, or None if the workload has no swaps."""
    prices: Prices = OSAKA_PRICES
    """The prices of the network's hard fork."""
    has_new_receivers: bool = False
    """True if each transfer pays an address of its own, so that the state grows. Otherwise the senders pay each other."""

    def gas_of(self, action: Action) -> int:
        """Return the gas limit of an action. A transfer to an account that exists costs the same under every fork."""
        if action is not Action.TRANSFER:
            return self.prices.enough_for(action.value)
        return self.prices.transfer_max if self.has_new_receivers else action.value

    @property
    def can_revert(self) -> bool:
        """Whether a mined transaction can have failed. A local transfer runs no code, so it can only run out of state gas."""
        return self.kind is not Kind.TRANSFER or self.cross_percent > 0 or self.prices.has_state_gas

    def address(self, account: int) -> bytes:
        """Return the address of an account. The senders have the first numbers. The others are new receivers, which have no key."""
        if account < self.senders:
            return address_of(self.key(account))
        return keccak256(b"new receiver" + self.seed + account.to_bytes(4, "big"))[12:]

    def key(self, sender: int) -> coincurve.PrivateKey:
        """Return the secret key of sender number `sender`. Pass the number of senders to get the key that deploys the contracts."""
        return coincurve.PrivateKey(keccak256(b"shardnet.load" + self.seed + sender.to_bytes(4, "big")))

    def count(self, shard: int) -> int:
        """Return the number of transactions sent to a shard."""
        return self.transactions // self.shards + (shard < self.transactions % self.shards)

    def count_of(self, sender: int, shard: int) -> int:
        """Return the number of transactions that one sender sends on a shard."""
        full, rest = divmod(self.count(shard), self.senders)
        return full + ((sender - full) % self.senders < rest)

    def planned(self, shard: int) -> Iterator[Planned]:
        """Yield a shard's transactions in sending order. Senders take turns in rotating order, so each sends every transaction type."""
        actions = self.actions
        crossings = 0
        for number in range(self.count(shard)):
            nonce, place = divmod(number, self.senders)
            sender = (place + nonce) % self.senders
            receiver = self.senders + number if self.has_new_receivers else (sender + 1 + nonce % (self.senders - 1)) % self.senders
            if (number + 1) * self.cross_percent // 100 > number * self.cross_percent // 100:
                to_shard = (shard + 1 + crossings % (self.shards - 1)) % self.shards
                crossings += 1
                yield Planned(sender, nonce, Action.CROSSING, receiver, to_shard)
            else:
                yield Planned(sender, nonce, actions[number % len(actions)], receiver, shard)

    @property
    def actions(self) -> tuple[Action, ...]:
        """The transaction types that the workload cycles through, apart from cross-shard transfers."""
        return (Action.TRANSFER, Action.ERC20) if self.kind is Kind.MIX else (Action[self.kind.name],)


def address_of(key: coincurve.PrivateKey) -> bytes:
    """Return the account address of a secret key."""
    return keccak256(key.public_key.format(compressed=False)[1:])[12:]

"""The wallets of a congested workload, which sign many transactions at once and resend them until they are final."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from random import Random

from shardnet.simulator.congestion.loads import RECIPIENT, Payment
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.workload import Arrival, User, sign
from shardnet.simulator.world import WALLET_RESEND_MS, World

SENDERS = 8
"""Number of accounts that `Senders` needs at the start of `World.wallets`."""


class Senders:
    """Submits payments from `World.wallets`, and records the balances that they must cause."""

    def __init__(self, world: World, rng: Random) -> None:
        self._world = world
        self._rng = rng
        self._signed: dict[tuple[int, User], list[bytes]] = {}
        """The transactions of each (shard, sender), in the order of their nonces."""
        self._paid_wei = Counter[int]()
        world.at(WALLET_RESEND_MS, self._resend)

    def send(self, payments: Sequence[Payment]) -> None:
        """Sign each payment with a random wallet, and submit all of them now."""
        parameters = self._world.genesis.parameters
        before = {account: len(signed) for account, signed in self._signed.items()}
        for payment in payments:
            user = self._rng.choice(self._world.wallets[:SENDERS])
            signed = self._signed.setdefault((payment.shard, user), [])
            gas = payment.gas * self._world.gas_factor
            signed.append(sign(user, parameters, payment.shard, payment.to, payment.wei, payment.data, len(signed), gas))
            self._paid_wei[payment.paid_shard] += payment.paid_wei
        for shard, user in self._signed:
            if hosts := self._hosts(shard):
                self._submit(self._rng.choice(hosts), shard, user, before.get((shard, user), 0))

    def have_arrived(self) -> bool:
        """Return whether `RECIPIENT` has exactly the wei of all payments so far, on some honest node of each shard."""
        return all(
            any(node.executors[shard].account(RECIPIENT)[1] == wei for node in self._hosts(shard)) for shard, wei in self._paid_wei.items()
        )

    def arrivals(self) -> list[Arrival]:
        """Return the balances that all nodes must show at the end of the run."""
        return [Arrival(shard, RECIPIENT, wei, wei) for shard, wei in self._paid_wei.items()]

    def are_mined(self) -> bool:
        """Return whether each transaction so far is in a final block of some honest node."""
        return all(
            any(node.executors[shard].account(user.address)[0] == len(signed) for node in self._hosts(shard))
            for (shard, user), signed in self._signed.items()
        )

    def _resend(self) -> None:
        """Offer every node the transactions that it has not mined. Repeat for ever, because a forced handover can void a block."""
        for shard, user in self._signed:
            for node in self._hosts(shard):
                self._submit(node, shard, user, node.executors[shard].account(user.address)[0])
        self._world.at(self._world.now_ms + WALLET_RESEND_MS, self._resend)

    def _submit(self, node: SimulatedNode, shard: int, user: User, first_nonce: int) -> None:
        for raw in self._signed[shard, user][first_nonce:]:
            node.submit(shard, raw, is_local=True)

    def _hosts(self, shard: int) -> list[SimulatedNode]:
        return [node for node in self._world.honest if node.is_alive and shard in node.executors]

"""Delegates and undelegates for a scenario's actors through the Staking contract, and totals what they paid and got back."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from primitives.api.staking import Delegation, DelegationTicket
from primitives.economy import BP
from shard.contracts import STAKING_CONTRACT
from shardnet.apps.scenarios.epochs import STAKING_ADDRESS
from shardnet.apps.scenarios.progress import Progress
from shardnet.apps.scenarios.stage import Actor, Order, Stage
from shardnet.client.api.beacon import get_head
from shardnet.client.api.parameters import get_economy_parameters
from shardnet.client.api.staking import get_delegations

GAS = 400_000
"""Gas limit of a Staking call, low enough that several fit into a small block."""
NEW_SLOTS = 7
"""The most storage slots that a Staking call creates, in Staking and in Outbox."""
TRAVEL_EPOCHS = 8
"""Epochs allowed for a request to reach the beacon chain, and for its result to return."""


class Delegators:
    """A group of scenario actors that delegate stake. Each sends its stake from its own shard to one validator."""

    def __init__(self, stage: Stage, choices: dict[Actor, int]) -> None:
        self._stage = stage
        self._choices = choices
        self._heights = {chain.shard: int(chain.ask("eth_blockNumber"), 16) for chain in stage.chains}

    def delegate(self, value: int) -> None:
        """Delegate `value` wei from every actor, and wait until all have their shares."""
        self._call((actor, "delegate", (validator,), value) for actor, validator in self._choices.items())
        self.settle(self._choices)

    def leave(self, actors: Iterable[Actor]) -> None:
        """Undelegate all shares of `actors`. The coins are released later."""
        shares = [(actor, self._shares(actor)) for actor in actors]
        self._call((actor, "undelegate", (self._choices[actor], owned), 0) for actor, owned in shares)

    def settle(self, actors: Iterable[Actor]) -> None:
        """Finish the actors' pending delegations and undelegations: wait for the beacon chain, then claim the shares or coins.

        Raise NotPlayed if the beacon chain stalls, or if a result is overdue.
        """
        waiting = list(actors)
        progress = Progress(self._stage.seconds_max)
        last = self._epoch() + self._epochs_max()
        while waiting:
            deadline = progress.deadline(min(self._epoch(), last))
            tickets = {actor: self._tickets(actor) for actor in waiting}
            ready = [(actor, ticket) for actor in waiting for ticket in tickets[actor] if ticket.ready]
            self._call((actor, "settle", (ticket.order, self._choices[actor], actor.address), 0) for actor, ticket in ready)
            waiting = [actor for actor in waiting if any(not ticket.ready for ticket in tickets[actor])]
            if waiting:
                self._stage.chain(waiting[0].home).pause(deadline, "waits for the beacon chain")

    def _epoch(self) -> int:
        return get_head(self._stage.chains[0].rpc).epoch

    def _epochs_max(self) -> int:
        """Return the epochs after which a request is overdue. They allow for twice the network's whole stake in the unbonding queue."""
        economy = get_economy_parameters(self._stage.chains[0].rpc)
        return TRAVEL_EPOCHS + economy.unbonding + 2 * BP // economy.churn_bp

    def flows(self) -> dict[Actor, tuple[int, int]]:
        """Return the wei that each actor delegated and got back, according to the Staking contract's events."""
        found = {}
        for actor in self._choices:
            account = "0x" + bytes.fromhex(actor.address[2:]).rjust(32, b"\0").hex()
            found[actor] = (self._sum("Delegated", account, actor), self._sum("Settled", account, actor))
        return found

    def _sum(self, event: str, account: str, actor: Actor) -> int:
        chain = self._stage.chain(actor.home)
        topics = ["0x" + STAKING_CONTRACT.topics[event].hex(), account]
        logs = chain.logs(STAKING_ADDRESS, topics, self._heights[chain.shard])
        # The amount is the last word of both events.
        return sum(int(log["data"][-64:], 16) for log in logs)

    def _shares(self, actor: Actor) -> int:
        delegation = self._delegation(actor)
        return 0 if delegation is None else delegation.shares

    def _tickets(self, actor: Actor) -> list[DelegationTicket]:
        delegation = self._delegation(actor)
        return [] if delegation is None else delegation.tickets

    def _delegation(self, actor: Actor) -> Delegation | None:
        delegations = get_delegations(self._stage.chains[0].rpc, actor.address)
        return next((each for each in delegations if each.validator == self._choices[actor]), None)

    def _call(self, calls: Iterable[tuple[Actor, str, tuple[object, ...], int]]) -> None:
        self._stage.together(self._orders(calls))

    def _orders(self, calls: Iterable[tuple[Actor, str, tuple[object, ...], int]]) -> Iterator[Order]:
        for actor, method, arguments, value in calls:
            data = STAKING_CONTRACT.encode_call(method, *arguments)
            yield Order(
                actor=actor,
                shard=actor.home,
                to=STAKING_ADDRESS,
                value=value,
                data=data,
                words=f"{method} by {actor.name}",
                gas=GAS,
                new_slots=NEW_SLOTS,
            )

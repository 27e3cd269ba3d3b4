"""Reads an account's unsettled delegations and undelegations ("tickets") from the Staking contract's storage, however old they are."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Any, NamedTuple

from primitives.api.forms import Quantity, to_json
from primitives.api.staking import Delegation
from primitives.economy import STAKING
from shard.contracts import STAKING_CONTRACT
from shard.tickets import Ticket, decode_position, has_result, staking_slot
from shardnet.client.api.network import get_shard_count
from shardnet.client.api.reading import parse
from shardnet.client.logs import read_logs
from shardnet.client.rpc import Client, ShardClient

Json = dict[str, Any]
_STAKING = "0x" + STAKING.hex()


class Tickets:
    """Reads one account's unsettled delegation and undelegation requests (tickets) on one shard."""

    def __init__(self, client: Client, shard: int, account: str) -> None:
        self._rpc = ShardClient(client, shard)
        self._account = bytes.fromhex(account[2:])

    def claims(self) -> int:
        """Count what Staking holds for the account: one per unsettled request, and one per validator in which it has shares."""
        return self._word("claimsOf", self._account)

    def position(self, validator: int) -> tuple[int, int]:
        """Return how many shares this account has in a validator, and the number of its latest staking request to that validator."""
        return decode_position(self._word("positions", validator, self._account))

    def ticket(self, validator: int, order: int) -> Ticket:
        return Ticket.decode(self._word("tickets", order, validator, self._account))

    def ready_part(self, validator: int, order: int) -> Ticket:
        """Return the claimable amounts of staking request number `order`. An amount is 0 until the beacon chain has processed it."""
        delegated, undelegated, previous = self.ticket(validator, order)
        return Ticket(
            delegated if delegated and has_result(self._word("joining", order, validator)) else 0,
            undelegated if undelegated and has_result(self._word("leaving", order, validator)) else 0,
            previous,
        )

    def unsettled(self, validator: int) -> Iterator[tuple[int, Ticket]]:
        """Yield the account's unsettled staking requests to `validator`, newest first, as (request number, request) pairs."""
        shares, order = self.position(validator)
        left = self.claims() - bool(shares)
        while order and left:
            ticket = self.ticket(validator, order)
            if ticket.is_open:
                left -= 1
                yield order, ticket
            order = ticket.previous

    def validators(self) -> Iterator[int]:
        """Yield the validator of each of the account's delegations, newest first, according to the logs that the node still has."""
        topics = ["0x" + STAKING_CONTRACT.topics["Delegated"].hex(), "0x" + self._account.rjust(32, b"\0").hex()]
        head = int(self._rpc.call("eth_blockNumber"), 16)
        for log in read_logs(self._rpc, _STAKING, topics, 0, head, newest_first=True, skips_missing=True):
            yield int(log["topics"][2], 16)

    def _word(self, variable: str, *keys: int | bytes) -> int:
        return int(self._rpc.call("eth_getStorageAt", _STAKING, hex(staking_slot(variable, *keys)), "latest"), 16)


class FoundDelegations(NamedTuple):
    """An account's delegations on all shards, with their unsettled requests."""

    delegations: list[Delegation]
    raw: list[Json]
    """The same delegations as JSON. Those that the node listed keep any fields that a newer node has added."""
    missing: dict[int, int]
    """The number of delegations or requests that could not be found, by shard."""


def all_delegations(client: Client, account: str) -> FoundDelegations:
    """Return an account's delegations, sorted by shard and validator.

    `beacon_getDelegations` can omit requests. The Staking contract counts them all, so its storage is searched if some are missing.
    """
    shards = [Tickets(client, shard, account) for shard in range(get_shard_count(client))]
    before = [tickets.claims() for tickets in shards]
    result = client.call("beacon_getDelegations", account)
    listed = parse("beacon_getDelegations", result, list[Delegation])
    found = FoundDelegations(delegations=[], raw=[], missing={})
    for shard, tickets in enumerate(shards):
        entries: dict[int, Delegation] = {entry.validator: entry for entry in listed if entry.shard == shard}
        raw = {entry.validator: as_sent for entry, as_sent in zip(listed, result, strict=True) if entry.shard == shard}
        if _claims(entries) < before[shard]:
            _add_unlisted(tickets, shard, entries)
            raw = {entry.validator: raw.get(entry.validator, {}) | to_json(entry) for entry in entries.values()}
            if (count := min(before[shard], tickets.claims()) - _claims(entries)) > 0:
                found.missing[shard] = count
        for _, entry in sorted(entries.items()):
            if entry.shares or entry.tickets:
                found.delegations.append(entry)
                found.raw.append(raw[entry.validator])
    return found


def _add_unlisted(tickets: Tickets, shard: int, entries: dict[int, Delegation]) -> None:
    """Add the unsettled requests in the contract's storage to `entries`. The search of the logs ends once every claim is found."""
    seen = set[int]()
    for validator in chain(list(entries), tickets.validators()):
        if validator in seen:
            continue
        seen.add(validator)
        blank = Delegation(Quantity(shard), Quantity(validator), shares=Quantity(0), value=Quantity(0), tickets=[])
        entries.setdefault(validator, blank).tickets = [
            ticket.to_record(order, tickets.ready_part(validator, order).is_open) for order, ticket in tickets.unsettled(validator)
        ]
        if seen >= entries.keys() and _claims(entries) >= tickets.claims():
            return


def _claims(entries: dict[int, Delegation]) -> int:
    """Count delegations as `Tickets.claims` does: one for each that has shares, and one for each unsettled request."""
    with_shares = [entry for entry in entries.values() if entry.shares]
    return len(with_shares) + sum(len(entry.tickets) for entry in entries.values())

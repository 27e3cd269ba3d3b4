"""Sends and tracks the requests of `shardnet stake` and `shardnet gov`: Staking contract calls, and messages signed by a validator."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from primitives.api.staking import Delegation, Stakes, ValidatorStake
from primitives.economy import COIN, STAKING
from primitives.errors import InvalidConfig, UserError
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.client.api.network import get_shard_count
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.staking import get_stakes, get_staking_outcome, send_operation
from shardnet.client.format import coins_text, with_checksum
from shardnet.client.idle_chains import end_epoch_if_idle
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import Client
from shardnet.client.sender import POLL_SECONDS, NotCompleted
from shardnet.client.sent.guard import waiting_until
from shardnet.client.staking.limits import advise_deposit, check_reduction
from shardnet.client.tracker import ADVICE, Step, TransactionRequest, TransactionTracker

if TYPE_CHECKING:
    from shardnet.client.staking.tickets import Tickets

Found = TypeVar("Found")
REFUSALS = {
    "fee_short": "it did not pay the fee of a call: attach more coins",
    "known_key": "this key is registered already: use another",
    "bad_proof": "the key did not sign for this owner and shard",
    "commission_too_high": "the commission is too high: choose a lower one",
    "registry_full": "the limit of 1,024 validators is reached",
    "not_the_owner": "this account does not own the validator: sign with its owner's key",
    "has_left": "the validator has left or was slashed, or is the last one",
    "needs_the_key": "the validator's own key has to sign that: use shardnet stake leave without --from",
    "refused": "another operation changed the validator first: check the validator with shardnet stake list",
}


def require_shard(client: Client, shard: int) -> None:
    """Raise UserError if the network lacks a shard. Unlike `check_shards`, this keeps the staking commands' exit code 1."""
    if shard and shard >= (count := get_shard_count(client)):
        raise UserError(f"there is no shard {shard}, this network has shards 0 to {count - 1}")


class StakingClient:
    """Sends staking operations from one shard and waits for the beacon chain to process them."""

    def __init__(self, client: Client, shard: int, timeout_seconds: float) -> None:
        self.client = client
        self.shard = shard
        self._timeout_seconds = timeout_seconds

    @property
    def call_fee(self) -> int:
        """The fee in wei that a validator's owner pays for each staking request, such as a deposit or a top-up."""
        return self.stakes().call_fee

    def stakes(self) -> Stakes:
        """Return the validators' stakes and the current limits of staking."""
        return get_stakes(self.client)

    def call(self, key: str, method: str, *arguments: object, value: int = 0) -> Iterator[Step]:
        """Call a method of the Staking contract, and yield the transaction's progress until it is included in a block."""
        return self.tracker(key, method, *arguments, value=value).steps()

    def tracker(self, key: str, method: str, *arguments: object, value: int = 0) -> TransactionTracker:
        """Return the tracker of a call to the Staking contract. Nothing is sent until its steps run."""
        from shard.contracts import STAKING_CONTRACT

        through = SourceTransaction(STAKING, value, STAKING_CONTRACT.encode_call(method, *arguments))
        wanted = TransactionRequest(
            key=key, to="0x" + STAKING.hex(), value=value, shard=self.shard, to_shard=self.shard, data=b"", wait="included", through=through
        )
        return TransactionTracker(self.client, wanted, self._timeout_seconds)

    def validator(self, index: int) -> ValidatorStake:
        """Return a validator's stake and status. Raise `InvalidConfig` if there is no such validator."""
        known = self.stakes().validators
        if index >= len(known):
            raise InvalidConfig("--validator", f"there is no validator {index}: see `shardnet stake list`")
        return known[index]

    def require_active(self, index: int) -> None:
        """Raise `InvalidConfig` if the validator is leaving or slashed, because the beacon chain would refund new stake."""
        found = self.validator(index)
        if found.leaving or found.slashed:
            raise InvalidConfig("--validator", f"validator {index} has left or was slashed: see `shardnet stake list` for others")

    def settle_newest(self, key: str, account: str, validator: int, part: str) -> Iterator[Step]:
        """Wait for the account's latest request to `validator`. Then claim its shares (`part` "delegated") or coins ("undelegated")."""
        yield from self._settle(key, account, validator, self.tickets(account).position(validator)[1], (part,))

    def settle_all(self, key: str, account: str, validator: int) -> Iterator[Step]:
        """Claim the shares or coins from all of an account's staking requests to one validator. Raise `UserError` if none exist."""
        tickets = self.tickets(account)
        found = [
            (not tickets.ready_part(validator, order).is_open, bool(one.undelegated), order) for order, one in tickets.unsettled(validator)
        ]
        if not found:
            raise UserError(f"{account} has no unsettled staking requests to validator {validator} on shard {self.shard}")
        for *_, order in sorted(found):
            yield from self._settle(key, account, validator, order, ("delegated", "undelegated"))

    def settle_command(self, validator: int) -> str:
        """Return the command line that finishes an account's delegations and undelegations with a validator."""
        return self.client.place.command(f"stake settle --from KEY --validator {validator} --shard {self.shard}")

    def tickets(self, account: str) -> Tickets:
        """Return a reader for an account's unsettled delegations and undelegations on this shard."""
        from shardnet.client.staking.tickets import Tickets

        return Tickets(self.client, self.shard, account)

    def _settle(self, key: str, account: str, validator: int, order: int, parts: tuple[str, ...]) -> Iterator[Step]:
        """Wait until the beacon chain has processed request number `order`, then claim its `parts`: "delegated", "undelegated" or both."""
        tickets = self.tickets(account)

        def is_open() -> bool:
            return any(getattr(tickets.ticket(validator, order), part) for part in parts)

        def ready() -> bool:
            return tickets.ready_part(validator, order).is_open or not is_open()

        command = self.settle_command(validator)
        why = f"the beacon chain has not answered order {order}: finish it later with {command}"
        # A delegation and an undelegation of one epoch share a ticket, but their results come at different times.
        while True:
            if not ready():
                yield Step(ADVICE, f"the beacon chain answers in about two epochs; you can stop, and later run {command}")
            self.wait(lambda: ready() or (self.shard, validator, order) in release_epochs(self.client), why, needs_epochs=True)
            if not ready() and "undelegated" in parts:
                release = release_epochs(self.client).get((self.shard, validator, order), 0)
                yield Step(ADVICE, f"the coins are released after epoch {release}; until then you can stop, and later run {command}")
            self.wait(ready, why, needs_epochs=True)
            if not is_open():
                yield Step("settled", f"another transaction has settled order {order} for {with_checksum(account)}", {"order": order})
                return
            yield Step("answered", f"the beacon chain has answered order {order}", {"order": order})
            yield from self._claim(key, account, validator, order)
            if not is_open():
                return

    def _claim(self, key: str, account: str, validator: int, order: int) -> Iterator[Step]:
        """Claim the shares or coins that are ready from staking request number `order`. Yield a progress step."""
        from shard.contracts import STAKING_CONTRACT

        ready = self.tickets(account).ready_part(validator, order)
        steps = {step.name: step for step in self.call(key, "settle", order, validator, account)}
        shares, paid = STAKING_CONTRACT.decode_event("Settled", bytes.fromhex(self._log(steps, "Settled")["data"][2:]))
        who = f"{with_checksum(account)} on shard {self.shard}"
        facts = []
        if shares:
            facts.append(f"{who} has delegated {coins_text(ready.delegated)} to validator {validator}")
        elif ready.delegated:
            facts.append(f"validator {validator} could not take the delegation of {coins_text(ready.delegated)}")
        if paid or ready.undelegated:
            facts.append(f"{who} got {coins_text(paid)} back")
        details = {"order": order, "account": account, "validator": validator, "shares": str(shares), "paid": str(paid)}
        yield Step("settled", f"settled order {order}: {', and '.join(facts)}", details | steps["included"].details)

    def _log(self, steps: Mapping[str, Step], event: str) -> Any:
        from shard.contracts import STAKING_CONTRACT

        receipt = self.client.batch([("eth_getTransactionReceipt", (steps["sent"].details["hash"],))], f"/shard/{self.shard}")[0]
        wanted = "0x" + STAKING.hex(), ["0x" + STAKING_CONTRACT.topics[event].hex()]
        return next(log for log in receipt["logs"] if (log["address"], log["topics"][:1]) == wanted)

    def wait(self, poll: Callable[[], Found | None], why: str, *, needs_epochs: bool = False) -> Found:
        """Call `poll` until it returns a truthy value, and return that value. On timeout, raise `NotCompleted(why)`.

        Pass `needs_epochs=True` when waiting for a later epoch. An idle development network is then advanced by one epoch after each poll.
        """
        deadline = time.monotonic() + self._timeout_seconds
        with waiting_until(deadline):
            while not (found := poll()):
                if time.monotonic() > deadline:
                    raise NotCompleted(why)
                if needs_epochs:
                    end_epoch_if_idle(self.client.call)
                time.sleep(POLL_SECONDS)
        return found

    def await_outcome(self, operation: str, what: str) -> Step:
        """Wait for a staking operation's outcome, and return a step labelled `what`. Raise `NotCompleted` on rejection or timeout."""
        why = f"the beacon chain has not answered yet: check later with beacon_getStakingOperation and {operation}"
        response = self.wait(lambda: get_staking_outcome(self.client, operation), why)
        if not response.done:
            outcome = response.outcome
            reason = advise_deposit(self.stakes()) if outcome == "bond_short" else REFUSALS.get(outcome, outcome)
            raise NotCompleted(f"the beacon chain rejected the request (any coins are refunded): {reason}")
        validator = int(response.validator)
        return Step("done", f"{what}: validator {validator}", {"validator": validator, "operation": operation})

    def sent_message_id(self, transaction_hash: str) -> str:
        """Return the id of the message that a transaction sent to the beacon chain."""
        from shard.contracts import OUTBOX_CONTRACT

        receipt = self.client.batch([("eth_getTransactionReceipt", (transaction_hash,))], f"/shard/{self.shard}")[0]
        topic = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
        return str(next(log["topics"][1] for log in receipt["logs"] if log["topics"][0] == topic))

    def instruct(self, secret_key: bytes, validator: int, kind: str, **values: Any) -> Iterator[Step]:
        """Sign a staking or governance request with a validator's key, send it to the beacon chain, and yield its progress."""
        from shardnet.client.staking.instructions import sign_instruction

        signer = self.validator(validator)
        if kind == "REDUCE":
            check_reduction(self.stakes(), validator, values["value"])
        signed = sign_instruction(secret_key, get_parameters(self.client), signer, kind, **values)
        operation = send_operation(self.client, signed)
        yield Step("sent", f"sent to the beacon chain: {operation}", {"hash": operation})
        done = self.await_outcome(operation, "done")
        yield Step(done.name, describe_instruction(kind, validator, values), done.details)


def validator_key(folder: Path, validator: int, keys: Path | None = None) -> bytes:
    """Read a validator's secret key from the given file, or else from the nodes' key files. Raise `InvalidConfig` if absent."""
    for path in sorted(folder.glob("node-*/validator-keys.json")) if keys is None else [keys]:
        try:
            entries = read_json(path)
            found = [bytes.fromhex(entry["secret_key"].removeprefix("0x")) for entry in entries if entry["index"] == validator]
        except UNUSABLE as error:
            raise InvalidConfig("--keys", f"{path} is not a validator key file: use the file from `shardnet stake deposit`") from error
        if found:
            return found[0]
    if keys is not None:
        raise InvalidConfig("--keys", f"{keys} does not have the key of validator {validator}: see `shardnet stake list`")
    raise InvalidConfig("--data-dir", f"no node in {folder} has the key of validator {validator}: name its key file with --keys")


def release_epochs(client: Client) -> dict[tuple[int, int, int], int]:
    """Return when pending undelegations are paid out: {(shard, validator, request number): epoch}. Payment is at the epoch's end."""
    return {(lot.shard, lot.validator, lot.order): lot.epoch for lot in get_stakes(client).unbonding}


def approximate_coins(wei: int) -> str:
    """Format an amount of wei as coins with two decimals."""
    return f"{wei / COIN:,.2f}"


def shares_text(delegation: Delegation, released: Mapping[tuple[int, int, int], int]) -> str:
    """Describe an account's stake with a validator and its pending requests in one line. `released` comes from `release_epochs`."""
    text = f"shard {delegation.shard}, validator {delegation.validator}: {approximate_coins(delegation.value)} coins"
    for ticket in delegation.tickets:
        epoch = released.get((delegation.shard, delegation.validator, ticket.order)) if ticket.undelegated else None
        state = "can be settled" if ticket.ready else "waits for the beacon chain"
        coins = f"of {approximate_coins(ticket.delegated)} coins " if ticket.delegated else ""
        text += f"; order {ticket.order} {coins}" + (state if epoch is None else f"is released after epoch {epoch}")
    return text


def reworded(steps: Iterable[Step], name: str, sentence: Callable[[Step], str]) -> Iterator[Step]:
    """Yield the progress steps, replacing the text of each step called `name` with `sentence(step)`."""
    for step in steps:
        yield Step(step.name, sentence(step), step.details) if step.name == name else step


def describe_instruction(kind: str, validator: int, fields: Mapping[str, Any]) -> str:
    """Return a sentence that says what a validator's accepted request does."""
    match kind:
        case "VOTE":
            return f"validator {validator} cast its votes {'for' if fields['value'] else 'against'} proposal {fields['target']}"
        case "LEAVE":
            return f"validator {validator} is leaving: its owner gets the stake back after the unbonding period"
        case "REDUCE":
            return f"validator {validator} withdraws {coins_text(fields['value'])}: its owner gets them after the unbonding period"
        case "COMMISSION":
            return f"validator {validator} set its commission to {fields['value'] / 100:g} %: an increase applies after a delay"
        case _:
            return f"the beacon chain accepted the request of validator {validator}"

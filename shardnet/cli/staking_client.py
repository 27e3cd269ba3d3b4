"""Sends and tracks the requests of `shardnet stake` and `shardnet gov`: Staking contract calls, and messages signed by a validator."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, TypeVar

import click

from primitives.economy import COIN, STAKING
from primitives.errors import InvalidConfig
from primitives.texts import read_text
from shardnet.cli.outcomes import describe_instruction
from shardnet.client.idle_chains import end_epoch_if_idle
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import Client
from shardnet.client.sender import POLL_SECONDS, NotCompleted
from shardnet.client.tracker import ADVICE, Step, TransactionRequest, TransactionTracker

Found = TypeVar("Found")
REFUSALS = {
    "fee_short": "it did not pay the fee of a call: attach more coins",
    "bond_short": "the stake is less than the bond: shardnet stake list shows the bond",
    "known_key": "this key is registered already: use another",
    "bad_proof": "the key did not sign for this owner and shard",
    "commission_too_high": "the commission is too high: choose a lower one",
    "registry_full": "the limit of 1,024 validators is reached",
    "not_the_owner": "this account does not own the validator: sign with its owner's key",
    "has_left": "the validator has left or was slashed, or is the last one",
    "needs_the_key": "the validator's own key has to sign that: use shardnet stake leave without --from",
    "refused": "another operation came first: check the validator with shardnet stake list",
}


KEYS = click.option("--keys", type=click.Path(dir_okay=False, path_type=Path), help="File with the key, if no node in the folder has it.")
"""The --keys option, which names a file with a validator's secret key."""


class StakingClient:
    """Sends staking operations from one shard and waits for the beacon chain to process them."""

    def __init__(self, client: Client, shard: int, timeout_seconds: float) -> None:
        self.client, self.shard, self._timeout_seconds = client, shard, timeout_seconds

    @property
    def call_fee(self) -> int:
        """The fee in wei that a validator's owner pays for each staking request, such as a deposit or a top-up."""
        return int(self.client.call("beacon_getStakes")["callFee"], 16)

    def call(self, key: str, method: str, *arguments: object, value: int = 0) -> Iterator[Step]:
        """Call a method of the Staking contract, and yield the transaction's progress until it is included in a block."""
        from shard.contracts import STAKING_CONTRACT

        through = SourceTransaction(STAKING, value, STAKING_CONTRACT.encode_call(method, *arguments))
        wanted = TransactionRequest(key, "0x" + STAKING.hex(), value, self.shard, self.shard, b"", "included", through=through)
        return TransactionTracker(self.client, wanted, self._timeout_seconds).steps()

    def validator(self, index: int) -> Any:
        """Return a validator's entry from `beacon_getStakes`. Raise `InvalidConfig` if there is no such validator."""
        known = self.client.call("beacon_getStakes")["validators"]
        if index >= len(known):
            raise InvalidConfig("--validator", f"there is no validator {index}: shardnet stake list shows them")
        return known[index]

    def require_active(self, index: int) -> None:
        """Raise `InvalidConfig` if the validator is leaving or slashed, because the beacon chain would refund new stake."""
        found = self.validator(index)
        if found["leaving"] or found["slashed"]:
            raise InvalidConfig("--validator", f"validator {index} has left or was slashed: choose another one of shardnet stake list")

    def tickets(self, account: str, validator: int) -> dict[int, bool]:
        """Return an account's pending delegations and undelegations as {request number: ready to claim}. `validator` need not exist."""
        from eth_abi import decode

        from shard.contracts import STAKING_CONTRACT

        call = {"to": "0x" + STAKING.hex(), "data": "0x" + STAKING_CONTRACT.encode_call("positionOf", account, validator).hex()}
        response = bytes.fromhex(self.client.batch([("eth_call", (call, "latest"))], f"/shard/{self.shard}")[0][2:])
        if not response:
            return {}  # Version 1 networks have no Staking contract.
        return {order: is_ready for order, _, _, is_ready in decode(["uint256", "(uint32,uint256,uint256,bool)[]"], response)[1]}

    def settle_newest(self, key: str, account: str, validator: int) -> Iterator[Step]:
        """Finish the account's latest delegation or undelegation: wait, then claim the shares or coins. Raise `NotCompleted` on timeout."""
        order = max(self.tickets(account, validator), default=0)

        def ready() -> bool:
            return self.tickets(account, validator).get(order, True)

        command = self.client.place.command(f"stake settle --from KEY --validator {validator} --shard {self.shard}")
        why = f"the beacon chain has not answered order {order}: finish it later with {command}"
        if not ready():
            yield Step(ADVICE, f"the beacon chain answers in about two epochs; you can stop, and later run {command}")
        self.wait(lambda: ready() or (self.shard, validator, order) in release_epochs(self.client), why, needs_epochs=True)
        if not ready():
            release = release_epochs(self.client).get((self.shard, validator, order), 0)
            yield Step(ADVICE, f"the coins are released after epoch {release}; until then you can stop, and later run {command}")
        self.wait(ready, why, needs_epochs=True)
        if order not in self.tickets(account, validator):
            return
        yield Step("answered", f"the beacon chain has answered order {order}", {"order": order})
        for step in self.call(key, "settle", order, validator, account):
            if step.name == "included":
                yield Step("settled", f"settled order {order}", {"order": order} | step.details)

    def wait(self, poll: Callable[[], Found], why: str, *, needs_epochs: bool = False) -> Found:
        """Call `poll` until it returns a truthy value, and return that. On timeout, raise `NotCompleted` with the message `why`.

        `needs_epochs` is True if the value comes only with the end of an epoch.
        """
        deadline = time.monotonic() + self._timeout_seconds
        while not (found := poll()):
            if time.monotonic() > deadline:
                raise NotCompleted(why)
            if needs_epochs:
                end_epoch_if_idle(self.client.call)
            time.sleep(POLL_SECONDS)
        return found

    def await_outcome(self, operation: str, what: str) -> Step:
        """Wait until the beacon chain has processed a staking operation. Raise `NotCompleted` on rejection or timeout."""
        poll = lambda: self.client.call("beacon_getStakingOperation", operation)  # noqa: E731
        response = self.wait(poll, f"the beacon chain has not answered yet: check later with beacon_getStakingOperation and {operation}")
        if not response["done"]:
            raise NotCompleted(
                f"the beacon chain rejected it and refunds its coins: {REFUSALS.get(response['outcome'], response['outcome'])}"
            )
        validator = int(response["validator"], 16)
        return Step("done", f"{what}: validator {validator}", {"validator": validator, "operation": operation})

    def sent_message_id(self, transaction_hash: str) -> str:
        """Return the id of the message that a transaction sent to the beacon chain."""
        from shard.contracts import OUTBOX_CONTRACT

        receipt = self.client.batch([("eth_getTransactionReceipt", (transaction_hash,))], f"/shard/{self.shard}")[0]
        topic = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
        return str(next(log["topics"][1] for log in receipt["logs"] if log["topics"][0] == topic))

    def instruct(self, secret_key: bytes, validator: int, kind: str, **values: Any) -> Iterator[Step]:
        """Sign a staking or governance request with a validator's key, send it to the beacon chain, and yield its progress."""
        from shardnet.client.instructions import sign_instruction

        signed = sign_instruction(secret_key, self.client.call("beacon_getParameters"), self.validator(validator), kind, **values)
        operation = str(self.client.call("beacon_sendOperation", signed))
        yield Step("sent", f"sent to the beacon chain: {operation}", {"hash": operation})
        done = self.await_outcome(operation, "done")
        yield Step(done.name, describe_instruction(kind, validator, values), done.details)


def validator_key(folder: Path, validator: int, keys: Path | None = None) -> bytes:
    """Read a validator's secret key from the file `keys`, or else from the nodes in `folder`. Raise `InvalidConfig` if not found."""
    for path in sorted(folder.glob("node-*/validator-keys.json")) if keys is None else [keys]:
        try:
            entries = json.loads(read_text(path))
            found = [bytes.fromhex(entry["secret_key"].removeprefix("0x")) for entry in entries if entry["index"] == validator]
        except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
            raise InvalidConfig("--keys", f"{path} is not a validator key file: name the one that shardnet stake deposit wrote") from error
        if found:
            return found[0]
    if keys is not None:
        raise InvalidConfig("--keys", f"{keys} does not have the key of validator {validator}: shardnet stake list shows the numbers")
    raise InvalidConfig("--data-dir", f"no node in {folder} has the key of validator {validator}: name its key file with --keys")


def release_epochs(client: Client) -> dict[tuple[int, int, int], int]:
    """Map each pending undelegation, as (shard, validator, request number), to the epoch at whose end its coins are released."""
    lots = client.call("beacon_getStakes")["unbonding"]
    return {(int(lot["shard"], 16), int(lot["validator"], 16), int(lot["order"], 16)): int(lot["epoch"], 16) for lot in lots}


def approximate_coins(wei: str) -> str:
    """Format a hexadecimal wei amount as coins with two decimals."""
    return f"{int(wei, 16) / COIN:,.2f}"


def shares_text(entry: dict[str, Any], released: Mapping[tuple[int, int, int], int]) -> str:
    """Return one line of text that shows an account's stake with a validator, including pending delegations and undelegations."""
    shard, validator = int(entry["shard"], 16), int(entry["validator"], 16)
    text = f"shard {shard}, validator {validator}: {approximate_coins(entry['value'])} coins"
    for ticket in entry["tickets"]:
        order = int(ticket["order"], 16)
        epoch = released.get((shard, validator, order)) if int(ticket["undelegated"], 16) else None
        state = "can be settled" if ticket["ready"] else "waits for the beacon chain"
        coins = f"of {approximate_coins(ticket['delegated'])} coins " if int(ticket["delegated"], 16) else ""
        text += f"; order {order} {coins}" + (state if epoch is None else f"is released after epoch {epoch}")
    return text

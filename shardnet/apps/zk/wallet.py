"""A user's commands on a zk rollup. Each command yields progress reports until its result is visible on the shard."""

from __future__ import annotations

import secrets
import time
from collections.abc import Generator, Iterator
from contextlib import closing
from functools import cached_property

from primitives.errors import InvalidConfig, UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.errors import Refused
from shardnet.apps.http import NoResponse, Peer
from shardnet.apps.settling import NoRollup, Progress, awaiting_credit, event_number
from shardnet.apps.zk.api import AccountQuery, Acknowledged, NextNonce, Submission
from shardnet.apps.zk.contract import ACCOUNT_FEE_WEI, FEE_WEI, NAME, NATIVE_COIN, WAITING_MAX, State, ZkContract
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.rules.ledger import InvalidOperation, check_room
from shardnet.apps.zk.rules.operations import FORCED, SIGNED, TRANSFER, WITHDRAWAL, Operation
from shardnet.apps.zk.rules.schnorr import Signer
from shardnet.apps.zk.rules.versions import NONCES_AHEAD_MAX, VOIDED_NONCES
from shardnet.apps.zk.status import KEEPS_SIGNATURES, describe_deadline
from shardnet.client.format import coins_text
from shardnet.client.sender import NotCompleted, load_account, poll
from shardnet.client.sent.guard import handling, note_sent
from shardnet.client.tracker import ADVICE, Step

POLL_SECONDS = 0.5
SILENCE_SECONDS = 15.0
"""Time before a request's first line of progress, which points to an operator that may have stopped."""
WITHHELD_SECONDS = 60.0
"""The same for an acknowledged operation, which may wait for several proofs."""
CATCH_UP_SECONDS = 60.0
"""Time to wait for an operator that has not seen the newest batch."""
OPERATOR_HINT = "give the URL that a running `zk start` prints, or bypass the operator with `zk withdraw --force`"


def _caution(operation: Operation, version: int) -> str:
    remedy = "; `zk withdraw --force` voids it" if VOIDED_NONCES[version] else ""
    return f"a dishonest operator could still post it, until `zk status` shows a nonce above {operation.nonce}{remedy}"


class Wallet:
    """A user's wallet on one zk rollup. It stores nothing, because the rollup key is derived from the user's secret key on the shard."""

    def __init__(self, contract: ZkContract, key: str) -> None:
        self.contract = contract
        self._key = key
        self._address = load_account(key).address.lower()
        self._replica = Replica(contract)
        self._acknowledged = 0
        """The nonce after the last operation that an operator has acknowledged to this object."""

    @cached_property
    def signer(self) -> Signer:
        chain_id = int(self.contract.rpc.call("eth_chainId"), 16)
        # The seed is no signature, because any website could request that from a wallet with the same secret key.
        return Signer(bytes(load_account(self._key).key) + f"zk rollup {self.contract.address.lower()} on chain {chain_id}".encode())

    def deposit(self, amount: int) -> Iterator[Step]:
        """Deposit `amount` wei, and pay the fees on top."""
        state = self._sync_unfrozen()
        fees = FEE_WEI
        if not self.contract.view("indexOf", self._address):
            check_room(state.accounts + 1)
            fees += ACCOUNT_FEE_WEI
        if state.queued - state.taken >= WAITING_MAX:
            raise UserError(f"the rollup's queue is full (its limit is {WAITING_MAX} requests): try again after the next batch")
        hash = yield from self.contract.call(self._key, "deposit", self.signer.key, value=amount + fees)
        with awaiting_credit(hash):
            state = yield from self._await_request(hash)
        sentence = f"{coins_text(amount)} credited on the rollup, for {coins_text(fees)} of fees"
        yield Step("credited", sentence, {"amount": amount, "fees": fees, "batches": state.batches})

    def send(self, url: str | None, receiver: str, amount: int) -> Iterator[Step]:
        """Transfer `amount` wei through the operator at `url`."""
        self._sync_unfrozen()
        yield from self._submit(url, Operation(TRANSFER, self._index(self._address), self._index(receiver), FEE_WEI, amount), receiver)
        yield Step("proven", f"the shard has verified {coins_text(amount)} to {receiver}", {"to": receiver, "amount": amount})

    def withdraw(self, url: str | None, amount: int) -> Iterator[Step]:
        """Withdraw `amount` wei through the operator at `url`."""
        self._sync_unfrozen()
        yield from self._submit(url, Operation(WITHDRAWAL, self._index(self._address), 0, FEE_WEI, amount), None)
        yield from self._confirm_payout(amount)

    def force(self) -> Iterator[Step]:
        """Force a withdrawal of the whole balance through the rollup contract, unless one is already queued. Wait for it.

        Its batch voids every operation that this account has signed and the operator has not posted, except under the first circuit.
        """
        state = self._sync_unfrozen()
        index = self._index(self._address)
        if not VOIDED_NONCES[self._replica.ledger.version]:
            yield Step(ADVICE, f"warning: {KEEPS_SIGNATURES}")
        waiting = enumerate(self.contract.requests(state.taken, state.queued), state.taken)
        request: int | str | None = next((place for place, each in waiting if each.word == Operation(FORCED, index).word), None)
        if request is None:
            request = yield from self.contract.call(self._key, "force", value=FEE_WEI)
        yield from self._await_request(request)
        served = (each.amount for each in reversed(self._replica.recent) if (each.kind, each.sender) == (FORCED, index))
        if (amount := next(served, None)) is None:
            raise NotCompleted("the forced withdrawal was processed too long ago to look up its amount: check your balance on the shard")
        yield from self._confirm_payout(amount)

    def exit(self) -> Iterator[Step]:
        """Withdraw our funds without the operator's help, freezing the rollup first if needed. Safe to rerun if interrupted."""
        contract = self.contract
        index = self._index(self._address)
        state = self._replica.sync()
        if not state.is_frozen:
            # A paid withdrawal leaves nothing to exit with. An empty account may still freeze an overdue rollup.
            if not self._has_coins(index, state) and contract.revert_reason(self._address, "freeze") is not None:
                raise NotCompleted(self._describe_empty_account())
            yield from self._freeze()
            state = self._replica.sync()
        total = 0
        for place, request in enumerate(contract.requests(state.taken, state.queued), state.taken):
            if request.account == index and request.charge:
                yield from contract.call(self._key, "refund", place)
                total += (amount := Operation.decode(request.word).amount + request.charge)
                yield Step("refunded", f"a waiting request is refunded with {coins_text(amount)}", {"amount": amount})
        account, path = self._replica.ledger.open(index)
        if account.balance and not contract.view("hasExited", index):
            yield from contract.call(self._key, "exit", index, *account, path)
            total += account.balance
        if not total and not contract.owed(self._address):
            yield Step("empty", f"{self._address} has no coins left in the rollup")
            return
        yield from self._confirm_payout(total or contract.owed(self._address))

    def _has_coins(self, index: int, state: State) -> bool:
        """Return whether the account has a balance, or a waiting request that would be refunded."""
        is_waiting = any(each.account == index and each.charge for each in self.contract.requests(state.taken, state.queued))
        return is_waiting or self._replica.ledger.account(index).balance > 0

    def _describe_empty_account(self) -> str:
        if owed := self.contract.owed(self._address):
            return f"{self._address} rejected its payout of {coins_text(owed)}: collect it with the contract's withdraw function"
        return f"{self._address} has no coins left in the rollup, so there is nothing to exit with: check its balance on the shard"

    def _freeze(self) -> Iterator[Step]:
        contract = self.contract
        try:
            if contract.revert_reason(self._address, "freeze") is not None:
                seconds = contract.seconds_to_freeze(contract.state())
                advice = "run `zk withdraw --force`, then `zk exit` if the operator does not pay that withdrawal in time"
                advice = advice if seconds is None else describe_deadline(seconds)
                raise NotCompleted(f"you cannot exit yet, because the operator's deadline has not passed: {advice}")
            yield from contract.call(self._key, "freeze")
        except NotCompleted:
            if not contract.state().is_frozen:  # Another user may have been faster.
                raise
        yield Step("frozen", "the rollup is frozen")

    def _sync_unfrozen(self) -> State:
        if (state := self._replica.sync()).is_frozen:
            raise NotCompleted("the rollup is frozen, and takes no more batches: get your coins with `zk exit`")
        return state

    def _index(self, address: str) -> int:
        if not (index := int(self.contract.view("indexOf", address))):
            raise InvalidOperation(f"{address} has no account in the rollup: create one with `zk deposit`")
        return index

    def _await_request(self, request: int | str) -> Generator[Step, None, State]:
        """Wait until a batch includes a deposit or forced withdrawal, given by queue index or transaction hash. Return the new state."""
        progress = Progress()
        silent_until = time.monotonic() + SILENCE_SECONDS
        while True:
            state = self._replica.sync()
            place = request
            if isinstance(request, str) and (receipt := self.contract.receipt(request)) is not None:
                place = event_number(receipt, artefact(NAME).topics["Requested"], 1)
            if isinstance(place, int) and place < state.taken:
                return state
            if state.is_frozen:
                raise NotCompleted("the rollup was frozen before a batch included the request: get your coins with `zk exit`")
            if (
                time.monotonic() >= silent_until
                and progress.is_due("waiting")
                and (left := self.contract.seconds_to_freeze(state)) is not None
            ):
                yield Step(
                    ADVICE, f"waiting for the operator; Ctrl-C does not cancel the request. Without a batch, {describe_deadline(left)}"
                )
            time.sleep(POLL_SECONDS)

    def _submit(self, url: str | None, operation: Operation, receiver: str | None) -> Iterator[Step]:
        """Sign an operation, hand it to the operator, and wait until it is in a batch."""
        if url is None:
            raise InvalidConfig("--operator", f"the operator URL of rollup {self.contract.address} is unknown: {OPERATOR_HINT}")
        with closing(Peer(url)) as operator:
            operation = operation._replace(nonce=self._next_nonce(operator, operation.sender))
            # A signature does not expire, so the operator could keep an overdraft until the account has the coins.
            ledger = self._replica.ledger
            ledger.check(operation._replace(nonce=ledger.account(operation.sender).nonce).signed(self.signer, ledger.rollup))
            submission = Submission(operation.signed(self.signer, ledger.rollup), receiver, secrets.token_bytes(16))
            try:
                operator.request("submit", submission, Acknowledged)
            except NoResponse as error:
                raise NotCompleted(
                    "the operator did not respond, but may have received the operation: check `zk status` before you repeat it"
                ) from error
            except Refused as error:
                raise NotCompleted(f"{error} ({_caution(operation, self._replica.ledger.version)})") from error
            self._acknowledged = operation.nonce + 1
            words = f"zk status {self.contract.address} --of {self._address} --on {self.contract.shard}"
            note_sent(f"the operation with nonce {operation.nonce}", f"check the account with {self.contract.client.place.command(words)}")
            yield Step("acknowledged", "the operator has stored it, and Ctrl-C does not cancel it", {"nonce": operation.nonce})
            yield from self._await_operation(operator, submission)

    def _next_nonce(self, operator: Peer, index: int) -> int:
        """Fetch the account's next nonce from the operator, retrying until the operator has caught up with our replica of the rollup."""
        state = self._replica.state

        def fetch() -> int | None:
            try:
                response = operator.request("nonce", AccountQuery(state.domain, index), NextNonce)
            except Refused as error:
                raise InvalidConfig("--operator", f"no operator of this rollup responds at {operator.url}: {OPERATOR_HINT}") from error
            return response.nonce if response.batches >= state.batches else None

        late = NotCompleted("the operator is behind the shard: check its output, and try again")
        claimed = poll(fetch, time.monotonic() + CATCH_UP_SECONDS, lambda: late)
        posted = self._replica.ledger.account(index).nonce
        # With a later nonce, the operator could post both an operation that it has refused and its repetition.
        if claimed > min(max(posted, self._acknowledged), posted + NONCES_AHEAD_MAX):
            raise NotCompleted("the operator still holds an earlier operation of this account: wait for its batch, then check `zk status`")
        return max(claimed, posted)  # With a used nonce, an old payment could pass for this one.

    def _await_operation(self, operator: Peer, submission: Submission) -> Iterator[Step]:
        operation = submission.operation
        progress = Progress()
        silent_until = time.monotonic() + WITHHELD_SECONDS
        outage = Progress()
        while True:
            time.sleep(POLL_SECONDS)
            refusal = None
            try:
                operator.request("submit", submission, Acknowledged)  # A repeat has no effect, but shows whether it was dropped.
                if time.monotonic() >= silent_until and progress.is_due("waiting"):
                    yield Step(ADVICE, "no batch has taken the operation yet: keep waiting, or leave by zk withdraw --force")
            except NoResponse:
                if progress.is_due("silent"):
                    yield Step(ADVICE, "the operator does not respond: it will post the operation when zk start runs again")
            except Refused as error:
                refusal = error
            try:
                with handling(UserError):
                    state = self._replica.sync()
            except NoRollup:
                raise
            except UserError as error:
                if outage.is_due("node"):
                    yield Step(ADVICE, f"the operator has the operation, so do not repeat it, although the shard cannot be read ({error})")
                continue
            if self._replica.ledger.is_void(operation):
                raise NotCompleted("a forced withdrawal has voided the operation, so it moved no coins: deposit, and repeat the command")
            if self._replica.ledger.account(operation.sender).nonce > operation.nonce:
                if any(each.message == operation.message for each in self._replica.recent):
                    return
                used = [(each.sender, each.nonce) for each in self._replica.recent if each.kind & SIGNED]
                if (operation.sender, operation.nonce) not in used:
                    raise NotCompleted("the operation probably succeeded, but its batch is too old to look up: check `zk status`")
                raise NotCompleted("a different operation has used this operation's nonce: check `zk status`, then repeat the command")
            if state.is_frozen:
                raise NotCompleted("the rollup was frozen before a batch included the operation: get your coins with `zk exit`")
            if refusal is not None:
                caution = _caution(operation, self._replica.ledger.version)
                raise NotCompleted(f"the operator dropped the operation, and resending it failed: {refusal} ({caution})")

    def _confirm_payout(self, amount: int) -> Iterator[Step]:
        contract = self.contract
        address = self._address
        if contract.owed(address):
            yield from contract.retry_payout(self._key, address, "withdraw", address, NATIVE_COIN, address)
        yield Step("paid", f"{coins_text(amount)} paid to {address} on shard {contract.shard}", {"to": address, "amount": amount})

"""Stateless transaction validation: decoding, the checks that need no account, and sender recovery."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import trio

from node.admission.recovery import SenderRecovery
from primitives.forks import Fork
from primitives.parameters import Parameters
from primitives.types import Address
from shard.transactions import Transaction, decode_transaction, recover_sender, signing_hash, stateless_check_of, unsigned
from shard.transactions.checks import check_prices
from shard.transactions.fork_checks import ForkChecks

PROCESS_FROM_SIGNATURES = 8
"""Minimum batch size for recovering transaction senders in a separate process. Smaller batches take under 1 ms on the event loop."""
TURN_BYTES_MAX = 32 * 1024
"""Maximum bytes of transactions to decode before yielding to the event loop. A transaction larger than this is decoded on its own."""

ValidationResult = tuple[Transaction, Address] | Exception
"""A decoded transaction with its sender, or the error that rejects it."""


class ValidationJob:
    """A batch of raw transactions being validated, and their results."""

    def __init__(self, hashes: Mapping[bytes, bytes]) -> None:
        self.hashes = hashes
        """The hash of each raw transaction."""
        self.outcomes: dict[bytes, ValidationResult] = {}
        """Result for each raw transaction. Complete once `done` is set."""
        self.done = trio.Event()


class StatelessValidator:
    """Decodes transactions, runs the checks that need no state, and recovers senders."""

    def __init__(
        self,
        parameters: Parameters,
        fork_checks: Sequence[ForkChecks],
        next_fork: Callable[[int], Fork],
        observe: Callable[[str, Mapping[str, str], float], None],
    ) -> None:
        """Set up validation. `fork_checks` has one entry per shard, and `next_fork` returns the fork of a shard's next block."""
        self._fork_checks = fork_checks
        self._next_fork = next_fork
        self._has_impersonation = parameters.developer_controls
        self._checks = [stateless_check_of(parameters, shard) for shard in range(parameters.shard_count)]
        self._observe = observe
        self._recovery = SenderRecovery(observe)
        self._turn = trio.Lock()

    async def run(self, shard: int, job: ValidationJob) -> None:
        """Validate the job's transactions, store the results in it, and mark it done."""
        job.outcomes.update(zip(job.hashes, await self.validate(shard, list(job.hashes), job.hashes), strict=True))
        job.done.set()

    async def validate(self, shard: int, raws: Sequence[bytes], hashes: Mapping[bytes, bytes] | None = None) -> list[ValidationResult]:
        """Return the validation result of each transaction, in order. `hashes` maps raw transactions to their hashes, if those are known.

        An unexpected exception (a bug) becomes the result of its own transaction and does not affect the others.
        """
        found = list[Transaction | Exception]()
        size = 0
        for raw in raws:
            size += len(raw)
            if size > TURN_BYTES_MAX:
                # Let other tasks run between batches. The lock adds a second yield, because trio orders tasks randomly within one.
                async with self._turn:
                    await trio.lowlevel.checkpoint()
                size = len(raw)
            found.append(self._decode(shard, raw, hashes[raw] if hashes else None))
        signed = [each for each in found if isinstance(each, Transaction) and not each.is_impersonated]
        if signed:
            self._observe("signature_recoveries", {"process": "node"}, len(signed))
        if len(signed) < PROCESS_FROM_SIGNATURES:
            return [_with_sender(each) if isinstance(each, Transaction) else each for each in found]
        signers = iter(await self._recovery.signers([signing_hash(each) + each.signature.encoded for each in signed]))
        outcomes: list[ValidationResult] = []
        for each in found:
            if not isinstance(each, Transaction):
                outcomes.append(each)
            elif each.is_impersonated:
                outcomes.append(_with_sender(each))
            else:
                signer = next(signers)
                outcomes.append(unsigned() if signer is None else (each, signer))
        return outcomes

    async def close(self) -> None:
        await self._recovery.close()

    def _decode(self, shard: int, raw: bytes, known_hash: bytes | None) -> Transaction | Exception:
        try:
            transaction = decode_transaction(raw, impersonation=self._has_impersonation, known_hash=known_hash)
            self._checks[shard](transaction)
            if self._fork_checks[shard].is_invalid_in_every_fork(transaction):
                # This saves the signature recovery. The error quotes the price for a sender who is not the recipient.
                check_prices(transaction, b"", self._next_fork(shard).prices)
        except Exception as error:
            return error
        return transaction


def _with_sender(transaction: Transaction) -> ValidationResult:
    try:
        return transaction, recover_sender(transaction)
    except Exception as error:
        return error

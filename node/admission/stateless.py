"""What a transaction shows by itself: its form, the rules that need no account, and its sender."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import trio

from node.admission.recovery import SenderRecovery
from primitives.parameters import Parameters
from primitives.types import Address
from shard.transactions import Transaction, check_stateless, decode_transaction, recover_sender, signing_hash, unsigned

PROCESS_FROM_SIGNATURES = 8
"""Fewer are recovered on the spot: the event loop stands still for less than a millisecond."""
TURN_BYTES_MAX = 32 * 1024
"""Decoded together in one turn of the event loop; a larger transaction has a turn of its own."""

ValidationResult = tuple[Transaction, Address] | Exception
"""A transaction and its sender, or why it is refused."""


class ValidationJob:
    """Transactions that are examined together."""

    def __init__(self, raws: Sequence[bytes]) -> None:
        self.raws = raws
        self.outcomes: dict[bytes, ValidationResult] = {}
        """Complete once `done` is set."""
        self.done = trio.Event()


class StatelessValidator:
    """Examines transactions of one node."""

    def __init__(self, parameters: Parameters, observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._parameters, self._observe = parameters, observe
        self._recovery = SenderRecovery(observe)
        self._turn = trio.Lock()

    async def run(self, shard: int, job: ValidationJob) -> None:
        """Completes an examination."""
        job.outcomes.update(zip(job.raws, await self.validate(shard, job.raws), strict=True))
        job.done.set()

    async def validate(self, shard: int, raws: Sequence[bytes]) -> list[ValidationResult]:
        """Returns the outcome for each transaction, in order.

        An error that is no refusal is a bug. It is the outcome of its transaction, and does not keep the others from being examined.
        """
        found, size = list[Transaction | Exception](), 0
        for raw in raws:
            size += len(raw)
            if size > TURN_BYTES_MAX:
                # others run between any two that pass here; a second turn is needed as the order within one is random
                async with self._turn:
                    await trio.lowlevel.checkpoint()
                size = len(raw)
            found.append(self._decode(shard, raw))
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
        """Ends the process that recovers senders."""
        await self._recovery.close()

    def _decode(self, shard: int, raw: bytes) -> Transaction | Exception:
        rules = self._parameters
        try:
            transaction = decode_transaction(raw, impersonation=rules.developer_controls)
            check_stateless(
                transaction,
                chain_id=rules.chain_id(shard),
                chain_id_base=rules.chain_id_base,
                shard_count=rules.shard_count,
                block_gas_limit=rules.gas_limit,
                presigned=rules.rules.presigned,
            )
        except Exception as error:
            return error
        return transaction


def _with_sender(transaction: Transaction) -> ValidationResult:
    try:
        return transaction, recover_sender(transaction)
    except Exception as error:
        return error

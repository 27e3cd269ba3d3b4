"""Decides whether a search in which adapters' messages arrive immediately covers every time of arrival.

A move for each arrival multiplies the states, although an arrival mostly just queues a job, whose time is varied anyway. So the search
begins with immediate arrivals, and starts again with arrivals as moves as soon as this watch finds a reason.

Why that is sound: take an ordering with delayed arrivals, and map each of its states to the state in which the adapters' own messages
(parts, their coins and their refunds) have arrived as far as their channels allow. The search has visited the image of the first state.
If it has visited the image of some state, it has also run the ordering's next step, job or check there, because an early arrival disables
nothing. Unless that move conflicts with an early message, it does the same in both states, and leads to the image of the next state. By
induction, either the search has seen every verdict of the ordering, or it has itself run both sides of the first conflict. So it is enough
to watch the executions that the search makes anyway. The last state has nothing in flight, and differs from its image only in these ways:

1. **The adapters' history**: the numbers and blocks of jobs, their order in the list, and the gas and refunds that follow from it. Merged
   keys forget the same data, so `merging` watches it, including pools that a late refund could leave empty. Whatever `Forgetting` must
   remember is a reason. That includes unknown adapters, and functions such as `skip`, `clear`, `process` and `getJob`.
2. **Blocks**, because each arrival takes one. Reading a block, a log, a block number or the time is a reason, and so is a clock that
   advances with each block. Adapters use the block number only for their history, and for the grace period of a receive library.
3. **Outbox's counts and ids**, because each arrival sends a refund. A call to Outbox from anything but an adapter is a reason.

A conflict is one of the following:

4. **Within an adapter**, whose code is known, sending and running jobs commute with the arrival of later messages. A job waits only for
   earlier ones. The exceptions are the functions in `_SENSITIVE`, and a message that LayerZero cannot verify on arrival: it might be
   verified later, once an earlier job has opened its path.
5. **Elsewhere**, one side changes a slot or an account that the other accesses. This covers the getters that an arrival calls, such as
   `allowInitializePath`, the escrows of coins, and Inbox's counts. The watch ignores when the accesses happen, which only adds reasons.

Like merging, this assumes that a step does not act on the block number or the gas in the receipt of its own transaction.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal

from primitives.evm.opcodes import Op
from shard.contracts import INBOX, INBOX_CONTRACT, OUTBOX
from shardnet.client.abis.adapters import kit_contract
from shardnet.client.adapters.jobs import JobRecord
from shardnet.client.adapters.pending import function_of
from shardnet.dev.adapters.shard import read_contract
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.merging.ledger import Ledger
from shardnet.dev.exploring.model.footprints import Footprint
from shardnet.dev.exploring.model.network import ModelNetwork

_SENSITIVE = frozenset(
    "inboundNonce missingParts verifiable isValidReceiveLibrary setConfig setReceiveLibrary setReceiveLibraryTimeout".split()
)
"""The functions that are harmless for merging, but show what has arrived, or show or change how the next arrival is verified."""
_BLOCK_METHODS = frozenset({"eth_blockNumber", "eth_getBlockByNumber", "eth_getBlockReceipts"})
_BLOCK_OPCODES = frozenset({Op.NUMBER, Op.SLOTNUM, Op.TIMESTAMP})
_ACCOUNT_METHODS = frozenset({"eth_getBalance", "eth_getCode", "eth_getTransactionCount"})
Role = Literal["early", "ordinary", "final"]
"""Whether an execution delivers an adapter's message without a move, is an ordinary move or check, or belongs to the invariant."""
Place = tuple[bytes, int | None]
"""An account, with one of its slots, or with None for its balance, nonce and code."""


@dataclass(slots=True)
class _Side:
    """The places outside the adapters that one side of a conflict has used on one shard, in any state."""

    accessed: set[Place] = field(default_factory=set)
    """These include the changed places."""
    changed: set[Place] = field(default_factory=set)


class ArrivalWatch:
    """Watches one attempt of a search, whose shards must have ledgers."""

    def __init__(self, network: ModelNetwork, forgetting: Forgetting) -> None:
        self._network = network
        self._forgetting = forgetting
        self._ledgers = [shard.ledger for shard in network.shards if shard.ledger is not None]
        self._early = [_Side() for _ in self._ledgers]
        self._others = [_Side() for _ in self._ledgers]
        self._paths: set[tuple[int, str, str, int]] = set()
        hashes = [(INBOX, INBOX_CONTRACT.slots["accumulators"] + chain) for chain in range(len(network.shards) + 1)]
        self._ignored: set[Place] = {(INBOX, None), *hashes}
        """Everybody calls Inbox. Nobody may read its running hashes, which the model replaces in a shard's first block of any kind."""
        self._reason: str | None = None

    @property
    def reason(self) -> str | None:
        """Why the time of an arrival could matter, or None. It completes "because"."""
        if self._forgetting.has_exact_fees:
            return self._reason or self._forgetting.reason or "the balance of an account that pays for gas is read"
        return self._reason or self._forgetting.reason

    def review(self, role: Role) -> None:
        """Examine all executions since the last review."""
        for ledger in self._ledgers:
            footprint = ledger.footprint
            ledger.footprint = Footprint()
            self._reason = self._reason or _direct_reason(ledger, footprint, role)
            self._reason = self._reason or self._conflict(ledger, footprint, role)

    async def note_jobs(self, shard: int, jobs: Iterable[JobRecord]) -> None:
        """Look for a grace period on the path of each LayerZero job. One look is enough, since setting a period is a reason too."""
        for job in jobs:
            path = (shard, job.adapter, job.app, job.source)
            if path not in self._paths and function_of(job) == "lzReceive":
                self._paths.add(path)
                backend = self._network.shard(shard)
                endpoint = kit_contract("LayerZeroEndpoint").artefact()
                eid = await read_contract(backend, endpoint, job.adapter, "idOf", job.source)
                _, expiry = await read_contract(backend, endpoint, job.adapter, "receiveLibraryTimeout", job.app, eid)
                if expiry:
                    self._reason = self._reason or "a receive library has a grace period, which counts blocks"

    def _conflict(self, ledger: Ledger, footprint: Footprint, role: Role) -> str | None:
        """Add a footprint to its side. Return a reason if it conflicts with the other side."""
        own = self._early[ledger.shard]
        other = self._others[ledger.shard]
        if role != "early":
            own, other = other, own
        # To force a job's failure, the search replaces its application's code, and restores it within the same move.
        words = [(address, part) for address, part in footprint.changes if part != "code" or not ledger.is_scheduling]
        changed = _outside(ledger, self._ignored, [(address, part if isinstance(part, int) else None) for address, part in words])
        accounts = footprint.accounts | {address for method, address in footprint.requests if address and method in _ACCOUNT_METHODS}
        accessed = changed | _outside(ledger, self._ignored, [*footprint.slots, *[(address, None) for address in accounts]])
        own.changed |= changed
        own.accessed |= accessed
        if shared := changed & other.accessed or accessed & other.changed:
            return f"an arrival and another move both use 0x{min(address for address, _ in shared).hex()} on shard {ledger.shard}"
        return None


def _outside(ledger: Ledger, ignored: set[Place], places: Iterable[Place]) -> set[Place]:
    """Return the places that neither the adapters' own rules nor those for Outbox cover."""
    return {
        (address, slot)
        for address, slot in places
        if address not in ledger.owners and address not in ledger.blobs and address != OUTBOX and (address, slot) not in ignored
    }


def _direct_reason(ledger: Ledger, footprint: Footprint, role: Role) -> str | None:
    """Return a reason that one footprint gives without regard to the others, or None."""
    # Nothing is in flight when the invariant runs, and many invariants list the jobs, which calls `missingParts`.
    if role != "final" and (functions := footprint.functions & _SENSITIVE):
        return f"a contract, step or check calls {min(functions)} on an adapter"
    if role == "early" and footprint.has_failed_call:
        return "a message cannot be verified when it arrives"
    if any(callee == OUTBOX and caller not in ledger.adapters for caller, callee in footprint.calls):
        return "the scenario uses Outbox besides an adapter"
    for opcode, address in footprint.block_reads:
        if opcode in _BLOCK_OPCODES and address != OUTBOX and address not in ledger.owners:
            return "a contract reads the time or the block number"
    for method, account in footprint.requests:
        if method in _BLOCK_METHODS:
            return "a step or check reads a block or the block number"
        if method == "eth_getTransactionCount" and account in ledger.adapters:
            return "a step or check reads the nonce of an adapter, which counts the stored messages"
    return None
